package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/e2e/internal/skewload"
	"skein/internal/cli/client"
)

const beginSerializable = "BEGIN ISOLATION LEVEL SERIALIZABLE"

// Each case reads table t, and another session then changes it. The commit must fail exactly if that has changed the read.
var serializableReads = []struct {
	name, read, change string
	fails              bool
}{
	{"key", "SELECT v FROM t WHERE k = 1", "UPDATE t SET v = 0 WHERE k = 1", true},
	{"other key", "SELECT v FROM t WHERE k = 1", "UPDATE t SET v = 0 WHERE k = 2", false},
	{"missing key", "SELECT v FROM t WHERE k = 7", "INSERT INTO t VALUES (7, 70)", true},
	{"deleted key", "SELECT v FROM t WHERE k = 1", "DELETE FROM t WHERE k = 1", true},
	{"range", "SELECT count(*) FROM t WHERE k BETWEEN 5 AND 9", "INSERT INTO t VALUES (9, 90)", true},
	{"other range", "SELECT count(*) FROM t WHERE k BETWEEN 5 AND 9", "INSERT INTO t VALUES (4, 40), (10, 100)", false},
	{"table", "SELECT count(*) FROM t", "INSERT INTO t VALUES (9, 90)", true},
	{"maximum", "SELECT max(k) FROM t", "INSERT INTO t VALUES (9, 90)", true},
	{"row enters", "SELECT k FROM t WHERE v % 7 = 0", "UPDATE t SET v = 14 WHERE k = 1", true},
	{"row leaves", "SELECT k FROM t WHERE v = 10", "UPDATE t SET v = 11 WHERE k = 1", true},
	{"row stays out", "SELECT k FROM t WHERE v % 7 = 0", "UPDATE t SET v = 11 WHERE k = 1", false},
	{"null", "SELECT k FROM t WHERE v IS NULL", "INSERT INTO t VALUES (9, NULL)", true},
	{"failing filter", "SELECT k FROM t WHERE 100 / v = 1", "INSERT INTO t VALUES (9, 0)", true},
	{"volatile filter", "SELECT k FROM t WHERE v > 100 + random()", "INSERT INTO t VALUES (9, 200)", true},
	{"setting", "SET app.k = 1; SELECT v FROM t WHERE k = current_setting('app.k')::int; SET app.k = 2", "DELETE FROM t WHERE k = 1", true},
	{"parameter", "PREPARE p AS SELECT v FROM t WHERE k = $1; EXECUTE p(1); EXECUTE p(3); DEALLOCATE p", "INSERT INTO t VALUES (3, 30)", true},
	{"other parameter", "PREPARE p AS SELECT v FROM t WHERE k = $1; EXECUTE p(1); EXECUTE p(3); DEALLOCATE p", "DELETE FROM t WHERE k = 2", false},
	{"subquery", "SELECT 1 FROM log WHERE n = (SELECT v FROM t WHERE k = 2)", "DELETE FROM t WHERE k = 2", true},
	{"view", "SELECT * FROM large", "INSERT INTO t VALUES (9, 90)", true},
	{"beside a view", "SELECT * FROM large", "INSERT INTO t VALUES (9, 9)", false},
	{"cursor", "DECLARE c CURSOR FOR SELECT * FROM t; FETCH 1 FROM c; CLOSE c", "DELETE FROM t", true},
	{"routine", "DO $$ BEGIN PERFORM v FROM t WHERE k = 1;END $$", "DELETE FROM t WHERE k = 1", true},
	{"undone savepoint", "SAVEPOINT s; SELECT v FROM t WHERE k = 1; ROLLBACK TO s", "DELETE FROM t WHERE k = 1", true},
	{"undone lock", "SAVEPOINT s; ALTER TABLE t ADD w int; SELECT k FROM t WHERE w IS NULL; ROLLBACK TO s", "DELETE FROM t WHERE k = 1", true},
	{"update", "UPDATE t SET v = 0 WHERE v > 50", "INSERT INTO t VALUES (9, 90)", true},
	{"other update", "UPDATE t SET v = 0 WHERE k = 1", "UPDATE t SET v = 0 WHERE k = 2", false},
	{"delete", "DELETE FROM t WHERE k = 9", "INSERT INTO t VALUES (9, 90)", true},
	{"merge", "MERGE INTO t USING (VALUES (9)) s (k) ON t.k = s.k WHEN MATCHED THEN DELETE", "INSERT INTO t VALUES (9, 90)", true},
	{"upsert", "INSERT INTO t VALUES (1, 0) ON CONFLICT DO NOTHING", "DELETE FROM t WHERE k = 1", true},
	{"other upsert", "INSERT INTO t VALUES (1, 0), (3, 0) ON CONFLICT (k) DO UPDATE SET v = t.v + 1", "INSERT INTO t VALUES (4, 40)", false},
	{"insert", "INSERT INTO t VALUES (8, 80)", "DELETE FROM t; INSERT INTO t VALUES (9, 90)", false},
	{"many keys", manyLookups(), "INSERT INTO t VALUES (1001, 0)", true},
	{"beside many keys", manyLookups(), "INSERT INTO t VALUES (999, 0), (9000, 0)", false},

	{"truncate", "SELECT v FROM t WHERE k = 1", "TRUNCATE t", true},
	{"drop", "SELECT v FROM t WHERE k = 1", "DROP TABLE t CASCADE", true},
	{"swap", "SELECT v FROM t WHERE k = 1", "BEGIN; ALTER TABLE t RENAME TO old; CREATE TABLE t (k int, v int); COMMIT", true},
	{"rewrite", "SELECT v FROM t WHERE k = 1", "DROP VIEW large; ALTER TABLE t ALTER v TYPE text", true},
	{"new column", "SELECT v FROM t WHERE k = 1", "ALTER TABLE t ADD w int; UPDATE t SET w = 1 WHERE k = 2", false},
	{"change in a new column", "SELECT v FROM t WHERE k = 1", "ALTER TABLE t ADD w int; DELETE FROM t WHERE k = 1", true},
	{"vacuum", "SELECT v FROM t WHERE k = 1", "DELETE FROM t WHERE k = 1; VACUUM t", true},
	{"other vacuum", "SELECT v FROM t WHERE k = 1", "DELETE FROM t WHERE k = 2; VACUUM t", false},
}

// manyLookups returns a read of more keys than a transaction remembers one by one. They are the even ones from 1000 on.
func manyLookups() string {
	var keys []string
	for i := range 3000 {
		keys = append(keys, fmt.Sprint(1000+2*i))
	}
	return "SELECT v FROM t WHERE k IN (" + strings.Join(keys, ", ") + ")"
}

// resetReadTables gives t the rows (1, 10) and (2, 20), and empties log.
func resetReadTables(s sqlSession) {
	s.exec("DROP TABLE IF EXISTS t, old, log, made CASCADE", "CREATE TABLE t (k int PRIMARY KEY, v int)", "INSERT INTO t VALUES (1, 10), (2, 20)",
		"CREATE TABLE log (n int)", "CREATE VIEW large AS SELECT k FROM t WHERE v > 50")
}

// expectCommit ends a transaction, which must fail with 40001 or succeed.
func expectCommit(s sqlSession, fails bool) {
	if fails {
		s.refused("COMMIT", "40001")
	} else {
		s.exec("COMMIT")
	}
}

func TestSerializableChecksEachRead(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		server := startForBothProtocols(t, ":memory:")
		for _, c := range serializableReads {
			t.Run(c.name, func(t *testing.T) {
				p := p
				p.t = t
				a, b := p.open(server), p.open(server)
				resetReadTables(b)
				a.exec(beginSerializable)
				a.exec(strings.Split(c.read, "; ")...)
				b.exec(strings.Split(c.change, "; ")...)
				a.exec("INSERT INTO log VALUES (1)")
				expectCommit(a, c.fails)
				b.expect("SELECT count(*) FROM log", map[bool]string{true: "0", false: "1"}[c.fails])
			})
		}
	})
}

// Each case ends a transaction that has read a row of t, which another session has then changed.
func TestSerializableChecksOnlyWhatOthersCanSee(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		server := startForBothProtocols(t, ":memory:")
		a, b := p.open(server), p.open(server)
		for _, c := range []struct {
			ending string
			fails  bool
		}{
			{"SELECT count(*) FROM t", false},
			{"SELECT k FROM t WHERE k = 2 FOR UPDATE", false},
			{"SAVEPOINT s; INSERT INTO log VALUES (1); ROLLBACK TO s", false},
			{"CREATE TEMPORARY TABLE scratch ON COMMIT DROP AS SELECT * FROM t", false},
			{"CREATE TABLE made AS SELECT * FROM t", false},
			{"INSERT INTO log VALUES (1); SET TRANSACTION READ ONLY", true},
			{"CREATE TABLE made (n int); INSERT INTO log VALUES (1)", true},
			{"CREATE OR REPLACE TABLE log AS SELECT v AS n FROM t", true},
			{"DROP TABLE log", true},
			{"DROP TABLE t CASCADE", true},
			{"ALTER TABLE t RENAME TO old", true},
		} {
			for _, changed := range []int{1, 9} {
				t.Logf("%s, after a change of key %d", c.ending, changed)
				resetReadTables(b)
				a.exec(beginSerializable, "SELECT v FROM t WHERE k = 1")
				b.exec(fmt.Sprintf("INSERT INTO t VALUES (%d, 0) ON CONFLICT (k) DO UPDATE SET v = 0", changed))
				a.exec(strings.Split(c.ending, "; ")...)
				readsAll := strings.Contains(c.ending, "FROM t")
				expectCommit(a, c.fails && (changed == 1 || readsAll))
			}
		}
	})
}

// A duplicate key or a missing parent tells the client something about a table.
func TestSerializableViolationsAreReads(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		server := startForBothProtocols(t, ":memory:")
		a, b := p.open(server), p.open(server)
		for _, c := range []struct {
			write, code, change string
			fails               bool
		}{
			{"INSERT INTO t VALUES (1, 0)", "23505", "DELETE FROM t WHERE k = 1", true},
			{"INSERT INTO t VALUES (1, 0)", "23505", "DELETE FROM t WHERE k = 2", false},
			{"INSERT INTO t VALUES (3, 20)", "23505", "DELETE FROM t WHERE k = 2", true},
			{"INSERT INTO made VALUES (3)", "23503", "INSERT INTO t VALUES (3, 30)", true},
			{"INSERT INTO made VALUES (3)", "23503", "INSERT INTO t VALUES (4, 40)", false},
		} {
			t.Log(c)
			resetReadTables(b)
			b.exec("CREATE UNIQUE INDEX ON t (v)", "CREATE TABLE made (k int REFERENCES t)")
			a.exec(beginSerializable, "SAVEPOINT s")
			a.refused(c.write, c.code)
			a.exec("ROLLBACK TO s", "INSERT INTO log VALUES (1)")
			b.exec(c.change)
			expectCommit(a, c.fails)
		}

		a.exec(beginSerializable, "SELECT * FROM t WHERE k = 7")
		b.exec("INSERT INTO t VALUES (7, 70)")
		a.refused("INSERT INTO t VALUES (7, 71)", "40001")
		a.exec("ROLLBACK")

		a.exec(beginSerializable, "INSERT INTO made VALUES (1)") // The check of its parent is no read.
		b.exec("UPDATE t SET v = 11 WHERE k = 1")
		a.exec("COMMIT")
	})
}

func TestSerializableBesideOtherFeatures(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		server := startForBothProtocols(t, ":memory:")
		a, b := p.open(server), p.open(server)
		resetReadTables(b)
		const write = "INSERT INTO log VALUES (1)"

		t.Log("expiry")
		b.exec("CREATE TABLE aging AS SELECT now() - interval '2 days' AS at")
		a.exec(beginSerializable, "TABLE aging", write)
		b.exec("ALTER TABLE aging SET (ttl = '1 day')")
		harness.Until(t, harness.Dial(t, server.Flight), "SELECT count(*) FROM aging", "0")
		expectCommit(a, true)

		t.Log("no history")
		b.exec("ALTER TABLE t SET (history_retention = '0s')")
		for key, fails := range map[int]bool{1: true, 2: false} {
			a.exec(beginSerializable, "SELECT v FROM t WHERE k = 1", write)
			b.exec(fmt.Sprint("UPDATE t SET v = v + 1 WHERE k = ", key), "VACUUM t")
			expectCommit(a, fails)
		}

		t.Log("query cache")
		b.exec("CREATE TABLE big AS SELECT g AS k, g % 10 AS v FROM generate_series(1, 200000) g")
		const sums = "SELECT v, sum(k) FROM big GROUP BY v"
		a.exec(sums, sums, sums, beginSerializable, sums, write)
		b.exec("UPDATE big SET v = v + 1 WHERE k > 1000")
		expectCommit(a, true)

		t.Log("materialized views")
		for _, options := range []string{"", "WITH (refresh = 'incremental')"} {
			b.exec("CREATE MATERIALIZED VIEW total " + options + " AS SELECT sum(v) FROM t")
			a.exec(beginSerializable, "TABLE total", write)
			b.exec("UPDATE t SET v = v + 1", "REFRESH MATERIALIZED VIEW total")
			expectCommit(a, true)
			for _, changes := range []bool{false, true} {
				a.exec(beginSerializable, "TABLE total", "REFRESH MATERIALIZED VIEW total")
				b.exec(fmt.Sprint("UPDATE t SET v = v + 1 WHERE ", changes))
				expectCommit(a, changes)
			}
			a.exec(beginSerializable, "TABLE total", "COMMENT ON TABLE log IS 'read'", "COMMIT")
			b.exec("DROP MATERIALIZED VIEW total")
		}

		t.Log("a reader's change of definitions")
		b.exec("CREATE ROLE reader", "GRANT SELECT ON t TO reader", "ALTER TABLE log OWNER TO reader")
		migrate := []string{beginSerializable, "SET LOCAL ROLE reader", "SELECT v FROM t WHERE k = 1", "COMMENT ON TABLE log IS 'mine'", write}
		a.exec(migrate...)
		expectCommit(a, false)
		a.exec(migrate...)
		b.exec("BEGIN", "INSERT INTO t VALUES (9, 90)")
		expectCommit(a, true) // It neither waits for the writer without a limit, nor aborts it.
		b.exec("COMMIT")
	})
}

func TestWaysToAskForSerializable(t *testing.T) {
	overBothProtocols(t, func(t *testing.T, p protocol) {
		server := startForBothProtocols(t, ":memory:")
		b := p.open(server)
		resetReadTables(b)
		expectChecked := func(a sqlSession) {
			a.expect("SHOW transaction_isolation", "serializable")
			a.exec("SELECT v FROM t WHERE k = 1", "INSERT INTO log VALUES (1)")
			b.exec("UPDATE t SET v = v + 1 WHERE k = 1")
			a.refused("COMMIT", "40001")
		}
		for _, way := range []string{
			"START TRANSACTION ISOLATION LEVEL SERIALIZABLE, READ WRITE, DEFERRABLE",
			"BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
			"BEGIN; SELECT 1; SET transaction_isolation = 'SERIALIZABLE'",
			"SET default_transaction_isolation = serializable; BEGIN",
			"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE; BEGIN",
			beginSerializable + "; TABLE t; COMMIT AND CHAIN",
			beginSerializable + "; TABLE t; ROLLBACK AND CHAIN",
		} {
			t.Log(way)
			a := p.open(server)
			a.exec(strings.Split(way, "; ")...)
			expectChecked(a)
		}

		a := p.open(server)
		for from, to := range map[string]string{"READ COMMITTED": "SERIALIZABLE", "REPEATABLE READ": "SERIALIZABLE", "SERIALIZABLE": "REPEATABLE READ"} {
			a.exec("BEGIN ISOLATION LEVEL "+from, "TABLE t", "SET TRANSACTION ISOLATION LEVEL "+from)
			a.refused("SET TRANSACTION ISOLATION LEVEL "+to, "25001")
			a.exec("ROLLBACK")
		}

		b.exec("ALTER ROLE ALL SET default_transaction_isolation = serializable")
		a = p.open(server)
		a.exec("BEGIN")
		expectChecked(a)
	})
}

func TestSerializableWaitsForTheFinalization(t *testing.T) {
	t.Parallel()
	server := startForBothProtocols(t, release512b66b.unpack(t, "dev"))
	c := harness.Dial(t, server.Flight)
	connect := func() error {
		conn, err := pgconn.Connect(harness.Context(t), "postgresql://skein@"+server.Postgres+"/skein?sslmode=disable&default_transaction_isolation=serializable")
		if err != nil {
			return err
		}
		defer conn.Close(context.Background())
		sqlSession{t, postgresDatabase{conn: conn}}.expect("SHOW transaction_isolation", "serializable")
		return nil
	}
	statements := []string{
		beginSerializable + "; COMMIT", "BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; COMMIT",
		"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE", "ALTER ROLE analyst SET default_transaction_isolation = 'SERIALIZABLE'",
	}
	for _, statement := range statements {
		harness.Refused(t, c, statement, "55000")
		harness.MustExec(t, c, "ROLLBACK")
	}
	if refusal, ok := errors.AsType[*pgconn.PgError](connect()); !ok || refusal.Code != "55000" {
		t.Errorf("the startup parameter gets %v", refusal)
	}
	finalize(t, c)
	for _, statement := range statements {
		harness.MustExec(t, c, statement)
	}
	harness.NoError(t, connect())
}

func TestSerializableOnACluster(t *testing.T) {
	t.Parallel()
	f, c := startIsolationCluster(t)
	config := skewload.Config{Gateways: f.Flights, Level: "SERIALIZABLE", Clients: 4, Seed: 1}

	t.Run("history", func(t *testing.T) {
		load := skewload.Start(t, c, config)
		load.AwaitCommits(100)
		load.ExpectSerializable(c)
		load.ExpectOnlyConflicts()
	})
	t.Run("snapshot isolation fails the check", func(t *testing.T) { testCheckFindsSkew(t, c, config) })
	t.Run("history beside splits and moves", func(t *testing.T) {
		load := skewload.Start(t, c, config)
		for round := range 6 {
			reshapeOnce(t, c, skewload.Tables[round%2], round/2)
			load.AwaitCommits(10)
		}
		load.ExpectSerializable(c)
	})
	t.Run("reads across a split", func(t *testing.T) { testReadsAcrossReshapes(t, f, c) })
	t.Run("simultaneous commits", func(t *testing.T) { testSimultaneousCommits(t, f, c) })
	t.Run("outside a transaction", func(t *testing.T) { testSerializableStatements(t, f, c) })
}

func testCheckFindsSkew(t *testing.T, c *client.Client, config skewload.Config) {
	config.Level = "REPEATABLE READ"
	var err error
	for config.Seed = 1; config.Seed <= 10 && err == nil; config.Seed++ { // Write skew needs a certain interleaving.
		load := skewload.Start(t, c, config)
		load.AwaitCommits(100)
		err = isolation.CheckSerializable(load.History(c))
	}
	if anomaly, ok := errors.AsType[*isolation.Anomaly](err); !ok || anomaly.Kind != isolation.SerializationCycle {
		t.Errorf("the check returns %v, want %q", err, isolation.SerializationCycle)
	}
	t.Log(err)
}

// reshapeOnce splits a tablet of a table, changes a leader, or merges two tablets.
func reshapeOnce(t *testing.T, c *client.Client, table string, step int) {
	t.Helper()
	random := rand.New(rand.NewPCG(uint64(step), 0))
	harness.Eventually(t, "reshaping "+table, func(ctx context.Context) error {
		ids, err := harness.Query(ctx, c, "SELECT tablet_id FROM skein.tablets WHERE table_name = '"+table+"'")
		if err != nil {
			return err
		}
		id := ids[random.IntN(len(ids))]
		calls := []string{"split_tablet(" + id + ")", fmt.Sprintf("transfer_leader(%s, %d)", id, 1+random.IntN(harness.Workers)), "merge_tablets(" + id + ", " + ids[random.IntN(len(ids))] + ")"}
		_, err = c.Exec(ctx, "CALL skein."+calls[step])
		return err
	})
}

func testReadsAcrossReshapes(t *testing.T, f *harness.Cluster, c *client.Client) {
	harness.MustCreate(t, c, "CREATE TABLE spread (k int PRIMARY KEY, v int)")
	harness.MustExec(t, c, "INSERT INTO spread SELECT g, 0 FROM generate_series(1, 1000) g; CREATE TABLE notes (n int)")
	changed, unchanged := harness.Dial(t, f.Flights[0]), harness.Dial(t, f.Flights[1])
	for step := range 3 {
		harness.MustExec(t, changed, beginSerializable+"; SELECT v FROM spread WHERE k = 1; INSERT INTO notes VALUES (1)")
		harness.MustExec(t, unchanged, beginSerializable+"; SELECT sum(v) FROM spread WHERE k > 1; INSERT INTO notes VALUES (2)")
		harness.MustExec(t, c, "UPDATE spread SET v = v + 1 WHERE k = 1")
		reshapeOnce(t, c, "spread", step)
		harness.Refused(t, changed, "COMMIT", "40001")
		harness.MustExec(t, unchanged, "COMMIT")
	}
}

// atOnce sends a statement through each client at the same time, and returns how many have succeeded. The others must
// have lost a conflict.
func atOnce(t *testing.T, clients []*client.Client, statement func(client int) string) (succeeded int) {
	t.Helper()
	errs := make([]error, len(clients))
	var all sync.WaitGroup
	for i, c := range clients {
		all.Go(func() { _, errs[i] = c.Exec(harness.Context(t), statement(i)) })
	}
	all.Wait()
	for _, err := range errs {
		if err == nil {
			succeeded++
		} else if state := harness.SQLState(err); state != "40001" && state != "40P01" {
			t.Fatal(err)
		}
	}
	return succeeded
}

// Two transactions that commit at once are usually both prepared when they check their reads.
func testSimultaneousCommits(t *testing.T, f *harness.Cluster, c *client.Client) {
	harness.MustCreate(t, c, "CREATE TABLE duty (k int PRIMARY KEY, v int)")
	harness.MustExec(t, c, "INSERT INTO duty VALUES (0, 0), (1, 0)")
	clients := []*client.Client{harness.Dial(t, f.Flights[0]), harness.Dial(t, f.Flights[1])}
	for round := range 40 {
		skew := round % 2 // With 1, each reads the row that the other changes.
		for i, c := range clients {
			harness.MustExec(t, c, fmt.Sprintf("%s; SELECT v FROM duty WHERE k = %d; UPDATE duty SET v = v + 1 WHERE k = %d", beginSerializable, i^skew, i))
		}
		if got := atOnce(t, clients, func(int) string { return "COMMIT" }); got != 2-skew {
			t.Fatalf("round %d: %d transactions have committed, want %d", round, got, 2-skew)
		}
	}
}

func testSerializableStatements(t *testing.T, f *harness.Cluster, c *client.Client) {
	harness.MustCreate(t, c, "CREATE TABLE booked (room int)")
	var clients []*client.Client
	for i := range 4 {
		clients = append(clients, harness.Dial(t, f.Flights[i%2]))
		harness.MustExec(t, clients[i], "SET default_transaction_isolation = serializable")
	}
	const rooms = 20
	for room := range rooms {
		atOnce(t, clients, func(int) string {
			return fmt.Sprintf("INSERT INTO booked SELECT %d WHERE NOT EXISTS (SELECT FROM booked WHERE room = %[1]d)", room)
		})
	}
	harness.ExpectRows(t, c, "SELECT count(*), count(DISTINCT room) FROM booked", fmt.Sprintf("%d,%[1]d", rooms))

	// In either serial order, one table ends up one above the other.
	for range 5 {
		harness.MustExec(t, c, "CREATE OR REPLACE TABLE n0 AS SELECT 0 AS n; CREATE OR REPLACE TABLE n1 AS SELECT 0 AS n")
		done := atOnce(t, clients[:2], func(i int) string {
			return fmt.Sprintf("CREATE OR REPLACE TABLE n%d AS SELECT n + 1 AS n FROM n%d", i, 1-i)
		})
		harness.ExpectRows(t, c, "SELECT greatest(n0.n, n1.n) FROM n0, n1", fmt.Sprint(done))
	}
}
