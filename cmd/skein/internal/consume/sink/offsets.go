package sink

import (
	"context"
	"fmt"
	"strings"
	"time"

	"skein/cmd/skein/internal/consume/topic"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// offsetsFormat is the version of a row of offsets.
const offsetsFormat = 1

const offsetsDefinition = ` (topic text, partition int, next_offset bigint NOT NULL, end_offset bigint NOT NULL, rejected bigint NOT NULL DEFAULT 0,
	current_as_of timestamptz, updated_at timestamptz NOT NULL, table_name text NOT NULL, leader_epoch int NOT NULL, topic_id text NOT NULL,
	binding bigint NOT NULL, caught_up_at timestamptz, load_end bigint NOT NULL DEFAULT 0, held_ms bigint NOT NULL DEFAULT 0,
	held_move text NOT NULL DEFAULT '', format int NOT NULL, PRIMARY KEY (topic, partition))`

// Checkpoint is the stored state of a topic's consumers.
type Checkpoint struct {
	Positions topic.Positions
	TopicID   string
	// Diverged says that the positions were stored for other rows than the table has.
	Diverged  bool
	progress  map[int32]Progress
	tableName string
}

// Progress is the state of a partition after a commit.
type Progress struct {
	topic.Position
	// End is the last known end of the log.
	End int64
	// AsOf is the time up to which the table has the partition's records, or zero if it is unknown.
	AsOf time.Time
	// CaughtUp is the last time at which the log ended at or before the position, or else when the load began.
	// Unlike AsOf, it does not depend on the timestamps of records. It is not stored until the position has moved.
	CaughtUp time.Time
	// LoadEnd is the end of the log when the load began, with the first start or a seek.
	LoadEnd int64
	// HeldMillis is the timestamp of the next record if that waits for another partition, and otherwise 0.
	HeldMillis int64
	// HeldMove is the id of the key change for which it waits.
	HeldMove string
}

func (s *Session) ofTopic() string { return "topic = " + sqllex.QuoteString(s.topic) }

// readCheckpoint returns no positions if none are stored.
func (s *Session) readCheckpoint(ctx context.Context, now identity) (Checkpoint, error) {
	c := Checkpoint{Positions: topic.Positions{}, progress: map[int32]Progress{}}
	rows, err := s.query(ctx, "SELECT topic_id, table_name, format, partition, next_offset, leader_epoch, binding, end_offset, load_end, "+unixMillis("caught_up_at")+
		" FROM "+quoted(s.offsets)+" WHERE "+s.ofTopic())
	if err != nil {
		return c, fmt.Errorf("reading %s: %w", quoted(s.offsets), err)
	}
	for _, r := range rows {
		var format, partition int32
		var binding, caughtUp int64
		var p Progress
		_, err := fmt.Sscan(strings.Join(r[2:], " "), &format, &partition, &p.Offset, &p.Epoch, &binding, &p.End, &p.LoadEnd, &caughtUp)
		if err != nil || format != offsetsFormat || p.Offset < 0 {
			return c, sqlstate.New(sqlstate.DataCorrupted, "the rows of topic %s in %s are damaged, or from a newer release", s.topic, quoted(s.offsets)).
				WithHint("Use that release, or restore the table together with its offsets.")
		}
		if caughtUp != 0 {
			p.CaughtUp = time.UnixMilli(caughtUp)
		}
		c.Positions[partition], c.progress[partition] = p.Position, p
		c.TopicID, c.tableName, c.Diverged = r[0], r[1], c.Diverged || binding != now.binding
	}
	return c, nil
}

// unixMillis returns an expression that is 0 for NULL.
func unixMillis(column string) string {
	return "coalesce((extract(epoch FROM " + column + ") * 1000)::bigint, 0)"
}

func timeLiteral(t time.Time) string {
	if t.Unix() <= 0 {
		return "NULL::timestamptz"
	}
	return sqllex.QuoteString(t.UTC().Format(time.RFC3339Nano)) + "::timestamptz"
}

// Standing is what a partition's consumer has last committed.
type Standing struct {
	Partition                         int32
	Offset, HeldMillis, UpdatedMillis int64
	HeldMove                          string
	// MovedOut says that the first half of HeldMove is committed.
	MovedOut bool
}

// Standings describes all partitions, including those of other consumers.
func (s *Session) Standings(ctx context.Context) ([]Standing, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT held_move, partition, next_offset, held_ms, %s FROM %s WHERE %s", unixMillis("updated_at"), quoted(s.offsets), s.ofTopic()))
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	all, held := make([]Standing, len(rows)), make([]string, len(rows))
	for i, r := range rows {
		held[i] = r[0]
		if _, err := fmt.Sscan(strings.Join(r[1:], " "), &all[i].Partition, &all[i].Offset, &all[i].HeldMillis, &all[i].UpdatedMillis); err != nil {
			return nil, err
		}
	}
	out, err := s.MovedOut(ctx, held...)
	for i, id := range held {
		all[i].HeldMove, all[i].MovedOut = id, out[id]
	}
	return all, err
}

// amend runs a change of a topic's checkpoint under the lock of the offsets.
func (s *Session) amend(ctx context.Context, change func(stored Checkpoint, now identity) error) error {
	if err := s.exec(ctx, "BEGIN; LOCK TABLE "+quoted(s.offsets)); err != nil {
		return err
	}
	ids, err := s.identify(ctx)
	if err != nil {
		return err
	}
	if ids.table == "" {
		return s.missing(ids)
	}
	stored, err := s.readCheckpoint(ctx, ids)
	if err != nil {
		return err
	}
	if err := change(stored, ids); err != nil {
		return err
	}
	return s.exec(ctx, "COMMIT")
}

// beginLoad makes some partitions count as loaded from their stored positions.
func (s *Session) beginLoad(ctx context.Context, state *topic.State, partitions []int32) error {
	var values []string
	for _, p := range partitions {
		values = append(values, fmt.Sprintf("(%d, %d)", p, state.Bounds[p].Start))
	}
	return s.exec(ctx, fmt.Sprintf(`UPDATE %s SET caught_up_at = CASE WHEN next_offset > v.log_start THEN %s END, load_end = end_offset, held_ms = 0, held_move = '',
		current_as_of = NULL FROM (VALUES %s) v (id, log_start) WHERE %s AND partition = v.id`, quoted(s.offsets), timeLiteral(state.At), strings.Join(values, ", "), s.ofTopic()))
}

func (s *Session) writeCheckpoint(ctx context.Context, state *topic.State, positions topic.Positions, now identity) error {
	q := sqllex.QuoteString
	var values, partitions []string
	for p, at := range positions {
		partitions = append(partitions, fmt.Sprint(p))
		values = append(values, fmt.Sprintf("(%s, %d, %d, %d, %d, now(), %s, %s, %d, %d)", q(s.topic), p,
			at.Offset, at.Epoch, max(at.Offset, state.Bounds[p].End), q(s.table.Name), q(state.ID), now.binding, offsetsFormat))
	}
	columns := strings.Fields("next_offset leader_epoch end_offset updated_at table_name topic_id binding format")
	err := s.exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE %s AND partition NOT IN (%s)", quoted(s.offsets), s.ofTopic(), strings.Join(partitions, ", ")))
	if err != nil {
		return err
	}
	return s.exec(ctx, fmt.Sprintf("INSERT INTO %s (topic, partition, %s) VALUES %s ON CONFLICT (topic, partition) DO UPDATE SET %s",
		quoted(s.offsets), nameList(columns), strings.Join(values, ", "), eachName(columns, 1, "%[1]s = excluded.%[1]s", ", ")))
}

// advance is the compare-and-set of the offsets. It fails with ErrStale unless all partitions are where from has them.
func (s *Session) advance(ctx context.Context, from Checkpoint, to map[int32]Progress, rejected map[int32]int64) error {
	if len(to) == 0 {
		return nil
	}
	var values []string
	for p, next := range to {
		values = append(values, fmt.Sprintf("(%d, %d, %d, %d, %d, %d, %d, %s, %s, %d, %d, %s)", p, from.Positions[p].Offset, from.Positions[p].Epoch,
			next.Offset, next.Epoch, next.End, rejected[p], timeLiteral(next.AsOf), timeLiteral(next.CaughtUp), next.LoadEnd, next.HeldMillis, sqllex.QuoteString(next.HeldMove)))
	}
	changed, err := s.client.Exec(ctx, fmt.Sprintf(`UPDATE %s SET next_offset = v.new_offset, leader_epoch = v.new_epoch, end_offset = v.new_end,
		rejected = rejected + v.rejects, current_as_of = CASE WHEN v.as_of > now() THEN now() ELSE coalesce(v.as_of, current_as_of) END, updated_at = now(), held_ms = v.held, held_move = v.awaited,
		load_end = greatest(load_end, v.new_load_end),
		caught_up_at = CASE WHEN caught_up_at IS NOT NULL OR v.new_offset > v.old_offset THEN greatest(caught_up_at, v.caught_up) END
		FROM (VALUES %s) v (id, old_offset, old_epoch, new_offset, new_epoch, new_end, rejects, as_of, caught_up, new_load_end, held, awaited)
		WHERE %s AND topic_id = %s AND partition = v.id AND next_offset = v.old_offset AND leader_epoch = v.old_epoch`,
		quoted(s.offsets), strings.Join(values, ", "), s.ofTopic(), sqllex.QuoteString(from.TopicID)))
	if err == nil && changed != int64(len(to)) {
		return ErrStale
	}
	return err
}
