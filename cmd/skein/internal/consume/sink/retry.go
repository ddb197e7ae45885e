package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/cmd/skein/internal/consume/topic"
	"skein/internal/base/consumername"
	"skein/sqlstate"
)

// Positions returns the offsets that are stored at present.
func (w *Writer) Positions(ctx context.Context) (topic.Positions, error) {
	now, err := w.session.readCheckpoint(ctx, w.ids)
	if err != nil {
		return nil, w.explain(ctx, err)
	}
	if now.Diverged || now.TopicID != w.stored.TopicID || len(now.Positions) != len(w.stored.Positions) {
		return nil, ErrStale
	}
	return now.Positions, nil
}

// CheckMode fails if the table's consumers have upserts or versions, and the session lacks them. Without those, a retry
// could not tell whether later records have superseded a reject.
func (s *Session) CheckMode(ctx context.Context) error {
	for _, mode := range []struct {
		used          bool
		prefix, flags string
	}{{s.moved.Name != "", consumername.MovedPrefix, "--upsert or --debezium"}, {s.versions.Name != "", consumername.VersionsPrefix, "--version-by"}} {
		if mode.used {
			continue
		}
		table := companion(s.table, mode.prefix, "")
		rows, err := s.query(ctx, "SELECT 1 FROM skein.tables WHERE "+named(table))
		if err != nil {
			return err
		}
		if len(rows) > 0 {
			return sqlstate.New(sqlstate.ObjectNotInState, "a consumer of %s has run with %s, so the retry needs that too", quoted(s.table), mode.flags).
				WithHint("Give the consumer's flags. If no consumer has that flag any more, drop %s.", quoted(table))
		}
	}
	return nil
}

// BeginRetry starts a transaction that applies rejects. Until it ends, no other retry and no consumer commits.
//
// With byKey, it also waits for the open transactions of the consumers. One of them may have deleted a key that has no
// row yet, which takes no lock on that key.
func (w *Writer) BeginRetry(ctx context.Context, byKey bool) error {
	tables := quoted(w.session.offsets)
	if byKey {
		tables = quoted(w.session.table) + ", " + tables
	}
	if err := w.Begin(ctx); err != nil {
		return err
	}
	if err := w.session.exec(ctx, "LOCK TABLE "+tables+" IN SHARE ROW EXCLUSIVE MODE"); err != nil {
		return w.explain(ctx, err)
	}
	return w.checkTables(ctx)
}

// CommitRetry removes some rejects of one partition, gives others their new errors, and commits.
// After an error the outcome is unknown.
func (w *Writer) CommitRetry(ctx context.Context, removed []RejectID, failures []Failure) error {
	for some := range slices.Chunk(removed, maxKeys) {
		if err := w.session.removeRejects(ctx, some); err != nil {
			return w.explain(ctx, err)
		}
	}
	if err := w.session.setErrors(ctx, failures); err != nil {
		return w.explain(ctx, err)
	}
	return w.Commit(ctx, nil, nil, nil)
}

// removeRejects takes ascending keys of one partition. It fails with ErrStale if a user has deleted one of them.
func (s *Session) removeRejects(ctx context.Context, ids []RejectID) error {
	values := make([]string, len(ids))
	for i, id := range ids {
		values[i] = id.literal()
	}
	partition, first, last := ids[0].Partition, ids[0].Offset, ids[len(ids)-1].Offset
	among := fmt.Sprintf("record_offset BETWEEN %d AND %d AND EXISTS (SELECT FROM (VALUES %s) v (id, place, hash) WHERE partition = v.id AND record_offset = v.place",
		first, last, strings.Join(values, ", "))
	deleted, err := s.client.Exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE %s AND %s AND checksum = v.hash)", quoted(s.rejects), s.ofTopic(), among))
	if err != nil {
		return err
	}
	if deleted != int64(len(ids)) {
		return ErrStale
	}
	// The copy that a rejected key change has kept may expire.
	if err := s.forgetMoved(ctx, fmt.Sprintf("kind = '%s' AND %s)", kindReject, among)); err != nil {
		return err
	}
	return s.exec(ctx, fmt.Sprintf("UPDATE %s SET rejected = greatest(rejected - %d, 0) WHERE %s AND partition = %d", quoted(s.offsets), deleted, s.ofTopic(), partition))
}
