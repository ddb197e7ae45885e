package e2e

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// wideView has a query of 8 KB.
func wideView(name string) string {
	return fmt.Sprintf("CREATE VIEW %s AS SELECT '%s' AS filler", name, strings.Repeat("x", 8000))
}

// manyWideViews returns definitions that exceed one plain entry of the meta group's log, in a text of less than 1 MiB.
func manyWideViews() (script string) {
	for i := range 30 {
		script += strings.ReplaceAll(wideView(fmt.Sprint("wide", i)), "x", "<") + ";" // JSON takes six bytes for each.
	}
	return script
}

func TestManyDefinitionsOutliveRestartsOfTheWorkers(t *testing.T) {
	t.Parallel()
	rounds := 250
	if testtier.Reduced(t) {
		rounds = 12
	}
	c, address := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1), harness.FreePorts(t, 1)[0]
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--postgres", address)
	c.StartAll()
	c.AwaitAll()
	other := harness.Dial(t, c.Flight)
	harness.AwaitNodes(t, other, 3)
	conn, err := pgconn.Connect(harness.Context(t), "postgresql://skein@"+address+"/skein?sslmode=disable")
	harness.NoError(t, err)
	defer conn.Close(t.Context())
	run := func(script string) {
		t.Helper()
		harness.NoError(t, conn.Exec(harness.Context(t), script).Close())
	}
	run("BEGIN; CREATE ROLE reader;" + manyWideViews())
	for i := range rounds {
		run(fmt.Sprintf(`CREATE TABLE t%d (id serial PRIMARY KEY, n int); CREATE INDEX ON t%[1]d (n); ALTER TABLE t%[1]d ADD note text;
			COMMENT ON TABLE t%[1]d IS 'kept'; GRANT SELECT ON t%[1]d TO reader; CREATE VIEW v%[1]d AS TABLE t%[1]d; %s;
			SAVEPOINT s; SELECT nextval('t%[1]d_id_seq'); DROP TABLE t%[1]d CASCADE; ROLLBACK TO s; RELEASE s;
			ALTER SEQUENCE t%[1]d_id_seq INCREMENT 10`, i, wideView(fmt.Sprint("w", i))))
		harness.MustExec(t, other, fmt.Sprintf("CREATE OR REPLACE VIEW unrelated AS SELECT %d AS n", i))
		if worker := i / (rounds / 3); i%(rounds/3) == 1 && worker < 3 { // One has the draft, and one leads the meta group.
			c.Workers[worker].Kill()
			run(fmt.Sprintf("COMMENT ON VIEW v%d IS 'without a worker'", i))
			c.StartWorker(worker)
			c.AwaitWorker(worker)
		}
	}
	const count = "SELECT count(*) FROM information_schema.tables WHERE table_schema = 'public'"
	run("INSERT INTO t0 (note) VALUES ('inside')")
	harness.ExpectRows(t, other, count, "1")
	run("COMMIT; INSERT INTO t0 (note) VALUES ('after')")
	harness.ExpectRows(t, other, count, fmt.Sprint(31+3*rounds))
	harness.ExpectRows(t, other, "SELECT id || note FROM v0 ORDER BY id", "11inside", "21after")
}

func TestOneRenewalKeepsAllLocksOfATransaction(t *testing.T) {
	testtier.Long(t) // A lock lasts 10 s without a renewal.
	t.Parallel()
	s := harness.StartDev(t, t.TempDir())
	holder := harness.Dial(t, s.Flight)
	runEach(t, holder, "CREATE TABLE a (n int); CREATE TABLE b (n int); BEGIN; ALTER TABLE a ADD m int; ALTER TABLE b ADD m int")
	var writers sync.WaitGroup
	for _, table := range []string{"a", "b"} {
		c := harness.Dial(t, s.Flight)
		harness.MustExec(t, c, "SET lock_timeout = '12s'")
		writers.Go(func() { harness.Refused(t, c, "INSERT INTO "+table+" VALUES (1)", "55P03") })
	}
	writers.Wait()
	runEach(t, holder, "COMMIT; SELECT a.m, b.m FROM a, b")
}
