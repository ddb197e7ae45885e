package consume

import (
	"context"
	"time"

	"skein/cmd/skein/internal/consume/topic"
	"skein/sqlstate"
)

// configAge is how long the topic's configuration counts as current.
const configAge = time.Minute

// tombstoneGuard stops an upserting consumer before it passes offsets whose tombstones compaction may have removed.
//
// A tombstone that the table needs was written after the consumer last caught up, or was first compacted after the
// consumer read its row. Kafka keeps it for delete.retention.ms from then on.
type tombstoneGuard struct {
	applier  *applier
	reader   *topic.Reader
	lifetime time.Duration
	asked    time.Time
}

// check looks at what the reader has fetched since the last call.
func (g *tombstoneGuard) check(ctx context.Context) (err error) {
	c, gaps := g.applier.consumer, g.reader.TakeGaps()
	if upserts := c.Records.Upsert || c.Records.Debezium; !upserts || len(gaps) == 0 {
		return nil
	}
	if time.Since(g.asked) > configAge {
		g.lifetime, err = c.inspector.TombstoneLifetime(ctx)
		if err != nil {
			return err
		}
		g.asked = time.Now()
	}
	for partition, p := range g.applier.tracker.after(nil) {
		gap, behind := gaps[partition], time.Since(p.CaughtUp)
		if behind <= topic.DefaultTombstoneLifetime { // Otherwise a topic with a short lifetime could never be loaded.
			gap.From = max(gap.From, p.LoadEnd)
		}
		if behind <= g.lifetime || gap.From >= gap.To {
			continue
		}
		if compacted, err := g.reader.Compacted(ctx, partition, gap); err != nil {
			return err
		} else if compacted {
			return g.lost(partition, gap, behind)
		}
	}
	return nil
}

func (g *tombstoneGuard) lost(partition int32, gap topic.Gap, behind time.Duration) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "compaction may have removed tombstones among the offsets %d to %d of partition %d of topic %s: the table is %v behind, and they last %v (delete.retention.ms)",
		gap.From, gap.To-1, partition, g.applier.consumer.Topic.Name, behind.Round(time.Second), g.lifetime).
		WithHint("If the topic still has all rows, load it again: run %s, and start the consumer. To go on and keep rows that may have been deleted, run the command once with --seek stored.", g.applier.session.StartOver())
}
