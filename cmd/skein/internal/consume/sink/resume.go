package sink

import (
	"context"
	"fmt"
	"maps"

	"skein/cmd/skein/internal/consume/topic"
	"skein/sqlstate"
)

// Resume checks that the stored offsets belong to the topic and the table, and returns a writer that continues from them.
func (s *Session) Resume(ctx context.Context, state *topic.State) (*Writer, error) {
	for gained := false; ; {
		ids, err := s.prepare(ctx)
		if err != nil {
			return nil, err
		}
		stored, err := s.readCheckpoint(ctx, ids)
		if err != nil {
			return nil, err
		}
		sameTable := !stored.Diverged && stored.tableName == s.table.Name
		if sameTable && stored.TopicID == state.ID && len(stored.Positions) >= int(state.Partitions) && len(foundStarts(state, stored)) == 0 {
			return s.newWriter(ctx, ids, stored, gained)
		}
		gained = gained || len(stored.Positions) > 0 && len(stored.Positions) < int(state.Partitions)
		err = s.amend(ctx, func(stored Checkpoint, now identity) error {
			positions, err := s.continuation(ctx, state, stored, now)
			if err != nil {
				return err
			}
			return s.writeCheckpoint(ctx, state, positions, now)
		})
		if err != nil {
			return nil, err
		}
	}
}

// continuation returns the positions from which no record is lost or repeated, or fails if they are in doubt.
func (s *Session) continuation(ctx context.Context, state *topic.State, stored Checkpoint, now identity) (topic.Positions, error) {
	if stored.Diverged {
		return nil, s.diverged()
	}
	if len(stored.Positions) == 0 {
		if err := s.checkFirstStart(ctx, now); err != nil {
			return nil, err
		}
		if err := s.forgetMoved(ctx, "true"); err != nil {
			return nil, err
		}
		positions := state.Starts()
		for p := range state.Unreachable {
			positions[p] = topic.UnknownStart
		}
		return positions, nil
	}
	if err := state.CheckID(stored.TopicID); err != nil {
		return nil, err
	}
	for p := range state.Partitions {
		if _, known := stored.Positions[p]; !known { // All records of a new partition are due, even deleted ones.
			stored.Positions[p] = topic.Position{Epoch: topic.NoEpoch}
		}
	}
	maps.Copy(stored.Positions, foundStarts(state, stored))
	return stored.Positions, nil
}

// foundStarts returns the first positions of the partitions that are reachable for the first time.
func foundStarts(state *topic.State, stored Checkpoint) topic.Positions {
	starts := state.Starts()
	maps.DeleteFunc(starts, func(p int32, _ topic.Position) bool { return stored.Positions[p] != topic.UnknownStart })
	return starts
}

// checkFirstStart fails if the table's rows may come from the topic, as after a restore or a rename without the offsets.
// The offsets of another topic explain the rows, if they match the table.
func (s *Session) checkFirstStart(ctx context.Context, now identity) error {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE NOT EXISTS (SELECT FROM %s WHERE binding = %d) LIMIT 1", quoted(s.table), quoted(s.offsets), now.binding))
	if err != nil {
		return fmt.Errorf("checking that the table is empty, which one run with --seek makes needless: %w", err)
	}
	if len(rows) == 0 {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s has rows, but no offsets in %s", quoted(s.table), quoted(s.offsets)).
		WithHint("If it was renamed or restored, put its offsets in the place of that table. Otherwise say where to start: run the command once with --seek earliest or --seek latest.")
}

// Seek stores the positions that choose returns, and declares that those of the named partitions match the table and the topic.
func (s *Session) Seek(ctx context.Context, state *topic.State, named []int32, choose func(Checkpoint) (topic.Positions, error)) error {
	if _, err := s.prepare(ctx); err != nil {
		return err
	}
	return s.amend(ctx, func(stored Checkpoint, now identity) error {
		positions, err := choose(stored)
		if err != nil {
			return err
		}
		if stored.Diverged && len(named) < len(positions) {
			return s.diverged()
		}
		if err := s.writeCheckpoint(ctx, state, positions, now); err != nil {
			return err
		}
		return s.beginLoad(ctx, state, named)
	})
}

// StartOver returns the statement after which the consumer loads the table again.
func (s *Session) StartOver() string { return "TRUNCATE " + quoted(s.table) + ", " + quoted(s.offsets) }
