package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// timeNow returns the server's time as text.
func timeNow(t *testing.T, c *client.Client) string {
	t.Helper()
	rows, err := harness.Query(harness.Context(t), c, "SELECT now()::text")
	harness.NoError(t, err)
	return rows[0]
}

func asOfClause(time string) string { return " AS OF SYSTEM TIME '" + time + "'" }

// oldestTimeOf returns the time that the error of a statement names, whose history must be gone.
func oldestTimeOf(t *testing.T, c *client.Client, statement string) string {
	t.Helper()
	_, err := harness.Query(harness.Context(t), c, statement)
	named := regexp.MustCompile(`oldest time available is ([-0-9]+ [0-9:.]+\+00)`).FindStringSubmatch(fmt.Sprint(err))
	if named == nil || harness.SQLState(err) != "55000" {
		t.Fatalf("%s: %v", statement, err)
	}
	return named[1]
}

func TestPastTimesAreEvaluatedAtEachRun(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c, raw := harness.Dial(t, server.Flight), sqlClient(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE t (k BIGINT PRIMARY KEY, gone TEXT); INSERT INTO t VALUES (1, 'old')")
	first := timeNow(t, c)
	harness.MustExec(t, c, "ALTER TABLE t DROP gone")
	relative := mustPrepare(t, raw, "SELECT max(k) FROM t AS OF SYSTEM TIME '-0s'")
	open := mustPrepare(t, raw, "SELECT max(k) FROM t AS OF SYSTEM TIME ? WHERE k < ?")
	expect := func(got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, k := range []string{"2", "3"} {
		harness.MustExec(t, c, "INSERT INTO t VALUES ("+k+")")
		harness.ExpectRows(t, c, "SELECT max(k) FROM t AS OF SYSTEM TIME now()", k)
		expect(runPrepared(t, raw, relative), k)
		expect(runPrepared(t, raw, open, "-0s", int64(9)), k)
		expect(runPrepared(t, raw, open, first, int64(9)), "1")
	}
	expect(runPrepared(t, raw, mustPrepare(t, raw, "SELECT gone FROM t AS OF SYSTEM TIME $2 WHERE k = $1"), int64(1), first), "old")
	rows, err := ticketRows(harness.Context(t), raw.Client, `{"query": "SELECT count(*) FROM t AS OF SYSTEM TIME $1", "parameters": ["`+first+`"]}`)
	harness.NoError(t, err)
	expect(rows, "[1]")

	// The past takes no snapshot for a transaction, and so causes no conflict.
	other := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	harness.ExpectRows(t, c, "SELECT k FROM t"+asOfClause(first), "1")
	harness.MustExec(t, other, "UPDATE t SET k = 4 WHERE k = 1")
	harness.MustExec(t, c, "DELETE FROM t WHERE k = 4; COMMIT")
	harness.ExpectRows(t, c, "SELECT k FROM t ORDER BY k", "2", "3")
}

func TestGoneHistoryNamesATimeThatCanBeRead(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "SET TIME ZONE 'America/Lima'; CREATE TABLE t (k INT PRIMARY KEY) WITH (tablets = 3)")
	harness.ExpectRows(t, c, "SELECT count(*) FROM t"+asOfClause(oldestTimeOf(t, c, "SELECT * FROM t"+asOfClause("-2h"))), "0")
	harness.MustExec(t, c, "INSERT INTO t SELECT generate_series(1, 100)")
	full := timeNow(t, c)
	harness.MustExec(t, c, "DELETE FROM t WHERE k > 40; VACUUM t")
	for _, statement := range []string{"SELECT * FROM t" + asOfClause(full), "SELECT * FROM t" + asOfClause("-2h"), "CREATE TABLE u AS SELECT * FROM t" + asOfClause(full)} {
		harness.ExpectRows(t, c, "SELECT count(*) FROM t"+asOfClause(oldestTimeOf(t, c, statement)), "40")
	}
}

func TestThePastHasTodaysGrants(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	past := " FROM s.t" + asOfClause(timeNow(t, g.ann))
	count := "SELECT count(*)" + past
	harness.MustExec(t, g.ann, "DELETE FROM s.t; GRANT ALL ON s.t TO bob")
	harness.Refused(t, g.bob, count, "42501")
	harness.MustExec(t, g.ann, "GRANT USAGE ON SCHEMA s TO bob")
	harness.ExpectRows(t, g.bob, count, "50")
	harness.MustExec(t, g.ann, "CREATE OR REPLACE TABLE s.t (other INT)")
	harness.ExpectRows(t, g.bob, count, "50")
	info, err := g.flight.Execute(g.ctx, count)
	harness.NoError(t, err)
	harness.MustExec(t, g.ann, "REVOKE SELECT ON s.t FROM bob")
	harness.Refused(t, g.bob, count, "42501")
	if err := g.fetch(info, nil); harness.SQLState(err) != "42501" {
		t.Errorf("a ticket from before the REVOKE: %v", err)
	}
	harness.MustExec(t, g.ann, "COPY"+strings.TrimPrefix(past, " FROM")+" TO '"+g.files+"/past.parquet' (FORMAT parquet)")
	harness.ExpectRows(t, g.ann, "SELECT count(*) FROM read_parquet('"+g.files+"/past.parquet')", "50")

	restore := "RESTORE TABLE" + strings.TrimPrefix(past, " FROM")
	harness.MustExec(t, g.ann, "GRANT SELECT ON s.t TO bob")
	harness.Refused(t, g.bob, restore, "42501")
	harness.MustExec(t, g.ann, restore)
	harness.ExpectRows(t, g.bob, "SELECT count(id) FROM s.t", "50")
	harness.MustExec(t, g.ann, "REVOKE SELECT ON s.t FROM bob; DROP TABLE s.t; CREATE TABLE s.t (a INT); GRANT ALL ON s.t TO bob")
	harness.Refused(t, g.bob, count, "42501")
}

// Writers move amounts between rows, so every state of the table has the same sum.
func TestRestoreIsAtomicUnderWriters(t *testing.T) {
	t.Parallel()
	address := harness.StartDev(t, ":memory:").Flight
	c := harness.Dial(t, address)
	harness.MustExec(t, c, "CREATE TABLE t (k INT PRIMARY KEY, v INT) WITH (tablets = 2); INSERT INTO t SELECT generate_series(0, 99), 10")
	restore := "RESTORE TABLE t" + asOfClause(timeNow(t, c))
	load := &splitLoad{t: t}
	load.loop(address, func(ctx context.Context, c *client.Client, n int64) error {
		return load.exec(ctx, c, 2, "UPDATE t SET v = v + CASE k WHEN %d THEN 1 ELSE -1 END WHERE k IN (%[1]d, %d)", n%50, 50+n%50)
	})
	load.loop(address, func(ctx context.Context, c *client.Client, _ int64) error {
		rows, err := harness.Query(ctx, c, "SELECT count(*), sum(v) FROM t")
		if err == nil && rows[0] != "100,1000" {
			err = fmt.Errorf("a torn table: %v", rows)
		}
		return err
	})
	defer load.running.Wait()
	defer load.stop.Store(true)
	for range 3 {
		harness.AwaitAnswer(t, c, "SELECT count(*) > 0 FROM t WHERE v <> 10", "true")
		harness.MustExec(t, c, restore)
	}
}

func TestUndoAcrossSplitsMergesMovesAndARestart(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartCluster(t)
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustExec(t, c, "CALL skein.set_setting('rebalance', 'false')")
	harness.MustCreate(t, c, "CREATE TABLE t (k BIGINT PRIMARY KEY, v BIGINT, gone TEXT) WITH (tablets = 2, replicas = 1)")
	harness.MustExec(t, c, "INSERT INTO t SELECT k, k, 'old' FROM generate_series(1, 20000) g (k)")
	past := asOfClause(timeNow(t, c))
	harness.MustExec(t, c, "DELETE FROM t WHERE k % 2 = 0; UPDATE t SET v = 0 WHERE k % 3 = 0; ALTER TABLE t DROP gone")
	check := func() {
		t.Helper()
		harness.ExpectRows(t, c, "SELECT count(gone), sum(v) FROM t"+past, "20000,200010000")
		harness.ExpectRows(t, c, "SELECT count(*) FROM t a"+past+" LEFT JOIN t b USING (k) WHERE a.v IS DISTINCT FROM b.v", "13333")
		harness.ExpectRows(t, c, "SELECT k FROM t"+past+" ORDER BY v DESC LIMIT 2 OFFSET 3000", "17000", "16999")
		harness.ExpectRows(t, c, "SELECT v FROM t"+past+" WHERE k = 6", "6")
	}
	check()
	harness.MustExec(t, c, "CALL skein.split_tablet("+tabletsOf(t, c, "t")[0]+")")
	check()
	harness.MustExec(t, c, "CALL skein.merge_tablets("+strings.Join(tabletsOf(t, c, "t")[:2], ", ")+")")
	check()
	for tablet, nodes := range placement(t, c) {
		to := 1
		for slices.Contains(nodes, strconv.Itoa(to)) {
			to++
		}
		harness.MustExec(t, c, fmt.Sprintf("CALL skein.move_replica(%s, %s, %d)", tablet, nodes[0], to))
	}
	check()
	damaged := asOfClause(timeNow(t, c))
	harness.MustExec(t, c, "CREATE OR REPLACE TABLE t AS SELECT * FROM t"+damaged)
	cluster.StopAll()
	cluster.StartAll()
	c = harness.Dial(t, cluster.Flight)
	harness.AwaitAnswer(t, c, "SELECT count(*) FROM t", "10000")
	check()
	harness.MustExec(t, c, "RESTORE TABLE t"+past)
	harness.ExpectRows(t, c, "SELECT count(gone), sum(v) FROM t", "20000,200010000")
	harness.Refused(t, c, "INSERT INTO t VALUES (6)", "23505")
}
