package sessions

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// expect sends statements as updates. Each must end with a SQLSTATE, which is "" for success.
func (run connection) expect(t *testing.T, code string, statements ...string) {
	t.Helper()
	for _, text := range statements {
		if _, err := run("update", text); harness.SQLState(err) != code || err != nil && code == "" {
			t.Fatalf("%s: %v, want %q", text, err, code)
		}
	}
}

func TestRestartOfOneNode(t *testing.T) {
	t.Parallel()
	data, address := t.TempDir(), harness.FreePorts(t, 1)
	server, b := harness.StartDev(t, data, "--flight", address[0]), startBalancer(t, address)
	connect := inProcess(stockCookies)
	done, open, temporary := connect(t, b.address, ""), connect(t, b.address, ""), connect(t, b.address, "")
	done.expect(t, "", "CREATE TABLE t (n int)", "BEGIN", "INSERT INTO t VALUES (1)", "COMMIT")
	open.expect(t, "", "BEGIN", "INSERT INTO t VALUES (-1)")
	temporary.expect(t, "", "CREATE TEMP TABLE t (n int)")
	server.Kill()
	harness.StartDev(t, data, "--flight", address[0])
	done.expect(t, "", "INSERT INTO t VALUES (2)")
	open.expect(t, "57P05", "INSERT INTO t VALUES (-2)")
	open.expect(t, "25P02", "INSERT INTO t VALUES (-3)")
	open.expect(t, "40001", "COMMIT")
	temporary.expect(t, "57P05", "DELETE FROM t")
	harness.ExpectRows(t, harness.Dial(t, address[0]), "SELECT n FROM t ORDER BY n", "1", "2")
}

func TestIdleExpiry(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:", "--session-idle", "1s")
	run := inProcess(stockCookies)(t, server.Flight, "")
	run.expect(t, "", "CREATE TABLE t (n int)", "CREATE TEMP TABLE t (n int)")
	harness.Until(t, harness.Dial(t, server.Flight), "SELECT count(*) FROM skein.tables WHERE table_name = 't'", "1")
	run.expect(t, "57P05", "DROP TABLE t")
	run.expect(t, "", "INSERT INTO t VALUES (1)")
}

func TestCurrvalAfterAMove(t *testing.T) {
	t.Parallel()
	b := startBalancer(t, startCluster(t, nil, "").Flights)
	run := inProcess(stockCookies)(t, b.address, "")
	run.expect(t, "", "CREATE TABLE t (id serial)")
	for range 2 {
		run.expect(t, "", "INSERT INTO t DEFAULT VALUES", "INSERT INTO t VALUES (lastval())")
		b.next.Add(1)
	}
	run.expect(t, "55000", "INSERT INTO t VALUES (lastval())")
}

// A lost transaction returns on a gateway of neither release.
func TestBesideTheLastRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	loseTransactions(t, harness.BuildRelease(t, harness.LastRelease), t.TempDir())
}

// Until an upgrade from release 0.5 is finalized, the tokens alone keep a lost transaction from returning.
func TestWithoutRecordsOfClients(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	loseTransactions(t, harness.Binary, harness.Unpack(t, harness.Release05, "fork"))
}

// loseTransactions moves a client between a gateway of some program and one of this build.
func loseTransactions(t *testing.T, program, data string) {
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 2)
	c.SetWorkerFlag(0, "--data", data)
	c.Program = program
	c.StartAll()
	c.AwaitAll()
	c.Program = harness.Binary
	restart(c, 1, false)
	harness.MustExec(t, harness.Dial(t, c.Flight), "CREATE TABLE t (n int)")
	for first := range int64(2) {
		b := startBalancer(t, c.Flights)
		run := inProcess(client.Cookies)(t, b.address, "")
		b.next.Store(first)
		run.expect(t, "", "BEGIN", "INSERT INTO t VALUES (-1)")
		b.next.Add(1)
		run.expect(t, "57P05", "INSERT INTO t VALUES (-2)")
		run.expect(t, "", "ROLLBACK")
		b.next.Add(1)
		run.expect(t, "", "INSERT INTO t VALUES (1)")
	}
	harness.ExpectRows(t, harness.Dial(t, c.Flight), "SELECT n FROM t", "1", "1")
}
