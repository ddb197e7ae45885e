package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// Release 0.5 was killed on these directories. See testdata/released/15cc590.sh.
var release15cc590 = release{
	"15cc590", "test", []string{"worker1", "worker2", "worker3"}, useTablesAndHistoryOf15cc590, "SELECT sum(n) FROM bank.turnover", "41",
}

func useTablesOf15cc590(t *testing.T, c *client.Client) {
	t.Helper()
	for _, q := range [][2]string{
		{"SELECT count(*), sum(cents), min(cents), max(cents) FROM bank.accounts", "10,10000,180,1110"},
		{"SELECT count(*), sum(cents), min(tenant) FROM bank.transfers", "40,820,north"},
		{"SELECT count(*), sum(id) FROM bank.ordered", "18000,180000000"},
		{"SELECT sum(n) FROM bank.turnover", "20"},
		{"SELECT * FROM bank.daily", "10"},
		{`SELECT "Half" FROM bank.halved`, "0.5"},
		{"SELECT * FROM bank.letters", "true,ab  |"},
		{"SELECT opens::text, pause::text, rate = 0.125, token IS NOT NULL FROM bank.branches WHERE id = 1", "08:00:00.123,00:00:01.2,true,true"},
		{"SELECT indexdef LIKE '%DESC) INCLUDE (code)%' FROM pg_indexes WHERE indexname = 'branches_name'", "true"},
		{"SELECT rolinherit FROM pg_roles WHERE rolname = 'teller'", "false"},
		{"SELECT count(*) FROM pg_extension WHERE extname = 'uuid-ossp'", "1"},
	} {
		harness.ExpectAnswer(t, c, q[0], q[1])
	}
	harness.MustExec(t, c, "REVOKE pg_all_access FROM PUBLIC; SET ROLE teller")
	harness.ExpectAnswer(t, c, "SELECT bank.total()", "10000")
	harness.Refused(t, c, "SELECT cents FROM bank.accounts", "42501")
	harness.MustExec(t, c, "RESET ROLE; SET app.tenant = 'south'")
	harness.Refused(t, c, "INSERT INTO bank.transfers (account, cents) VALUES (1, -1)", "23514")
	harness.Refused(t, c, "INSERT INTO bank.branches (id, parent) VALUES (3, 4)", "23503")
	harness.MustExec(t, c, "BEGIN; INSERT INTO bank.branches (id, parent) VALUES (3, 4); INSERT INTO bank.branches (id) VALUES (4); COMMIT")
	harness.ExpectRows(t, c, "INSERT INTO bank.transfers (account, cents) VALUES (1, 5) RETURNING id > 40, tenant", "true,south")
	harness.MustExec(t, c, "REFRESH MATERIALIZED VIEW bank.turnover")
	harness.ExpectAnswer(t, c, "SELECT sum(n), sum(cents) FROM bank.turnover", "41,825")
}

// useTablesAndHistoryOf15cc590 also brings back a table, whose history lasts until December 2036.
func useTablesAndHistoryOf15cc590(t *testing.T, c *client.Client) {
	t.Helper()
	useTablesOf15cc590(t, c)
	harness.MustExec(t, c, "UNDROP TABLE bank.closed")
	harness.ExpectAnswer(t, c, "TABLE bank.closed", "7")
	harness.MustExec(t, c, "DELETE FROM bank.ordered WHERE id > 10000") // The open transaction had deleted these at the kill.
	harness.ExpectAnswer(t, c, "SELECT count(*) FROM bank.ordered", "9000")
}

// A clean stop leaves no shared WAL, and a record by which the next start opens tablets on demand.
func TestReleasedDirectoryAfterACleanStop(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, release15cc590.unpack(t, "stopped")).Flight)
	harness.ExpectAnswer(t, c, "SELECT DISTINCT active_version FROM skein.versions", fmt.Sprint(versionOf15cc590))
	harness.ExpectAnswer(t, c, "SELECT id FROM bank.ordered LIMIT 3", "19999 19998 19997")
	release15cc590.use(t, c)
	finalize(t, c)
}

// What a kill leaves behind is no damage, and neither is the lack of a later release's files.
func TestReleasedDirectoriesPassTheCheck(t *testing.T) {
	t.Parallel()
	check := func(r release, names ...string) {
		for _, name := range append(names, r.workers...) {
			if out, stderr, code := harness.Command(t, "", "admin", "check", r.unpack(t, name)); code != 0 {
				t.Error(r.commit, name, out, stderr)
			}
		}
	}
	check(release15cc590, "dev", "stopped", "fork")
	check(release0d0e464, "dev", "stopped")
}

// Worker 3 has missed the last transfers, so a majority with it depends on the log and the WAL of one other worker.
func TestReleasedClusterWithALaggingWorker(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	release15cc590.useDirectories(c)
	c.StartWorker(1)
	c.StartWorker(2)
	c.StartGateway(0)
	c.AwaitGateway(0)
	useTablesOf15cc590(t, harness.Dial(t, c.Flight))
}

// Only a fork has an identity of format 3. This one is worker 1, recovered without the others.
func TestReleasedFork(t *testing.T) {
	t.Parallel()
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	c.SetWorkerFlag(0, "--data", release15cc590.unpack(t, "fork"))
	c.StartWorker(0)
	c.StartGateway(0)
	c.AwaitWorker(0)
	c.AwaitGateway(0)
	conn := harness.Dial(t, c.Flight)
	useTablesOf15cc590(t, conn)
	finalize(t, conn)
}

func TestReleasedBackupsOfFormat4(t *testing.T) {
	t.Parallel()
	release15cc590.checkBackups(t, useTablesOf15cc590)
}

// checkBackups verifies and restores the plain and the encrypted backup of a release.
func (r release) checkBackups(t *testing.T, useTables func(*testing.T, *client.Client)) {
	for name, flags := range map[string][]string{"backup": nil, "encrypted": {"--identity", r.unpack(t, "test-key")}} {
		server, folder := harness.StartDev(t, ":memory:"), r.unpack(t, name)
		mustRun(t, harness.Binary, append([]string{"backup", folder, "--verify"}, flags...)...)
		mustRun(t, harness.Binary, append([]string{"restore", folder, "--addr", server.Flight}, flags...)...)
		useTables(t, harness.Dial(t, server.Flight))
	}
}

// Each build recovers from a kill of the other one. The machine has not restarted in between, as it has for the fixtures.
func TestUpgradeAndWayBackAfterKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old := harness.BuildRelease(t, harness.LastRelease)
	for _, workers := range []int{1, harness.Workers} {
		t.Run(fmt.Sprint(workers), func(t *testing.T) {
			u := &rollingUpgrade{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, workers), 1)}
			u.restart(old)
			harness.AwaitNodes(t, u.client(), workers)
			runEach(t, u.client(), shortTables, 3)
			cents := 0
			payAndKill := func(next string) {
				for wallet := 1; wallet <= 6; wallet++ {
					pay(t, u.client(), wallet)
					cents += 5
				}
				for _, p := range append(u.Workers[:workers:workers], u.Gateways...) {
					p.Kill()
				}
				u.restart(next)
				harness.ExpectAnswer(t, u.client(), "SELECT sum(cents), (SELECT sum(cents) FROM payments) FROM wallets", fmt.Sprint(cents, ",", cents))
			}
			payAndKill(harness.Binary)
			payAndKill(old)
			payAndKill(harness.Binary)
			finalize(t, u.client())
			payAndKill(harness.Binary)
		})
	}
}
