package consume

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

func TestCreateAndReport(t *testing.T) {
	r, metrics := start(t, 1), harness.FreePorts(t, 1)[0]
	c := r.consume("--create", "--sort-key", "id", "--offset-column", "at", "--metrics", metrics)
	c.AwaitLog("waiting for records")
	r.send(`{"id": 1, "it's \"x\"": "a"}`)
	r.await(`SELECT id, "it's ""x""", at FROM t`, "1,a,0")
	r.send("\x00\xff", `{"id": 2, "extra": true}`)
	r.await("SELECT record_offset, key IS NULL, encode(value, 'hex') FROM t_rejects", "1,true,00ff")
	r.await("SELECT next_offset, end_offset, rejected, current_as_of IS NOT NULL FROM skein_offsets_t", "3,3,1,true")
	c.AwaitLog(`the field "extra"`, "rejected offset 1")
	harness.Eventually(t, "the metrics and the group's offsets", func(ctx context.Context) error {
		lags, err := r.admin.Lag(ctx, "skein.public.t")
		if l, _ := lags["skein.public.t"].Lag.Lookup(topic, 0); l.Commit.At != 3 || l.Member == nil {
			return fmt.Errorf("%+v, %v", l, err)
		}
		text := strings.ReplaceAll(harness.MetricsText(t, metrics), `{table="t",topic="events"}`, "")
		return harness.ContainsAll(text, "records_total 3\n", "rejects_total 1\n", "unknown_fields_total 1\n", "lag_records 0\n", "consumer_running 1\n")
	})
	c.Stop()
}

func TestAddColumns(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int)")
	r.send(`{"id": 1}`, `{"id": 2, "a;b": "x"}`, fmt.Sprintf(`{"id": 3, "": 1, "\u0000": 1, %q: 1}`, strings.Repeat("n", 300)), `{"id": 4}`)
	r.consume("--add-columns")
	r.await(`SELECT id, "a;b" FROM t WHERE id <> 3 ORDER BY id`, "1,", "2,x", "4,")
	r.await("SELECT (SELECT count(*) FROM t) + count(*) FROM t_rejects", "4")
}

func TestServerRefusesRows(t *testing.T) {
	r := start(t, 1, "CREATE TABLE parents (id int PRIMARY KEY)", "INSERT INTO parents VALUES (1)",
		`CREATE TABLE t (id int PRIMARY KEY, n int CHECK (n >= 0), u int UNIQUE, p int REFERENCES parents DEFERRABLE INITIALLY DEFERRED,
			g int GENERATED ALWAYS AS (10 / (n - 5)) STORED, d int NOT NULL DEFAULT 7)`)
	r.send(`{"id":1,"u":1,"p":1}`, `{"id":1}`, `{"id":2,"n":-1}`, `{"id":3,"u":1}`, `{"id":4,"p":2}`, `{"id":5,"n":5}`, `{"id":6,"d":null}`, `{"id":7,"d":1}`)
	r.consume()
	r.await("SELECT id, d FROM t ORDER BY id", "1,7", "7,1")
	r.send(`{"id":7}`)
	r.await("SELECT record_offset, sqlstate FROM t_rejects ORDER BY 1", "1,23505", "2,23514", "3,23505", "4,23503", "5,22012", "6,23502", "8,23505")
}

func TestManyRefusals(t *testing.T) {
	r := start(t, 3, "CREATE TABLE t (id int PRIMARY KEY CHECK (id >= 600 AND id % 500 <> 0))")
	r.sendIDs(20000)
	r.consume()
	r.await("SELECT sum(next_offset), sum(rejected), (SELECT count(*) FROM t), (SELECT count(*) FROM t_rejects) FROM skein_offsets_t", "20000,638,19362,638")
}

// A large batch reaches the workers before its commit, but its violations must still fail the statement.
func TestLargeBatchOnThreeWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	r := &rig{t: t, partitions: 3, addr: cluster.Flight, skein: harness.Dial(t, cluster.Flight)}
	r.startKafka()
	r.connect()
	harness.MustCreate(t, r.skein, "CREATE TABLE t (id int PRIMARY KEY) WITH (replicas = 3)")
	r.sql("INSERT INTO t VALUES (77777)")
	r.seek("earliest")
	r.send(`{"id": 150000}`)
	r.sendIDs(400000)
	r.consume("--session-timeout", "10s")
	r.await("SELECT sum(next_offset) > 0 FROM skein_offsets_t", "true")
	cluster.Workers[0].Kill()
	r.await("SELECT sum(next_offset), sum(rejected) FROM skein_offsets_t", "400001,2")
	r.awaitIDs()
}

func TestUpsert(t *testing.T) {
	r := start(t, 1, `CREATE TABLE t (id int PRIMARY KEY, n numeric CHECK (n > 0), j jsonb, l int[], at timestamptz, u uuid, ip inet,
		s int GENERATED ALWAYS AS IDENTITY)`)
	keyed := kgo.KeyStringRecord
	r.produce(keyed("1", `{"id":1,"n":1}`))
	r.consume("--upsert")
	r.await("SELECT id, s FROM t", "1,1")
	r.produce(keyed("2", `{"id":2}`), keyed("3", `{"id":3}`))
	r.await("SELECT count(*) FROM t", "3")
	r.produce(keyed("1", `{"id":1,"n":2.50,"j":{"a":4},"l":[5],"at":"2020-01-01T00:00:00Z","u":"00000000-0000-0000-0000-000000000001","ip":"::1"}`),
		keyed("1", `{"id":1,"n":-1}`), &kgo.Record{Key: []byte("2")}, &kgo.Record{Key: []byte("9")})
	r.await("SELECT id FROM t ORDER BY id", "1", "3")
	r.await("SELECT n = 2.5, j->>'a', l[1], at::date, right(u::text, 2), host(ip), s FROM t WHERE id = 1", "true,4,5,2020-01-01,01,::1,1")
	r.await("SELECT record_offset, sqlstate FROM t_rejects", "4,23514")
}

func TestCascadesFollowTheOrderOfRecords(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t ON DELETE CASCADE)", "INSERT INTO t VALUES (1, NULL), (2, 1), (3, 2), (4, 1)")
	r.seek("earliest")
	r.produce(kgo.KeyStringRecord("2", `{"id":2}`), &kgo.Record{Key: []byte("1")})
	r.consume("--upsert")
	r.await("SELECT id FROM t ORDER BY id", "2", "3")
}

func TestDebezium(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int, body text)")
	change := func(op string, id, n int, body string) *kgo.Record {
		return kgo.KeyStringRecord(fmt.Sprintf(`{"id":%d}`, id), fmt.Sprintf(`{"op":%q,"source":{},"before":null,"after":{"id":%d,"n":%d,"body":%q}}`, op, id, n, body))
	}
	r.produce(change("c", 1, 1, "long"))
	r.consume("--debezium")
	r.await("TABLE t", "1,1,long")
	r.produce(change("u", 1, 2, "__debezium_unavailable_value"), change("u", 2, 2, "__debezium_unavailable_value"))
	r.await("TABLE t", "1,2,long")
	r.await("SELECT record_offset FROM t_rejects", "2")
	r.produce(kgo.StringRecord(`{"op":"t","source":{}}`), change("c", 3, 3, "x"))
	r.await("TABLE t", "3,3,x")
}

func TestAlterWhileConsuming(t *testing.T) {
	r := start(t, 1, "CREATE TYPE mood AS ENUM ('sad')", "CREATE DOMAIN seven AS int DEFAULT 7", "CREATE TABLE t (id int, old int, m mood, v varchar(1), d seven)")
	r.catchUp()
	for i, step := range [][3]string{
		{"ALTER TABLE t ADD n int", `"n": 1`, "n = 1 AND d = 7"},
		{"ALTER TABLE t ALTER n TYPE text; VACUUM t", `"n": "x"`, "n = 'x'"},
		{"ALTER TABLE t DROP old", `"old": 1`, "true"},
		{"ALTER TABLE t RENAME n TO k", `"k": "y"`, "k = 'y'"},
		{"ALTER TABLE t ALTER k SET DEFAULT 'z'", `"v": "a"`, "k = 'z'"},
		{"ALTER TABLE t ALTER v TYPE varchar(2)", `"v": "ab"`, "v = 'ab'"},
		{"ALTER TYPE mood ADD VALUE 'glad'", `"m": "glad"`, "m = 'glad'"},
	} {
		r.sql(strings.Split(step[0], "; ")...)
		r.send(fmt.Sprintf(`{"id": %d, %s}`, 100+i, step[1]))
		r.await(fmt.Sprintf("SELECT %s FROM t WHERE id = %d", step[2], 100+i), "true")
	}
	r.await("SELECT count(*) FROM t", "17")
}

func TestRefusedRecordsAddNoColumns(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY CHECK (id > 0))")
	r.send(`{"id":1,"price":1}`, `{"id":-1,"junk":1}`, `{"id":1,"more":1}`, `{"id":2,"price":1.5,"late":true}`)
	r.consume("--add-columns")
	r.await(rejectCodes, "1,23514", "2,23505")
	r.await("SELECT * FROM t ORDER BY id", "1,1,", "2,1.5,true")
}

func TestReplayListsRejectsOnce(t *testing.T) {
	const counts = "SELECT next_offset, rejected, (SELECT count(*) FROM t_rejects) FROM skein_offsets_t"
	r := start(t, 1, plainTable)
	r.send("bad", "bad")
	r.consume()
	r.await(counts, "2,2,2")
	r.seek("earliest")
	r.send("bad")
	r.await(counts, "3,3,3")
	r.consumer.Stop()

	r.startKafka() // Another record has the same offset.
	r.connect()
	r.send("other")
	r.seek("earliest")
	r.consume()
	r.await(counts, "1,4,4")
}
