package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/certfiles"
	"skein/internal/base/certfiles/certtest"
	"skein/internal/testing/testtier"
)

// loseWAL kills a node, and removes its shared WAL.
func loseWAL(t *testing.T, node *harness.Process, dir string) {
	t.Helper()
	node.Kill()
	harness.NoError(t, os.Remove(filepath.Join(dir, "raft", "skein-shared.wal")))
}

// expectAdmin runs skein admin, and checks its exit code and its output.
func expectAdmin(t *testing.T, args []string, code int, texts ...string) {
	t.Helper()
	out, errs, got := harness.Command(t, "", append([]string{"admin"}, args...)...)
	if err := harness.ContainsAll(out+errs, texts...); got != code || err != nil {
		t.Fatalf("skein admin %q exits with %d: %s%s", args, got, out, errs)
	}
}

func awaitDamagedFilesDeleted(t *testing.T, dir string) {
	t.Helper()
	harness.Eventually(t, "the end of the rebuild", func(context.Context) error {
		if kept, err := filepath.Glob(dir + "/damaged-*"); err != nil || len(kept) > 0 {
			return fmt.Errorf("%q is kept: %v", kept, err)
		}
		return nil
	})
}

const activeNodeIDs = "SELECT node_id FROM skein.nodes WHERE state = 'active' ORDER BY 1"

// The first worker has founded the cluster alone, so only the spare copy names its peers.
func TestDamagedWorkersKeepTheirSettingsAndCertificates(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	ca, err := certtest.NewCA(t.TempDir())
	harness.NoError(t, err)
	var settings [4][]string
	for id := range settings {
		f, err := ca.Make(fmt.Sprint("node-", id), certfiles.Owner{Cluster: "grown", Node: uint64(id)}.URI())
		harness.NoError(t, err)
		settings[id] = []string{"--node-tls-ca", f.CA, "--node-tls-cert", f.Cert, "--node-tls-key", f.Key}
	}
	c := newGrownCluster(t)
	c.tools, c.node = settings[0], func(id int) []string { return append(settings[id], "--node-id", fmt.Sprint(id)) }
	c.found(1)
	c.start(1)
	conn := c.gateway(1)
	harness.Until(t, conn, activeNodeIDs, "1")
	for _, id := range []int{2, 3} {
		c.place(id)
		c.admin(c.joining(id, c.token(1))...)
		c.start(id)
	}
	harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE meta_role IN ('leader', 'voter')", "3")
	fillSet(t, conn)
	for _, round := range []struct {
		worker int
		nodes  string
	}{{1, "2 3 4"}, {2, "3 4 5"}, {1, "3 5 6"}} {
		loseWAL(t, c.workers[round.worker], c.dirs[round.worker])
		c.start(round.worker)
		c.workers[round.worker].AwaitLog("skein-shared.wal is damaged", "the damaged files are kept")
		awaitDamagedFilesDeleted(t, c.dirs[round.worker])
		harness.Until(t, conn, activeNodeIDs, strings.Fields(round.nodes)...)
	}
	for _, worker := range c.workers {
		worker.Kill()
	}
	c.start(1, 2)
	harness.AwaitAnswer(t, conn, setRows, "1000")
	harness.Until(t, conn, "SELECT zone FROM skein.nodes WHERE node_id = 5", "zone-2")
}

func TestADamagedWorkerKeepsTheOnlyReplicaOfATable(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.StartCluster(t)
	c.AwaitAll()
	conn := harness.Dial(t, c.Flight)
	harness.AwaitNodes(t, conn, 3)
	fillSet(t, conn)
	harness.MustExec(t, conn, "CALL skein.set_setting('rebalance', 'false')")
	harness.MustCreate(t, conn, "CREATE TABLE single (id int) WITH (tablets = 1, replicas = 1)")
	harness.MustExec(t, conn, "INSERT INTO single VALUES (7)")
	const holder = "SELECT node_id FROM skein.replicas r JOIN skein.ranges g USING (tablet_id) WHERE g.table_name = 'single'"
	nodes, err := harness.Query(harness.Context(t), conn, holder)
	harness.NoError(t, err)
	i := int(nodes[0][0] - '1')
	loseWAL(t, c.Workers[i], c.Data[i])
	export := t.TempDir()
	harness.NoError(t, os.CopyFS(export, os.DirFS(c.Data[i])))
	c.StartWorker(i)
	harness.AwaitUnready(t, c.Healths[i], "skein-shared.wal", "public.single")
	harness.AwaitAnswer(t, conn, setRows, "1000")

	first, second := (i+1)%3+1, (i+2)%3+1
	recovering := []string{"recover", export, "--skip-probe", "--replace-lost-tablets", "--confirm", "--lost"}
	expectAdmin(t, append(recovering, fmt.Sprint(first, ",", second)), 1, "skein-shared.wal", "skein admin salvage")
	expectAdmin(t, []string{"salvage", export, "--confirm"}, 0, "cannot rejoin")
	fork := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1)
	fork.SetWorkerFlag(i, "--data", export)
	fork.WorkerArgs[i] = append(fork.WorkerArgs[i], "--fork", "export")
	fork.StartWorker(i)
	fork.Workers[i].AwaitRefusal("it was salvaged")
	expectAdmin(t, append(recovering, fmt.Sprint(first)), 1, "can only be recovered alone")
	expectAdmin(t, append(recovering, fmt.Sprint(first, ",", second)), 0, "The recovery is complete")
	fork.StartWorker(i)
	fork.StartGateway(0)
	harness.AwaitAnswer(t, harness.Dial(t, fork.Flight), "SELECT id FROM single", "7")

	harness.MustExec(t, conn, "DROP TABLE single")
	c.AwaitWorker(i)
	awaitDamagedFilesDeleted(t, c.Data[i])
}

func TestASalvagedWorkerGrowsIntoACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newGrownCluster(t)
	c.found(1)
	c.start(1)
	conn := c.gateway(1)
	fillSet(t, conn)
	harness.MustExec(t, conn, "CREATE TABLE never_written (id serial)")
	expectAdmin(t, []string{"salvage", c.dirs[1]}, 4, "Stop the node")
	loseWAL(t, c.workers[1], c.dirs[1])
	expectAdmin(t, []string{"salvage", c.dirs[1]}, 0, "lost: any write that was acknowledged after", "Nothing was changed")
	c.start(1)
	c.workers[1].AwaitRefusal("XX001", "skein-shared.wal", "skein admin salvage "+c.dirs[1])
	expectAdmin(t, []string{"salvage", c.dirs[1], "--confirm"}, 0, "The salvage is complete")
	expectAdmin(t, []string{"salvage", c.dirs[1], "--confirm"}, 0, "Nothing is damaged")
	c.start(1)
	conn = c.gateway(1)
	harness.AwaitAnswer(t, conn, setRows, "1000")
	harness.MustExec(t, conn, "INSERT INTO never_written DEFAULT VALUES")
	for _, id := range []int{2, 3} {
		c.place(id)
		c.admin(c.joining(id, c.token(1))...)
		c.start(id)
	}
	harness.Until(t, conn, activeNodeIDs, "1", "2", "3")
	harness.MustExec(t, conn, "ALTER TABLE t SET (replicas = 3)")
	harness.Until(t, conn, "SELECT count(*) FROM skein.nodes WHERE meta_role IN ('leader', 'voter')", "3")
	harness.AwaitAnswer(t, conn, setReplicas, "9")

	// The salvaged logs begin with a snapshot, so the new workers have received one. dragonboat reads its file at each start.
	c.workers[2].Stop()
	expectAdmin(t, []string{"check", c.dirs[2]}, 0)
	snapshots, err := filepath.Glob(c.dirs[2] + "/raft/*/*/snapshot-part-*/*/*/*.gbsnap")
	harness.NoError(t, err)
	for _, path := range snapshots {
		harness.NoError(t, os.Truncate(path, 1030))
	}
	expectAdmin(t, []string{"check", c.dirs[2]}, 3, ".gbsnap is damaged")
}

// Both releases keep the sync record, also after a kill of the other one.
func TestTheLastReleaseLeavesNoFalseDamage(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old := harness.BuildRelease(t, harness.LastRelease)
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 1)
	for i, run := range []struct {
		program string
		killed  bool
	}{{old, true}, {harness.Binary, true}, {old, false}, {harness.Binary, true}, {old, true}, {harness.Binary, true}} {
		c.Program = run.program
		c.StartAll()
		c.AwaitAll()
		conn := harness.Dial(t, c.Flight)
		harness.MustCreate(t, conn, "CREATE TABLE IF NOT EXISTS t (id int)")
		harness.MustExec(t, conn, "INSERT INTO t VALUES (1)")
		harness.ExpectAnswer(t, conn, "SELECT count(*) FROM t", fmt.Sprint(i+1))
		if c.Gateways[0].Stop(); run.killed {
			c.Workers[0].Kill()
		} else {
			c.Workers[0].Stop()
		}
		expectAdmin(t, []string{"check", c.Data[0]}, 0)
	}
	// The protection needs no finalization.
	harness.NoError(t, os.Remove(c.Data[0]+"/raft/skein-shared.wal"))
	c.StartWorker(0)
	c.Workers[0].AwaitRefusal("skein-shared.wal is damaged")
}
