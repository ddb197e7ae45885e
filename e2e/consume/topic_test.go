package consume

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

func TestGroupAndNewPartitions(t *testing.T) {
	r := start(t, 2)
	r.sendIDs(10)
	first, second := r.consume("--create"), r.consume("--create")
	first.AwaitLog("consuming partitions")
	second.AwaitLog("consuming partitions")
	r.awaitIDs()
	r.partitions = 4
	_, err := r.admin.UpdatePartitions(harness.Context(t), r.partitions, topic)
	harness.NoError(t, err)
	r.connect()
	r.sendIDs(10)
	r.awaitIDs()
	first.Stop()
	r.sendIDs(10)
	r.awaitIDs()
	r.consume("--create", "--table", "other", "--group", "skein.public.t", "--retry", "0").AwaitRefusal("another table or database")
}

func TestKafkaTransactions(t *testing.T) {
	r := start(t, 1, plainTable)
	r.connect(kgo.TransactionalID("producer"))
	r.consume()
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		harness.NoError(t, r.producer.BeginTransaction())
		r.sendIDs(2)
		harness.NoError(t, r.producer.EndTransaction(harness.Context(t), end))
	}
	r.await("SELECT next_offset, rejected FROM skein_offsets_t", "9,0")
	r.await("SELECT id FROM t ORDER BY id", "2", "3")
}

func TestMarkerDoesNotAdvanceTheTime(t *testing.T) {
	r := start(t, 1, plainTable)
	r.connect(kgo.TransactionalID("producer"))
	begin := func() {
		harness.NoError(t, r.producer.BeginTransaction())
		r.produce(&kgo.Record{Value: []byte(`{"id": 1}`), Timestamp: time.Unix(1e9, 0)})
	}
	begin()
	harness.NoError(t, r.producer.EndTransaction(harness.Context(t), kgo.TryCommit))
	begin() // The open transaction keeps the consumer behind.
	r.consume()
	r.awaitOffset(2)
	harness.ExpectRows(t, r.skein, "SELECT extract(epoch FROM current_as_of)::bigint FROM skein_offsets_t", "1000000000")
}

func TestCompactedTopic(t *testing.T) {
	r := start(t, 1, plainTable)
	_, err := r.admin.AlterTopicConfigs(harness.Context(t), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, topic)
	harness.NoError(t, err)
	for _, id := range []string{"1", "2", "2", "2", "3"} {
		r.produce(kgo.KeyStringRecord(id, `{"id":`+id+`}`))
	}
	r.seek("0=1")
	r.kafka.Compact()
	r.consume()
	r.await("SELECT id FROM t ORDER BY id", "2", "3")
}

func TestRetention(t *testing.T) {
	r := start(t, 2, plainTable)
	r.catchUp().Stop()
	r.sendIDs(10)
	var before kadm.Offsets
	before.AddOffset(topic, 0, 8, -1)
	_, err := r.admin.DeleteRecords(harness.Context(t), before)
	harness.NoError(t, err)
	r.consume().AwaitRefusal("offsets 5 to 7 of partition 0", "--seek stored")
	r.seek("stored")
	r.consume()
	r.await("SELECT count(*), count(DISTINCT id) FROM t", "17,17")
}

func TestTruncatedLog(t *testing.T) {
	r := start(t, 1, plainTable)
	r.catchUp().Stop()
	r.sql("UPDATE skein_offsets_t SET next_offset = 15")
	r.consume().AwaitRefusal("truncated to 10", "--seek 0=10")
	r.kafka.ShufflePartitionLeaders()
	for range 2 { // The log grows under another epoch, first short of the offset and then past it.
		r.sendIDs(3)
		r.consume().AwaitRefusal("truncated to 10", "--seek 0=10")
	}
	r.seek("0=10")
	r.catchUp()
}

func TestTopicMadeAnew(t *testing.T) {
	r := start(t, 2, plainTable)
	c := r.catchUp()
	_, err := r.admin.DeleteTopic(harness.Context(t), topic)
	harness.NoError(t, err)
	r.partitions = 1
	_, err = r.admin.CreateTopic(harness.Context(t), 1, 1, nil, topic)
	harness.NoError(t, err)
	r.connect()
	r.sendIDs(30)
	c.AwaitRefusal("created again", "--seek earliest")
	r.consume().AwaitRefusal("created again")
	r.consume("--seek", "stored").AwaitRefusal("created again")
	r.seek("earliest")
	r.catchUp()
}

func TestSeek(t *testing.T) {
	r := start(t, 1, plainTable)
	for day := range 3 {
		r.produce(&kgo.Record{Value: []byte(`{"id": 1}`), Timestamp: time.Now().AddDate(0, 0, day-2)})
	}
	for to, refusal := range map[string]string{"stored": "no offsets", "0=4": "between 0 and 3", "1=0": "no partition 1", "": "is invalid"} {
		r.consume("--seek", to).AwaitRefusal(refusal)
	}
	r.seek("latest")
	r.consume().AwaitLog("consuming partitions")
	r.seek(time.Now().Add(-36 * time.Hour).Format(time.RFC3339))
	r.sendIDs(1)
	r.await("SELECT id FROM t ORDER BY id", "0", "1", "1")
}

func TestKafkaIsDown(t *testing.T) {
	r := start(t, 1, plainTable)
	c := r.catchUp()
	r.kafka.Close()
	c.AwaitLog("trying again")
	c.Stop()
}
