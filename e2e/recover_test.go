package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// tableReplicas has the replicas with the names of their tables.
const tableReplicas = "(SELECT table_name, node_id, r.row_count FROM skein.replicas r JOIN skein.tablets USING (tablet_id)) x"

// fileSums returns the checksums of all files below a directory.
func fileSums(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	sums := map[string][sha256.Size]byte{}
	harness.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		sums[path] = sha256.Sum256(data)
		return err
	}))
	return sums
}

// expectRecover runs skein admin recover, and checks its exit code and its output for patterns.
func expectRecover(t *testing.T, args []string, wantCode int, patterns ...string) string {
	t.Helper()
	out, stderr, code := harness.Command(t, "", append([]string{"admin", "recover"}, args...)...)
	for _, pattern := range patterns {
		if code != wantCode || !regexp.MustCompile(pattern).MatchString(out+stderr) {
			t.Fatalf("recover %v: want exit code %d and %q, got %d:\n%s%s", args, wantCode, pattern, code, out, stderr)
		}
	}
	return out
}

// TestRecoverFromLostMajority loses two of three workers. Its gateway runs throughout, and
// knows a table that the survivor has never heard of.
func TestRecoverFromLostMajority(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newGrownCluster(t)
	c.found(1, 2, 3)
	c.start(1, 2, 3)
	conn := c.gateway(2)
	harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE reachable AND state = 'active'", "3")
	harness.MustExec(t, conn, "CALL skein.set_setting('rebalance', 'false')")
	harness.MustExec(t, conn, "CREATE TABLE keyed (k BIGINT PRIMARY KEY, v TEXT UNIQUE) WITH (tablets = 2, replicas = 3)")
	harness.MustExec(t, conn, "CREATE TABLE keyless (n BIGINT) WITH (replicas = 3)")
	harness.MustExec(t, conn, "CREATE TABLE single (k BIGINT PRIMARY KEY) WITH (tablets = 3, replicas = 1)")
	harness.MustExec(t, conn, "INSERT INTO keyed SELECT i, 'v' || i FROM generate_series(1, 1000) AS g(i)")
	harness.MustExec(t, conn, "INSERT INTO keyless SELECT i FROM generate_series(1, 500) AS g(i)")
	harness.MustExec(t, conn, "INSERT INTO single SELECT i FROM generate_series(1, 300) AS g(i)")
	harness.MustExec(t, conn, "DELETE FROM keyed WHERE k > 900")
	harness.Until(t, conn, "SELECT table_name, sum(row_count) FROM "+tableReplicas+" WHERE node_id = 1 AND table_name <> 'single' GROUP BY 1 ORDER BY 1", "keyed,900", "keyless,500")
	harness.Until(t, conn, "SELECT sum(row_count) FROM "+tableReplicas+" WHERE table_name = 'single'", "300")
	kept, err := harness.Query(harness.Context(t), conn, "SELECT sum(row_count) FROM "+tableReplicas+" WHERE node_id = 1 AND table_name = 'single'")
	harness.NoError(t, err)

	recovery := []string{c.dirs[1], "--lost", "2,3"}
	expectRecover(t, recovery, harness.ExitInUse, "in use by another process")
	c.workers[1].Kill()
	harness.Until(t, conn, "SELECT count(*) FROM keyless", "500")
	harness.MustExec(t, conn, "INSERT INTO keyless VALUES (1000000)")
	harness.MustExec(t, conn, "CREATE TABLE forgotten (a BIGINT) WITH (replicas = 3)")
	before := fileSums(t, c.dirs[1])
	expectRecover(t, recovery, harness.ExitFailure, "node 2 may not be lost")
	c.workers[2].Kill()
	c.workers[3].Kill()

	expectRecover(t, []string{c.dirs[1], "--lost", "2", "--skip-probe"}, 0, "counts on node 3")
	expectRecover(t, []string{c.dirs[1], "--lost", "2,3,33", "--skip-probe"}, 0, "WARNING: no survivor has heard of node 33")
	recovery = append(recovery, "--skip-probe") // Another test may take their ports.
	t.Log(expectRecover(t, recovery, 0, `the meta group +1 of 3 +1 +\d+ +\d+ +\d+ `,
		`tablet \d+ of public.keyless +1 of 3 +1 +\d+ +\d+ +\d+ +20\d\d-\S+ +500 `,
		`without a surviving replica.*\n +tablet \d+ of public.single .*\n +tablet \d+ of public.single`,
		"Acknowledged writes", "Acknowledged definitions", "partly present.*public.keyless", "foreign keys.*Check public.keyed", "Nothing was changed"))
	if !maps.Equal(before, fileSums(t, c.dirs[1])) {
		t.Error("the plan has changed the directory")
	}
	recovery = append(recovery, "--confirm")
	expectRecover(t, recovery, harness.ExitFailure, "add --replace-lost-tablets")
	recovery = append(recovery, "--replace-lost-tablets")
	expectRecover(t, recovery, 0, "The recovery is complete")
	expectRecover(t, recovery, 0, "complete already")

	// The lost workers return first, and elect leaders among themselves.
	c.start(2, 3)
	harness.Until(t, c.gateway(3), "SELECT count(*) FROM keyless", "501")
	c.start(1)
	c.workers[2].AwaitRefusal("removed")
	c.workers[3].AwaitRefusal("removed")
	states := "SELECT node_id, state FROM skein.nodes ORDER BY node_id"
	harness.Until(t, conn, states, "1,active", "2,removed", "3,removed")
	c.start(2)
	c.workers[2].AwaitRefusal("a recovery has removed node 2")

	harness.ExpectAnswer(t, conn, "SELECT count(*), sum(k) FROM keyed WHERE v = 'v' || k", "900,405450")
	harness.ExpectAnswer(t, conn, "SELECT count(*), sum(n) FROM keyless", "500,125250")
	harness.ExpectAnswer(t, conn, "SELECT count(*) FROM single", kept[0])
	harness.Refused(t, conn, "SELECT * FROM forgotten", "42P01")
	harness.Refused(t, conn, "INSERT INTO keyed VALUES (5000, 'v1')", "23505")
	harness.MustExec(t, conn, "INSERT INTO keyed SELECT i, 'v' || i FROM generate_series(901, 1000) AS g(i)")
	harness.MustExec(t, conn, "INSERT INTO keyless VALUES (501)")
	harness.MustExec(t, conn, "INSERT INTO single SELECT i FROM generate_series(1, 300) AS g(i) ON CONFLICT DO NOTHING")
	harness.MustExec(t, conn, "ALTER TABLE keyless ADD COLUMN note TEXT DEFAULT 'none'")
	harness.MustExec(t, conn, "CREATE TABLE later AS SELECT k FROM keyed")
	harness.MustExec(t, conn, "CALL skein.remove_node(2)")
	harness.ExpectAnswer(t, conn, "SELECT state, note FROM skein.jobs WHERE kind = 'recovery'", "done,lost nodes [2 3]: 5 of 5 tablets recovered")

	for id := 4; id <= 5; id++ {
		c.place(id)
		c.admin(c.joining(id, c.token(1))...)
		c.start(id)
	}
	harness.Until(t, conn, states, "1,active", "2,removed", "3,removed", "4,active", "5,active")
	harness.Until(t, conn, "SELECT node_id, count(*) FROM "+tableReplicas+" WHERE table_name IN ('keyed', 'keyless') GROUP BY 1 ORDER BY 1", "1,3", "4,3", "5,3")
	harness.Until(t, conn, "SELECT count(*) FROM skein.jobs WHERE state = 'running'", "0")
	harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE meta_role IN ('leader', 'voter')", "3")
	harness.ExpectAnswer(t, conn, "SELECT (SELECT count(*) FROM single), count(*) FROM later", "300,1000")

	// The new workers carry the tables without the survivor.
	c.workers[1].Kill()
	harness.Eventually(t, "a write without the survivor", func(ctx context.Context) error {
		_, err := conn.Exec(ctx, "UPDATE keyed SET v = 'new' WHERE k = 1")
		return err
	})
	harness.ExpectAnswer(t, conn, "SELECT count(*), sum(k) FROM keyed WHERE v = 'v' || k", "999,500499")
	harness.ExpectAnswer(t, conn, "SELECT count(*), sum(n) FROM keyless WHERE note = 'none'", "501,125751")
}

// TestRecoverWithoutTheFounders loses three of five workers, among them all voters of the meta
// group. Some tablets keep their majority, with a replica on a lost worker.
func TestRecoverWithoutTheFounders(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newGrownCluster(t)
	c.node = func(int) []string { return []string{"--zone", "one"} } // for an even placement
	c.found(1, 2, 3)
	c.start(1, 2, 3)
	conn := c.gateway(1)
	active := "SELECT count(*) FROM skein.nodes WHERE reachable AND state = 'active'"
	join := func(id, through int) {
		c.place(id)
		c.admin(c.joining(id, c.token(through))...)
		c.start(id)
	}
	harness.Until(t, conn, active, "3")
	harness.MustExec(t, conn, "CALL skein.set_setting('rebalance', 'false')")
	join(4, 1)
	join(5, 1)
	harness.Until(t, conn, active, "5")
	harness.MustExec(t, conn, "CREATE TABLE t (k BIGINT PRIMARY KEY) WITH (tablets = 5, replicas = 3)")
	fill := "INSERT INTO t SELECT i FROM generate_series(1, 500) AS g(i) ON CONFLICT DO NOTHING"
	harness.MustExec(t, conn, fill)
	harness.Until(t, conn, "SELECT sum(row_count) FROM skein.replicas", "1500")
	kept, err := harness.Query(harness.Context(t), conn, "SELECT sum(n) FROM (SELECT max(row_count) AS n FROM skein.replicas WHERE node_id > 3 GROUP BY tablet_id) x")
	harness.NoError(t, err)
	for _, worker := range c.workers {
		worker.Kill()
	}

	settings := []string{"--lost", "1,2,3", "--skip-probe", "--replace-lost-tablets", "--confirm"}
	expectRecover(t, append(settings, c.dirs[4]), harness.ExitFailure, "directory not given", "has a replica on node 5")
	expectRecover(t, append(settings, c.dirs[4], c.dirs[5]), 0, "the meta group +0 of 3 +4", "the meta group +0 of 3 +5",
		"still have a majority: [1-4] of 5", "The recovery is complete")
	c.start(5, 4)
	harness.Until(t, conn, "SELECT node_id FROM skein.nodes WHERE state = 'active' ORDER BY 1", "4", "5")
	harness.ExpectAnswer(t, conn, "SELECT count(*) FROM t", kept[0])
	harness.MustExec(t, conn, fill)
	join(6, 4)
	harness.Until(t, conn, "SELECT node_id, count(*), sum(row_count) FROM skein.replicas GROUP BY 1 ORDER BY 1", "4,5,500", "5,5,500", "6,5,500")
	harness.Until(t, conn, "SELECT count(*) FROM skein.jobs WHERE state = 'running'", "0")
	harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE meta_role IN ('leader', 'voter')", "3")
}

// TestRecoverReleasedDirectory tries the refusals on directories of release 0.1, and then
// recovers one of them.
func TestRecoverReleasedDirectory(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	one, two := release5dc2c47.unpack(t, "worker1"), release5dc2c47.unpack(t, "worker2")
	foreign := newGrownCluster(t)
	foreign.found(3)
	for want, args := range map[string][]string{
		"with --lost":                            {one},
		"is empty":                               {t.TempDir(), "--lost", "2,3"},
		"both belong to node 1":                  {one, one, "--lost", "2,3"},
		"different clusters":                     {one, foreign.dirs[3], "--lost", "2"},
		"has a replica of the meta group":        {foreign.dirs[3], "--lost", "2"},
		"belongs to node 2, which is lost":       {one, two, "--lost", "2,3"},
		"the cluster has no node 33":             {one, "--lost", "2,33"},
		"no table has tablet 7":                  {one, "--lost", "2,3", "--tablet", "7"},
		"the meta group still has a majority: 2": {one, "--lost", "3", "--meta"},
	} {
		expectRecover(t, append(args, "--confirm", "--skip-probe"), harness.ExitFailure, want)
	}
	before := fileSums(t, one)
	expectRecover(t, []string{one, "--lost", "2,3", "--skip-probe"}, 0, "--confirm")
	if !maps.Equal(before, fileSums(t, one)) {
		t.Error("the dry run has converted the directory")
	}
	expectRecover(t, []string{one, "--lost", "2,3", "--skip-probe", "--confirm"}, 0, "The recovery is complete")
	c := newGrownCluster(t)
	c.dirs[1] = one
	c.place(1)
	c.node = func(int) []string { return []string{"--raft", c.raft[1], "--flight", c.flight[1]} }
	c.start(1)
	harness.Eventually(t, "the worker is at its new address", func(context.Context) error {
		if _, stderr, code := harness.Command(t, "", "admin", "cluster", "token", "--worker", c.flight[1]); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, stderr)
		}
		return nil
	})
	release5dc2c47.use(t, c.gateway(1))
}

func TestRecoveryMarksDroppedTables(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newGrownCluster(t)
	c.found(1, 2, 3)
	c.start(1, 2, 3)
	conn := c.gateway(1)
	harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE reachable AND state = 'active'", "3")
	harness.MustExec(t, conn, "CREATE TABLE live (n int) WITH (replicas = 3); CREATE SCHEMA s; CREATE TABLE s.gone (n int) WITH (replicas = 3)")
	harness.MustExec(t, conn, "DROP SCHEMA s CASCADE")
	harness.MustExec(t, conn, "INSERT INTO live VALUES (1)")
	harness.Until(t, conn, "SELECT sum(row_count) FROM "+tableReplicas+" WHERE node_id = 1 AND table_name = 'live'", "1")
	for id := 1; id <= 3; id++ {
		c.workers[id].Kill()
	}
	expectRecover(t, []string{c.dirs[1], "--lost", "2,3", "--skip-probe"}, 0,
		`tablet \d+ of public.live +1 of 3`, `tablet \d+ of s.gone \(dropped\) +1 of 3`, `This concerns public.live, s.gone \(dropped\)\.`)
}
