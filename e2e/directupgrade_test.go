package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/internal/testing/testtier"
)

// The tests of this file open the data of releases 0.3 to 0.5, whose active versions are more than one behind this build.
const (
	versionOf512b66b = 3
	versionOf25cb0e2 = 4
	versionOf15cc590 = 5
)

// Most features of version 4 work before the finalization. Those that still have a gate begin with it.
func TestGatesOfASkippedRelease(t *testing.T) {
	t.Parallel()
	const zeroKey = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
	root, postgres := t.TempDir(), harness.FreePorts(t, 1)[0]
	putIn(t, root)("sent.zip", []byte(zipText(t, "a.csv", "id\n1\n")))
	c := harness.Dial(t, harness.StartDev(t, release512b66b.unpack(t, "dev"), "--file-roots", root, "--postgres", postgres).Flight)
	files := fileQueries{t, c}
	harness.ExpectAnswer(t, c, "SELECT version, active_version, state FROM skein.versions", fmt.Sprintf("%d,%d,upgraded", compat.Version, versionOf512b66b))
	harness.NoError(t, execPostgres(t, postgres, "CREATE TABLE early (id serial); INSERT INTO early DEFAULT VALUES"))
	harness.MustExec(t, c, "CREATE USER ann SUPERUSER PASSWORD 'early'; ALTER ROLE analyst NOBYPASSRLS")
	harness.MustExec(t, c, "COPY (SELECT 1 AS n) TO 'lake' (FORMAT iceberg); CREATE VIEW lake AS SELECT * FROM read_iceberg('lake')")
	files.expect("SELECT n FROM lake AS OF SYSTEM TIME now(), iceberg_snapshots('lake')", "1")
	files.expect("SELECT sum(n // 2 == 3) FROM VALUES (7) v(n)", "1")
	files.expect("SELECT id FROM read_csv('sent.zip')", "1")
	for _, statement := range []string{
		"CREATE VIEW lake_then AS FROM read_iceberg('lake') AS OF SYSTEM TIME now()", "CREATE VIEW lake_refs AS FROM iceberg_refs('lake')",
		"CREATE VIEW lake_main AS FROM read_iceberg('lake', snapshot => 'main')",
		"CREATE VIEW halves AS SELECT 7 // 2 AS n", "CREATE FUNCTION trues() RETURNS bigint RETURN (SELECT sum(true))", "CREATE TABLE odd (n int CHECK (n ** 2 > 0))",
		"CREATE TABLE products AS SELECT product(2) AS n", "CREATE TABLE pivoted AS PIVOT (SELECT 'a' AS k) ON k",
		"CREATE VIEW members AS SELECT * FROM JSON_TABLE('{}', '$' COLUMNS (a int))",
		"CREATE INDEX ON wide (doubled(id))", "ALTER FUNCTION doubled SET search_path = ''",
		"ALTER ROLE analyst SET skein.division_notice = off", "ALTER ROLE analyst SET default_transaction_read_only = on",
		"ALTER USER ann PASSWORD 'SCRAM-SHA-256$4096:c2FsdHNhbHQ=$" + zeroKey + ":" + zeroKey + "'",
		"SELECT count(DISTINCT CASE WHEN id > 0 THEN timestamp 'infinity' END - timestamp '2024-01-01') FROM people",
	} {
		harness.MustExec(t, c, statement)
	}

	const gatedBlock = "CREATE SCHEMA block; CREATE TABLE block.t (id serial); INSERT INTO block.t DEFAULT VALUES"
	gated := []string{
		`SECURITY LABEL FOR oidc ON ROLE analyst IS '{"issuer": "https://id.example", "subject": "1"}'`,
		"SET skein.mirror = 'm'; CREATE TABLE mirrored (id int) WITH (mirror = 'm'); RESET skein.mirror",
		"GRANT SELECT (name) ON people TO PUBLIC",
		"ALTER TABLE wide ENABLE ROW LEVEL SECURITY", "CREATE POLICY few ON wide USING (id < 3)",
		"CREATE VIEW guarded WITH (security_barrier) AS SELECT 1 AS n", "CREATE ROLE auditor BYPASSRLS", "ALTER ROLE analyst BYPASSRLS",
		"CREATE DOMAIN vintage AS int", // of version 5
	}
	for _, statement := range gated {
		harness.Refused(t, c, statement, "55000")
	}
	if err := execPostgres(t, postgres, gatedBlock); !strings.Contains(fmt.Sprint(err), "55000") {
		t.Errorf("%s: %v, want 55000", gatedBlock, err)
	}

	finalize(t, c)
	for _, statement := range gated {
		harness.MustExec(t, c, statement)
	}
	harness.NoError(t, execPostgres(t, postgres, gatedBlock))
}

// startCluster starts a build with two gateways on the workers' directories of the release.
func (r release) startCluster(t *testing.T, program string) *rollingUpgrade {
	u := &rollingUpgrade{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2)}
	r.useDirectories(u.Cluster)
	u.restart(program)
	return u
}

// restart starts all nodes of a stopped cluster with a build.
func (u *rollingUpgrade) restart(program string) {
	u.Program = program
	u.StartAll()
	u.AwaitAll()
}

// The last release has run on the data, and its upgrade was not finalized.
func TestUpgradePastAnUnfinalizedRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("0.3", func(t *testing.T) { upgradePastLastRelease(t, release512b66b, versionOf512b66b) })
	t.Run("0.4", func(t *testing.T) { upgradePastLastRelease(t, release25cb0e2, versionOf25cb0e2) })
	t.Run("0.5", func(t *testing.T) { upgradePastLastRelease(t, release15cc590, versionOf15cc590) })
}

func upgradePastLastRelease(t *testing.T, r release, active int) {
	old := harness.BuildRelease(t, harness.LastRelease)
	u := r.startCluster(t, old)
	u.upload("by_release")

	t.Log("this build is refused beside the release, which goes on")
	u.Workers[0].Stop()
	harness.Start(t, u.WorkerArgs[0]...).AwaitRefusal(tooNew)
	spare := []string{"gateway", "--workers", strings.Join(u.WorkerFlights, ","), "--flight", "127.0.0.1:0", "--http", ""}
	harness.Start(t, spare...).AwaitRefusal(tooNew)
	u.StartWorker(0)
	u.AwaitWorker(0)
	u.StopAll()

	t.Log("the release is refused beside this build")
	u.restart(harness.Binary)
	u.Workers[0].Stop()
	harness.StartProgram(t, old, u.WorkerArgs[0]...).AwaitRefusal("(release 0.6), whose upgrade is not finalized", tooNew)
	u.StartWorker(0)
	u.AwaitWorker(0)
	u.expectVersions(active, "upgraded,5")
	harness.ExpectAnswer(t, u.client(), "SELECT DISTINCT version FROM skein.versions", fmt.Sprint(compat.Version))
	u.upload("by_build")
	harness.MustExec(t, u.client(), "DELETE FROM by_build0 WHERE id > 1000")
	if active < int(compat.ManagedWorkers) {
		failsWith(t, "upgrade finalize", "admin", "cluster", "scale", "--workers", "3", "--worker", u.WorkerFlights[0])
	}
	u.StopAll()

	t.Log("the release reads what this build has written")
	u.restart(old)
	wantSeries(t, u.client(), "by_build0", 1, 1000)
	wantSeries(t, u.client(), "by_build1", 1, 40_000)
	u.StopAll()

	t.Log("a worker joins, and the upgrade is finalized")
	u.restart(harness.Binary)
	ports, joined := harness.FreePorts(t, 3), filepath.Join(t.TempDir(), "data")
	token, _, _ := harness.Command(t, "", "admin", "cluster", "token", "--worker", u.WorkerFlights[0])
	mustRun(t, harness.Binary, "admin", "cluster", "join", "--token", strings.TrimSpace(token), "--data", joined, "--raft", ports[0], "--flight", ports[1])
	harness.Start(t, "worker", "--data", joined, "--http", ports[2], "--log-level", "warn")
	harness.AwaitReady(t, ports[2])
	harness.AwaitNodes(t, u.client(), 4)
	finalize(t, u.client())
	wantSeries(t, u.client(), "by_release1", 1, 40_000)
	r.use(t, u.client())
	u.StopAll()
	refusesDirectory(t, old, u.Data[0], "was finalized", u.WorkerArgs[0]...)
}

// The cluster has stopped while the finalization of version 4 waited for a worker. This build leaves the same
// state there as release 0.4, whose workers would refuse the test's own call.
func TestUpgradeInTheMiddleOfAFinalization(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	u := release512b66b.startCluster(t, harness.Binary)
	workers := harness.Watch(t, u.Cluster)
	u.Workers[2].Stop()
	request, err := json.Marshal(metastore.FinalizeUpgrade{RequestID: "finalize"})
	harness.NoError(t, err)
	harness.Eventually(t, "beginning the finalization", func(ctx context.Context) error {
		envelope, err := workers.Authority.SignMeta("")
		if err == nil { // A gateway would not send this while a worker is down.
			_, err = workers.Conns[0].Meta(ctx, membership.CmdFinalizeUpgrade, request, envelope)
		}
		return err
	})
	u.expectVersions(versionOf512b66b, "awaited,1 finalizing,4")
	for _, p := range append(u.Gateways[:2:2], u.Workers[:2]...) {
		p.Stop()
	}

	u.restart(harness.Binary)
	u.expectVersions(versionOf512b66b+1, "upgraded,5")
	release512b66b.use(t, u.client())
	finalize(t, u.client())
}
