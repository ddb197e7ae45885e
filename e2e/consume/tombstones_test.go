package consume

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

const allIDs = "SELECT id FROM t ORDER BY id"

func startCompacted(t *testing.T, retention string) *rig {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY)")
	configs := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}, {Name: "delete.retention.ms", Value: &retention}}
	_, err := r.admin.AlterTopicConfigs(harness.Context(t), configs, topic)
	harness.NoError(t, err)
	return r
}

// sendKeys produces a row for each id, and a tombstone for one after a minus sign.
func (r *rig) sendKeys(ids ...string) {
	for _, id := range ids {
		if id[0] == '-' {
			r.produce(&kgo.Record{Key: []byte(id[1:])})
		} else {
			r.produce(kgo.KeyStringRecord(id, `{"id":`+id+`}`))
		}
	}
}

// upsertUntil runs a consumer until the table has some ids.
func (r *rig) upsertUntil(ids ...string) {
	r.t.Helper()
	r.consume("--upsert")
	r.await(allIDs, ids...)
	r.consumer.Stop()
}

func TestLostTombstones(t *testing.T) {
	r := startCompacted(t, "0")
	r.sendKeys("0", "9", "-9", "1", "2")
	r.kafka.Compact()
	r.upsertUntil("0", "1", "2")
	r.sendKeys("-1", "3")
	r.kafka.Compact()
	for range 2 {
		r.consume("--upsert").AwaitRefusal("55000", "offsets 5 to 5 of partition 0", "TRUNCATE", "--seek stored")
	}
	r.seek("stored")
	r.upsertUntil("0", "1", "2", "3")
	r.sendKeys("4", "-2", "5")
	r.kafka.Compact()
	r.consume("--upsert").AwaitRefusal("offsets 8 to 8")
	r.sql("TRUNCATE t, skein_offsets_t")
	r.upsertUntil("0", "3", "4", "5")
}

func TestTombstonesThatAreNotLost(t *testing.T) {
	const away = "UPDATE skein_offsets_t SET caught_up_at = caught_up_at - interval '3 days'"
	r := startCompacted(t, "3600000")
	r.consume("--upsert")
	r.await("SELECT current_as_of IS NOT NULL FROM skein_offsets_t", "true")
	r.consumer.Stop()
	r.sql(away) // The partition has given no rows yet.
	r.sendKeys("0", "1", "1", "2")
	r.kafka.Compact()
	r.upsertUntil("0", "1", "2")

	r.sendKeys("1", "-1", "3") // The consumer returns in time.
	r.kafka.Compact()
	r.upsertUntil("0", "2", "3")

	r.sql(away) // Only aborted records are missing.
	r.connect(kgo.TransactionalID("producer"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		harness.NoError(t, r.producer.BeginTransaction())
		r.sendKeys("-2")
		harness.NoError(t, r.producer.EndTransaction(harness.Context(t), end))
	}
	r.upsertUntil("0", "3")
}
