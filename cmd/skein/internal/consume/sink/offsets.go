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
	cluster_id text NOT NULL, table_id bigint NOT NULL, offsets_id bigint NOT NULL, format int NOT NULL, PRIMARY KEY (topic, partition))`

// Checkpoint is the stored state of a topic's consumers.
type Checkpoint struct {
	Positions topic.Positions
	TopicID   string
	binding   binding
	tableName string
}

// Progress is the state of a partition after a commit.
type Progress struct {
	topic.Position
	// End is the last known end of the log.
	End int64
	// AsOf is the time up to which the table has the partition's records, or zero if it is unknown.
	AsOf time.Time
}

func (s *Session) ofTopic() string { return "topic = " + sqllex.QuoteString(s.topic) }

// readCheckpoint returns no positions if none are stored.
func (s *Session) readCheckpoint(ctx context.Context) (Checkpoint, error) {
	c := Checkpoint{Positions: topic.Positions{}}
	rows, err := s.query(ctx, "SELECT format, partition, next_offset, leader_epoch, topic_id, cluster_id, table_id, offsets_id, table_name FROM "+quoted(s.offsets)+" WHERE "+s.ofTopic())
	if err != nil {
		return c, fmt.Errorf("reading %s: %w", quoted(s.offsets), err)
	}
	for _, r := range rows {
		var format, partition int32
		var at topic.Position
		_, err := fmt.Sscan(strings.Join(r[:4], " "), &format, &partition, &at.Offset, &at.Epoch)
		if err != nil || format != offsetsFormat || at.Offset < 0 {
			return c, sqlstate.New(sqlstate.DataCorrupted, "the rows of topic %s in %s are damaged, or from a newer release", s.topic, quoted(s.offsets)).
				WithHint("Use that release, or restore the table together with its offsets.")
		}
		c.Positions[partition], c.TopicID, c.binding, c.tableName = at, r[4], binding{r[5], r[6], r[7]}, r[8]
	}
	return c, nil
}

// BehindBy reports whether the table may lack records of some partition that are older than an age.
func (s *Session) BehindBy(ctx context.Context, age time.Duration) (bool, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE %s AND extract(epoch FROM now() - current_as_of) * 1000 > %d LIMIT 1", quoted(s.offsets), s.ofTopic(), age.Milliseconds()))
	return len(rows) > 0, err
}

// amend changes a topic's checkpoint under the lock of the offsets. decide gets the stored one, and returns all positions.
func (s *Session) amend(ctx context.Context, state *topic.State, decide func(Checkpoint, binding) (topic.Positions, error)) error {
	if err := s.exec(ctx, "BEGIN; LOCK TABLE "+quoted(s.offsets)); err != nil {
		return err
	}
	stored, err := s.readCheckpoint(ctx)
	if err != nil {
		return err
	}
	ids, err := s.identify(ctx)
	if err != nil {
		return err
	}
	if ids.table == "" {
		return s.missing(ids)
	}
	positions, err := decide(stored, ids.binding)
	if err != nil {
		return err
	}
	if err := s.writeCheckpoint(ctx, state, positions, ids.binding); err != nil {
		return err
	}
	return s.exec(ctx, "COMMIT")
}

func (s *Session) writeCheckpoint(ctx context.Context, state *topic.State, positions topic.Positions, b binding) error {
	q := sqllex.QuoteString
	var values, partitions []string
	for p, at := range positions {
		partitions = append(partitions, fmt.Sprint(p))
		values = append(values, fmt.Sprintf("(%s, %d, %d, %d, %d, now(), %s, %s, %s, %s, %s, %d)", q(s.topic), p,
			at.Offset, at.Epoch, max(at.Offset, state.Bounds[p].End), q(s.table.Name), q(state.ID), q(b.cluster), q(b.table), q(b.offsets), offsetsFormat))
	}
	columns := strings.Fields("next_offset leader_epoch end_offset updated_at table_name topic_id cluster_id table_id offsets_id format")
	err := s.exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE %s AND partition NOT IN (%s)", quoted(s.offsets), s.ofTopic(), strings.Join(partitions, ", ")))
	if err != nil {
		return err
	}
	return s.exec(ctx, fmt.Sprintf("INSERT INTO %s (topic, partition, %s) VALUES %s ON CONFLICT (topic, partition) DO UPDATE SET %s",
		quoted(s.offsets), nameList(columns), strings.Join(values, ", "), eachName(columns, 1, "%[1]s = excluded.%[1]s", ", ")))
}

// advance is the compare-and-set of the offsets. It fails with ErrStale unless all partitions are where from has them.
func (s *Session) advance(ctx context.Context, from Checkpoint, to map[int32]Progress, rejected map[int32]int) error {
	var values []string
	for p, next := range to {
		asOf := "NULL"
		if next.AsOf.Unix() > 0 {
			asOf = sqllex.QuoteString(next.AsOf.UTC().Format(time.RFC3339Nano))
		}
		values = append(values, fmt.Sprintf("(%d, %d, %d, %d, %d, %d, %d, %s::timestamptz)",
			p, from.Positions[p].Offset, from.Positions[p].Epoch, next.Offset, next.Epoch, next.End, rejected[p], asOf))
	}
	changed, err := s.client.Exec(ctx, fmt.Sprintf(`UPDATE %s SET next_offset = v.new_offset, leader_epoch = v.new_epoch, end_offset = v.new_end,
		rejected = rejected + v.rejects, current_as_of = coalesce(v.as_of, current_as_of), updated_at = now()
		FROM (VALUES %s) v (id, old_offset, old_epoch, new_offset, new_epoch, new_end, rejects, as_of)
		WHERE %s AND topic_id = %s AND partition = v.id AND next_offset = v.old_offset AND leader_epoch = v.old_epoch`,
		quoted(s.offsets), strings.Join(values, ", "), s.ofTopic(), sqllex.QuoteString(from.TopicID)))
	if err == nil && changed != int64(len(to)) {
		return ErrStale
	}
	return err
}
