package consume

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// change is a record of a key in a partition. Its timestamp is a number of seconds, and an empty value makes it a tombstone.
func change(partition int32, seconds int64, key, value string) *kgo.Record {
	r := &kgo.Record{Partition: partition, Timestamp: time.Unix(1e9+seconds, 0), Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	return r
}

// drain produces records, and waits until the consumers have all records.
func (r *rig) drain(records ...*kgo.Record) {
	r.t.Helper()
	r.produce(records...)
	r.sent += len(records)
	r.await("SELECT sum(next_offset) FROM skein_offsets_t", fmt.Sprint(r.sent))
}

// scattered is a random series of Debezium's events, each in a random partition.
type scattered struct {
	creations   []*kgo.Record
	byPartition [3][]*kgo.Record
	rows        []string // at the end
}

// scatteredHistory deletes and creates the even keys. The updates of the odd keys often lack the value of body.
func scatteredHistory(seed uint64) (h scattered) {
	const keys, steps = 40, 600
	type row struct{ n, body int }
	random, table := rand.New(rand.NewPCG(seed, 0)), map[int]row{}
	for step := 1; step <= steps; step++ {
		id, partition := random.IntN(keys), random.IntN(len(h.byPartition))
		into, op, body := &h.byPartition[partition], "u", fmt.Sprintf(`"%d"`, step)
		if step <= keys {
			id, into, op = step-1, &h.creations, "c"
		}
		old := table[id]
		table[id] = row{step, step}
		switch kind := random.IntN(6); {
		case op == "c":
		case id%2 == 0 && kind < 2:
			op = "d"
			delete(table, id)
		case id%2 == 1 && kind < 4:
			body, table[id] = toastValue, row{step, old.body}
		}
		after := fmt.Sprintf(`{"id":%d,"n":%d,"body":%s}`, id, step, body)
		if op == "d" {
			after = "null"
		}
		key, event := fmt.Sprintf(`{"id":%d}`, id), fmt.Sprintf(`{"op":%q,"after":%s,"source":{"lsn":%d}}`, op, after, step*step)
		*into = append(*into, change(int32(partition), int64(step), key, event))
		if op == "d" {
			*into = append(*into, change(int32(partition), int64(step), key, ""))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(table)) {
		h.rows = append(h.rows, fmt.Sprintf("%d,%d,%d", id, table[id].n, table[id].body))
	}
	return h
}

const historyTable = "CREATE TABLE t (id int PRIMARY KEY, n int, body text)"

func (r *rig) expectHistory(h scattered) {
	r.t.Helper()
	harness.ExpectRows(r.t, r.skein, "SELECT id, n, body FROM t ORDER BY id", h.rows...)
	harness.ExpectRows(r.t, r.skein, "SELECT count(*) FROM t_rejects", "0")
}

func TestVersionsOrderScatteredChanges(t *testing.T) {
	t.Parallel()
	for seed, by := range []string{"position", "time", "field:n"} {
		t.Run(by, func(t *testing.T) {
			r, h := start(t, 3, historyTable), scatteredHistory(uint64(seed))
			c := r.consume("--debezium", "--version-by", by)
			r.drain(h.creations...)
			r.drain(h.byPartition[2]...)
			c.Kill()
			c = r.consume("--debezium", "--version-by", by)
			r.drain(slices.Concat(h.byPartition[0], h.byPartition[1])...)
			r.expectHistory(h)
			c.AwaitLog("later version")
		})
	}
}

func TestVersionsWithTwoConsumers(t *testing.T) {
	r, h := start(t, 3, historyTable), scatteredHistory(7)
	first, second := r.consume("--debezium", "--version-by", "position"), r.consume("--debezium", "--version-by", "position")
	first.AwaitLog("consuming partitions")
	second.AwaitLog("consuming partitions")
	r.drain(h.creations...)
	r.drain(slices.Concat(h.byPartition[:]...)...)
	r.expectHistory(h)
}

// The versions stay ahead of a table that goes back, and must not hide the records that it lacks.
func TestVersionsAfterRestoreAndStartOver(t *testing.T) {
	r := start(t, 2, "CREATE TABLE t (id int PRIMARY KEY, v int)")
	flags := []string{"--upsert", "--version-by", "field:v"}
	c := r.consume(flags...)
	r.drain(change(0, 1, "1", `{"v":1}`), change(0, 1, "2", `{"v":1}`))
	r.sql("CREATE TABLE saved_rows AS TABLE t", "CREATE TABLE saved_offsets AS TABLE skein_offsets_t")
	r.drain(change(1, 3, "1", `{"v":3}`), change(1, 3, "2", ""))
	r.drain(change(0, 2, "1", `{"v":2}`), change(0, 2, "2", `{"v":2}`))
	harness.ExpectRows(t, r.skein, "TABLE t", "1,3")
	for _, goBack := range []string{"INSERT INTO t TABLE saved_rows; INSERT INTO skein_offsets_t TABLE saved_offsets", "ALTER TABLE t ALTER id TYPE bigint USING id + 0"} {
		c.Stop()
		r.sql("TRUNCATE t, skein_offsets_t", goBack)
		c = r.consume(flags...)
		r.drain()
		harness.ExpectRows(t, r.skein, "TABLE t", "1,3")
	}
}

// The server refuses the newest change, so the one before it must still take effect.
func TestRejectedChangeLeavesNoVersion(t *testing.T) {
	r := start(t, 2, "CREATE TABLE t (id int PRIMARY KEY, v int CHECK (v <> 9))")
	r.consume("--upsert", "--version-by", "field:v")
	r.drain(change(0, 1, "1", `{"v":5}`), change(0, 1, "1", `{"v":9}`), change(0, 1, "1", `{"v":4}`), change(0, 1, "2", `{"id":2}`))
	harness.ExpectRows(t, r.skein, "TABLE t", "1,5")
	r.drain(change(1, 1, "1", `{"v":7}`))
	harness.ExpectRows(t, r.skein, "TABLE t", "1,7")
	harness.ExpectRows(t, r.skein, rejectCodes, "1,23514", "3,22004")
}

func TestVersionsOutlastAWiderKey(t *testing.T) {
	r := start(t, 2, "CREATE TABLE t (id int, price decimal(5,1), code bpchar(3), name varchar(3), v int, PRIMARY KEY (id, price, code, name))")
	r.consume("--upsert", "--version-by", "field:v")
	r.drain(change(0, 1, "", `{"id":1,"price":10,"code":"a","name":"b","v":2}`))
	r.sql("ALTER TABLE t ALTER id TYPE bigint, ALTER price TYPE decimal(9,3)")
	r.drain(change(1, 1, "", `{"id":1,"price":10.0,"code":"a ","name":"b","v":1}`),
		change(1, 1, "", `{"id":1,"price":1,"code":"a","name":"b","v":1}`), change(1, 1, "", `{"id":1,"price":10,"code":"a","name":"b ","v":0}`))
	harness.ExpectRows(t, r.skein, "SELECT price, v FROM t ORDER BY v", "10.000,0", "1.000,1", "10.000,2")
}

func TestUnknownOrderIsReported(t *testing.T) {
	r := start(t, 2, "CREATE TABLE t (id int PRIMARY KEY)")
	c := r.consume("--upsert")
	r.drain(change(0, 1, "1", `{"id":1}`), change(1, 1, "2", `{"id":2}`), change(1, 2, "2", ""))
	if log := c.Stderr.String(); strings.Contains(log, "--version-by") {
		t.Fatalf("each key has one partition, but the log has:\n%s", log)
	}
	r.drain(change(1, 2, "1", ""))
	c.AwaitLog("one key has changes in the partitions 0 and 1")
	c.Stop()
	_, err := r.admin.UpdatePartitions(harness.Context(t), 3, topic)
	harness.NoError(t, err)
	r.consume("--upsert").AwaitLog("has gained partitions")
}

func TestFlattenedDeletions(t *testing.T) {
	r := start(t, 1)
	const schema = `{"type":"struct","optional":true,"fields":[{"type":"int32","field":"id"}]}`
	r.produce(change(0, 1, `{"id":1}`, `{"id":1,"note":"a","__deleted":"false"}`))
	r.sent++
	r.consume("--upsert", "--create", "--add-columns", "--delete-when", "__deleted", "--delete-when", "meta.op=d")
	for id := 2; id <= 5; id++ {
		r.produce(change(0, 1, fmt.Sprintf(`{"id":%d}`, id), fmt.Sprintf(`{"id":%d,"note":"b"}`, id)))
		r.sent++
	}
	r.drain(change(0, 2, `{"id":2}`, `{"schema":`+schema+`,"payload":null}`), change(0, 2, `{"id":3}`, `null`),
		change(0, 2, `{"id":4}`, `{"id":4,"note":{},"__deleted":"true"}`), change(0, 2, "", `{"id":5,"meta":{"op":"d"}}`))
	harness.ExpectRows(t, r.skein, "TABLE t", "1,a") // A deletion adds no column.
	harness.ExpectRows(t, r.skein, rejectCodes)
}

// Partition 0 has the rows, behind an open transaction. The later changes in partition 1 need their TOAST values.
func TestRecordsWaitForTheirRows(t *testing.T) {
	event := func(op string, id, lsn int, body string) string {
		return fmt.Sprintf(`{"op":%q,"after":{"id":%d,"n":%d,"body":%s},"source":{"lsn":%[3]d}}`, op, id, lsn, body)
	}
	out, in := change(1, 5, `{"id":2}`, `{"op":"d","source":{"lsn":5}}`), change(1, 5, `{"id":3}`, event("c", 3, 5, toastValue))
	out.Headers = []kgo.RecordHeader{{Key: "__debezium.newkey", Value: in.Key}}
	in.Headers = []kgo.RecordHeader{{Key: "__debezium.oldkey", Value: out.Key}}
	update, orphan := change(1, 5, `{"id":1}`, event("u", 1, 5, toastValue)), change(1, 6, `{"id":9}`, event("u", 9, 6, toastValue))
	t.Parallel()
	for name, later := range map[string][]*kgo.Record{"update": {update, out, in, orphan}, "key change": {out, in, update, orphan}} {
		t.Run(name, func(t *testing.T) {
			r := start(t, 2, historyTable)
			for _, record := range later {
				r.produce(new(*record))
			}
			r.connect(kgo.TransactionalID("producer"))
			harness.NoError(t, r.producer.BeginTransaction())
			r.produce(change(0, 1, `{"id":1}`, event("c", 1, 1, `"one"`)), change(0, 2, `{"id":2}`, event("c", 2, 2, `"two"`)))
			c := r.consume("--debezium", "--version-by", "position")
			c.AwaitLog("waits for the others")
			harness.NoError(t, r.producer.EndTransaction(harness.Context(t), kgo.TryCommit))
			r.await("SELECT sum(next_offset) FROM skein_offsets_t", "7")
			harness.ExpectRows(t, r.skein, "TABLE t ORDER BY id", "1,5,one", "3,5,two")
			harness.ExpectRows(t, r.skein, rejectCodes, "3,22000")
		})
	}
}

// A reject is applied if it has the latest version, whatever has followed it in its partition.
func TestRetryOfRejectsWithVersions(t *testing.T) {
	r := start(t, 2, "CREATE TABLE t (id int PRIMARY KEY, v int CONSTRAINT small CHECK (v <> 9), a int DEFAULT 3)")
	flags := []string{"--upsert", "--version-by", "field:v"}
	r.consume(flags...)
	r.drain(change(0, 1, "1", `{"v":9}`), change(0, 1, "2", `{"v":9}`), change(0, 1, "", `{"id":3,"v":9,"a":1} {"id":4,"v":1}`), change(0, 1, "5", `{"v":9}`))
	r.drain(change(0, 2, "1", `{"v":4}`), change(1, 0, "2", `{"v":10}`), change(1, 0, "4", `{"v":2}`), change(1, 2, "5", ""))
	r.sql("ALTER TABLE t DROP CONSTRAINT small")
	harness.Start(t, r.arguments("--retry-rejects")...).AwaitRefusal("has run with --upsert")
	harness.Start(t, r.arguments("--retry-rejects", "--upsert")...).AwaitRefusal("has run with --version-by")
	r.command(r.arguments(append(flags, "--retry-rejects")...)...)
	harness.ExpectRows(t, r.skein, "TABLE t ORDER BY id", "1,9,3", "2,10,3", "3,9,1", "4,2,3")
	harness.ExpectRows(t, r.skein, rejectCodes)
}

func TestDeletionThatAPolicyStops(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY, v int)", "CREATE USER boss SUPERUSER PASSWORD '"+password+"'", "CREATE USER feeder PASSWORD '"+password+"'",
		"ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY p ON t USING (true)", "CREATE POLICY q ON t AS RESTRICTIVE FOR DELETE USING (v = 0)",
		"REVOKE pg_all_access FROM PUBLIC", "GRANT CREATE ON SCHEMA public TO feeder", "GRANT ALL ON t TO feeder")
	r.server.Stop()
	r.startSkein("--auth", "users")
	r.skein = harness.DialAs(t, r.addr, client.Access{User: "boss", Password: password})
	r.consume("--upsert", "--version-by", "time", "--user", "feeder", "--password-file", harness.PasswordFile(t, password))
	r.drain(change(0, 1, "1", `{"v":0}`), change(0, 1, "2", `{"v":1}`))
	r.drain(change(0, 2, "1", ""), change(0, 2, "2", ""), change(0, 2, "3", ""))
	harness.ExpectRows(t, r.skein, "TABLE t", "2,1")
	harness.ExpectRows(t, r.skein, rejectCodes, "3,42501")
}
