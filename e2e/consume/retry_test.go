package consume

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

const (
	shortBodies = "CREATE TABLE t (id int PRIMARY KEY, body text CONSTRAINT short CHECK (length(body) < 4), n int)"
	mend        = "ALTER TABLE t DROP CONSTRAINT short"
	retryCounts = "SELECT sum(rejected), (SELECT count(*) FROM t_rejects) FROM skein_offsets_t"
)

// retryRejects expects the report to contain a text.
func (r *rig) retryRejects(report string, flags ...string) {
	r.t.Helper()
	if _, stderr, code := harness.Command(r.t, "", r.arguments(append(flags, "--retry-rejects", "--retry", "20s")...)...); code != 0 || !strings.Contains(stderr, report) {
		r.t.Fatalf("the retry has ended with %d, want %q:\n%s", code, report, stderr)
	}
}

func (r *rig) awaitConsumed(records int) {
	r.t.Helper()
	r.await("SELECT sum(next_offset) FROM skein_offsets_t", fmt.Sprint(records))
}

func TestRetryRejects(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id smallint CONSTRAINT short CHECK (id > 0) CHECK (id <> -2), at timestamptz)")
	for _, value := range []string{`{"id":1}`, `{"id":-1}`, `{"id":-1}`, `{"id":100000,"extra":"x"}`, `{"id":-2}`, "bad"} {
		r.produce(&kgo.Record{Value: []byte(value), Timestamp: time.UnixMilli(1e12 + 1)})
	}
	r.consume("--time-column", "at")
	r.awaitConsumed(6)
	r.retryRejects("0 stored", "--time-column", "at")
	r.sql(mend, "ALTER TABLE t ALTER id TYPE int")
	for _, report := range []string{"3 stored, 0 superseded by later records, 0 already stored by a replay, 2 left", "0 stored"} {
		r.retryRejects(report, "--time-column", "at", "--add-columns")
		harness.ExpectRows(t, r.skein, "SELECT id, extra FROM t WHERE at = '2001-09-09 01:46:40.001Z' ORDER BY id", "-1,", "-1,", "1,", "100000,x")
		harness.ExpectRows(t, r.skein, "SELECT record_offset, sqlstate, reason LIKE '%short%' FROM t_rejects ORDER BY 1", "4,23514,false", "5,22P02,false")
		harness.ExpectRows(t, r.skein, retryCounts, "2,2")
	}
	r.send(`{"id":2}`)
	r.await("SELECT count(*) FROM t", "5")
}

func TestRetryAfterReplay(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int CONSTRAINT short CHECK (id > 0) CONSTRAINT other CHECK (id <> -2))")
	r.send(`{"id":-1}`, `{"id":-2}`)
	r.consume()
	r.awaitConsumed(2)
	r.consumer.Stop()
	r.sql(mend)
	r.seek("earliest")
	r.retryRejects("0 stored") // The records are due for a consumer.
	r.consume()
	r.await("SELECT record_offset, sqlstate, reason LIKE '%other%' FROM t_rejects ORDER BY 1", "0,00000,false", "1,23514,true")
	r.sql("ALTER TABLE t DROP CONSTRAINT other")
	r.retryRejects("1 stored, 0 superseded by later records, 1 already stored by a replay, 0 left")
	harness.ExpectRows(t, r.skein, allIDs, "-2", "-1")
}

func TestRetriesBesideEachOther(t *testing.T) {
	r := start(t, 3, "CREATE TABLE t (id int CONSTRAINT short CHECK (id % 500 <> 1))", "ALTER TABLE t ALTER id TYPE smallint")
	r.sent = 40_000
	r.sendIDs(6000)
	r.consume()
	r.awaitConsumed(6000)
	r.sql("ALTER TABLE t ALTER id TYPE int")
	killed, other := harness.Start(t, r.arguments("--retry-rejects")...), harness.Start(t, r.arguments("--retry-rejects")...)
	r.await("SELECT count(*) > 0 FROM t", "true")
	killed.Kill()
	r.sendIDs(30)
	r.retryRejects("stored")
	other.AwaitLog("rejects: ")
	r.awaitConsumed(6030)
	harness.ExpectRows(t, r.skein, "SELECT count(*), count(DISTINCT id) FROM t", "6017,6017")
	harness.ExpectRows(t, r.skein, retryCounts, "13,13")
}

// Whatever was rejected, the table ends like its source, while a consumer goes on.
func TestRetryOfRandomChanges(t *testing.T) {
	r := start(t, 3, shortBodies)
	type row struct {
		body string
		n    int
	}
	source, random, sent := map[int]row{}, rand.New(rand.NewPCG(3, 4)), 0
	change := func(count int) {
		var records []*kgo.Record
		for range count {
			id, n := random.IntN(60), random.IntN(1e6)
			old, exists := source[id]
			switch kind := random.IntN(6); {
			case exists && kind == 0:
				records = append(records, r.event("d", id, toastField))
				delete(source, id)
			case exists && kind < 4:
				source[id] = row{old.body, n}
				records = append(records, r.event("u", id, fmt.Sprintf(`%s,"n":%d`, toastField, n)))
			default:
				source[id] = row{fmt.Sprint(random.IntN(2500)), n}
				records = append(records, r.event("u", id, fmt.Sprintf(`"body":%q,"n":%d`, source[id].body, n)))
			}
		}
		r.produce(records...)
		sent += count
	}
	r.consume("--debezium")
	for range 5 {
		change(80)
		r.awaitConsumed(sent)
	}
	r.retryRejects("stored", "--debezium")
	r.sql(mend)
	retry := harness.Start(t, r.arguments("--debezium", "--retry-rejects")...)
	for range 10 {
		change(5)
	}
	retry.AwaitLog("rejects: ")
	r.awaitConsumed(sent)
	r.retryRejects(" 0 left", "--debezium")
	var want []string
	for _, id := range slices.Sorted(maps.Keys(source)) {
		want = append(want, fmt.Sprintf("%d,%s,%d", id, source[id].body, source[id].n))
	}
	harness.ExpectRows(t, r.skein, "SELECT * FROM t ORDER BY id", want...)
	harness.ExpectRows(t, r.skein, retryCounts, "0,0")
}

func TestRetryComparesKeysAsTheTableDoes(t *testing.T) {
	r := start(t, 1, "CREATE TYPE mood AS ENUM ('ok')", "CREATE TABLE t (a numeric, b bpchar(3), c text, d inet, e mood, f uuid, body text CONSTRAINT short CHECK (length(body) < 4), PRIMARY KEY (a, b, c, d, e, f))")
	for _, fields := range []string{`"a":1.0,"b":"x ","c":"y","body":"stale"`, `"a":1,"b":"x","c":"y ","body":"other key"`, `"a":10,"b":"x","c":"y","body":"ten times"`, `"a":1.00,"b":"x","c":"y","body":"new"`} {
		r.send(`{"d":"10.0.0.1","e":"ok","f":"00000000-0000-0000-0000-000000000001",` + fields + "}")
	}
	r.consume("--upsert")
	r.awaitConsumed(4)
	r.sql(mend)
	r.retryRejects("2 stored, 1 superseded", "--upsert")
	harness.ExpectRows(t, r.skein, "SELECT body FROM t ORDER BY 1", "new", "other key", "ten times")
}

func TestRetryWithoutTheHistory(t *testing.T) {
	r := start(t, 2, shortBodies)
	at := func(partition int32, second int64, key, body string) {
		record := &kgo.Record{Partition: partition, Key: []byte(key), Timestamp: time.Unix(1e9+second, 0)}
		if body != "" {
			record.Value = fmt.Appendf(nil, `{"id":%s,"body":%q}`, key, body)
		}
		r.produce(record)
		r.sent++
		r.awaitConsumed(r.sent) // Within a batch, a later record would supersede a bad one.
	}
	r.consume("--upsert")
	at(0, 1, "1", "deleted, and expired")
	at(0, 2, "1", "")
	at(0, 3, "2", "expired, but replaced")
	at(0, 4, "2", "new")
	at(0, 5, "3", "deleted in another partition")
	at(1, 6, "3", "")
	at(1, 7, "4", "old")
	at(0, 8, "4", "newer than in the other partition")
	at(0, 9, "5", "of the same time")
	at(1, 9, "5", "tie")
	var before kadm.Offsets
	before.AddOffset(topic, 0, 3, -1)
	_, err := r.admin.DeleteRecords(harness.Context(t), before)
	harness.NoError(t, err)
	r.sql(mend)
	r.retryRejects("1 stored, 2 superseded", "--upsert")
	harness.ExpectRows(t, r.skein, "SELECT id, left(body, 5) FROM t ORDER BY id", "2,new", "4,newer", "5,tie")
	harness.ExpectRows(t, r.skein, "SELECT record_offset, sqlstate, reason LIKE '%Kafka no longer%' FROM t_rejects ORDER BY 1", "0,55000,true", "6,55000,false")
}

func TestRetryOfKeyChanges(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--debezium", "--upsert"} {
		t.Run(flag, func(t *testing.T) {
			r := start(t, 2, "CREATE TABLE t (id int PRIMARY KEY, body text, CONSTRAINT short CHECK (id <> 2 AND body <> 'long'))")
			produce := map[string]func(...*kgo.Record){"--debezium": r.produce, "--upsert": r.produceFlat}[flag]
			produce(r.event("c", 1, `"body":"kept"`), r.event("c", 3, `"body":"old"`), r.event("u", 3, `"body":"long"`))
			produce(slices.Concat(r.keyChange(1, 2, toastField), r.keyChange(3, 4, toastField))...)
			r.consume(flag)
			r.awaitConsumed(9)
			r.sql(mend)
			r.retryRejects("1 stored", flag)
			harness.ExpectRows(t, r.skein, "SELECT * FROM t ORDER BY id", "2,kept", "4,old")
			harness.ExpectRows(t, r.skein, "SELECT reason LIKE '%another key%' FROM t_rejects", "true")
			harness.ExpectRows(t, r.skein, "SELECT count(*) FROM skein_moved_t WHERE kind = 'reject'", "0")
		})
	}
}

// A deletion of a missing row locks no key, so the retry must wait for the transaction as a whole.
func TestRetryWaitsForOpenDeletions(t *testing.T) {
	r := start(t, 1, shortBodies)
	r.produce(kgo.KeyStringRecord("1", `{"id":1,"body":"long"}`))
	r.consume("--upsert")
	r.awaitConsumed(1)
	r.consumer.Stop()
	r.sql(mend)
	open := harness.Dial(t, r.addr)
	harness.MustExec(t, open, "BEGIN ISOLATION LEVEL READ COMMITTED; DELETE FROM t WHERE id = 1")
	retry := harness.Start(t, r.arguments("--upsert", "--retry-rejects")...)
	harness.Until(t, r.skein, "SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	r.produce(&kgo.Record{Key: []byte("1")})
	harness.MustExec(t, open, "UPDATE skein_offsets_t SET next_offset = 2; COMMIT")
	retry.AwaitLog("0 stored, 1 superseded")
}

// The key of the second reject starts like a schema id, but has no header.
func TestRetryRestoresKeysWithSchemaHeaders(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (k bytea PRIMARY KEY, body text CONSTRAINT short CHECK (length(body) < 4))")
	id, value := []byte{0, 0, 0, 0, 1}, []byte(`{"body":"long"}`)
	r.produce(&kgo.Record{Key: []byte{2}, Value: value, Headers: []kgo.RecordHeader{{Key: "__key_schema_id", Value: id}, {Key: "__value_schema_id", Value: id}}},
		&kgo.Record{Key: append(id, 3), Value: value})
	flags := []string{"--upsert", "--key-column", "k"}
	r.consume(flags...)
	r.awaitConsumed(2)
	r.sql(mend)
	r.retryRejects("2 stored", flags...)
	harness.ExpectRows(t, r.skein, "SELECT encode(k, 'hex') FROM t ORDER BY 1", "000000000103", "02")
}

func TestRetryRepeatsUpdatesWithSchemaHeaders(t *testing.T) {
	r := start(t, 1, shortBodies)
	url, encode := startRegistry(t, `{"type":"record","name":"r","fields":[{"name":"id","type":"int"},{"name":"body","type":"string"},{"name":"n","type":"int"}]}`)
	for n, body := range []string{"a", "long", strings.Trim(toastValue, `"`)} {
		value := encode(1, object{"id": 1, "body": body, "n": n})
		r.produce(&kgo.Record{Value: value[5:], Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: value[:5]}}})
	}
	flags := []string{"--upsert", "--format", "avro", "--schema-registry", url}
	r.consume(flags...)
	r.awaitConsumed(3)
	r.sql(mend)
	r.retryRejects("1 stored", flags...)
	harness.ExpectRows(t, r.skein, "TABLE t", "1,long,2")
}
