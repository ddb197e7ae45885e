package kafka

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

func TestLostTombstone(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 1)
	harness.MustExec(t, p.db, "ALTER TABLE "+p.name+" ADD PRIMARY KEY (id)")
	producer := p.client()
	send := func(r *kgo.Record) { harness.NoError(t, producer.ProduceSync(harness.Context(t), r).FirstErr()) }
	send(kgo.KeyStringRecord("1", `{"id":1}`))
	c := p.consume("--upsert")
	p.awaitOffsets(1)
	c.Stop()

	send(&kgo.Record{Key: []byte("1")})
	_, err := p.admin.AlterTopicConfigs(harness.Context(t), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")},
		{Name: "delete.retention.ms", Value: new("1")}, {Name: "segment.ms", Value: new("500")}, {Name: "min.cleanable.dirty.ratio", Value: new("0")}}, p.name)
	harness.NoError(t, err)
	harness.Eventually(t, "compaction", func(ctx context.Context) error {
		send(kgo.KeyStringRecord("0", `{"id":0}`)) // Only a new record closes a segment.
		reader := p.client(kgo.ConsumeTopics(p.name), kgo.FetchMaxWait(10*time.Millisecond))
		defer reader.Close()
		if first := reader.PollRecords(ctx, 1).Records(); len(first) == 0 || first[0].Offset <= 1 {
			return errors.New("the tombstone is still there")
		}
		return nil
	})
	p.consume("--upsert").AwaitRefusal("may have removed tombstones")
	harness.MustExec(t, p.db, "TRUNCATE "+p.name+", skein_offsets_"+p.name)
	p.consume("--upsert")
	p.awaitIDs(1)
}
