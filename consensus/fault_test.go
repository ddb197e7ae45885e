package consensus

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/scheduler"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
	"skein/storage"
)

// childEnv has the test binary run a node that is to die.
const childEnv = "SKEIN_CONSENSUS_CHILD"

// errNotReached says that a child finished its work without reaching the fault point.
var errNotReached = errors.New("the point is not reached")

// childWork is what the child's node does.
type childWork struct {
	Members map[catalog.NodeID]Peer
	Node    catalog.NodeID
	Dir     string
	Point   storage.FaultPoint
	Hit     int64 // the child dies when it reaches the point for this time
	Repair  faultPoint
	Drain   time.Duration
	// Election is the timeout, 0 for a short one.
	Election time.Duration
	Reshape  scheduler.FaultPoint
	Cancel   bool              // cancels the running job at the point
	Kind     metastore.JobKind // of the job that a single node runs after its inserts
	// First is the first key that a single node inserts. If it is 1, the node creates the table first. If it is 0, the
	// node inserts nothing and waits to die.
	First, Keys int64

	node *atomic.Pointer[Node] // once it is started
}

func (w childWork) config() NodeConfig {
	var hits atomic.Int64
	cfg := NodeConfig{
		Cluster: "test", NodeID: w.Node, Members: w.Members, DataDir: w.Dir, InitIfEmpty: true, Standalone: len(w.Members) == 1, LocalGateways: true, Logger: consensustest.Logger(),
		Host: testTimeouts(),
	}
	cfg.Host.Election, cfg.Host.Drain = cmp.Or(w.Election, cfg.Host.Election), w.Drain
	cfg.Host.LogBytes, cfg.Host.LogEntries = 1<<20, 20
	cfg.Store.CompactAfter = 2
	cfg.Store.Fault = func(p storage.FaultPoint) {
		if p == w.Point && hits.Add(1) == w.Hit {
			die()
		}
	}
	cfg.Host.repair = func(p faultPoint) {
		if p == w.Repair {
			die()
		}
	}
	cfg.Host.reshape = func(p scheduler.FaultPoint) {
		if p == w.Reshape && (!w.Cancel || cancelJobs(w.node.Load()) == nil) {
			die()
		}
	}
	return cfg
}

// cancelJobs cancels all running jobs.
func cancelJobs(n *Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var errs []error
	for _, job := range n.Meta().Local().Jobs {
		if job.State == metastore.JobRunning {
			_, err := n.Meta().CancelJob(ctx, metastore.CancelJob{RequestID: fmt.Sprint("cancel-", job.ID), ID: job.ID, Cause: "not wanted"})
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func die() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {} // until the signal arrives
}

func runChild(text string) int {
	w := childWork{node: &atomic.Pointer[Node]{}}
	err := json.Unmarshal([]byte(text), &w)
	if err == nil {
		err = w.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func (w childWork) run() error {
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Second)
	defer cancel()
	n, err := StartNode(ctx, w.config())
	if err != nil {
		return err
	}
	w.node.Store(n)
	if err := n.WaitReady(ctx); err != nil {
		return err
	}
	if w.Kind != "" {
		return w.reshapes(ctx, n)
	}
	if w.First == 0 {
		<-ctx.Done()
		return errNotReached
	}
	table := metastoretest.PlainTable("t", 1)
	if w.First == 1 {
		reply, err := n.Meta().CreateTable(ctx, metastore.CreateTable{RequestID: "create", Table: table})
		if err != nil {
			return err
		}
		table = reply.Table
	} else {
		metastore.EachTable(n.Meta().Local(), func(t *catalog.Table) { table = t })
	}
	if err := n.Host().WaitTablets(ctx, table.ID); err != nil {
		return err
	}
	for key := w.First; key < w.First+w.Keys; key++ {
		command, err := insertOf(n, table, key)
		if err != nil {
			return err
		}
		r, err := n.Host().Propose(ctx, table.Tablets[0].ID, command)
		if err != nil || r.Outcome != storage.Committed {
			return fmt.Errorf("key %d: %v, %v, %w", key, r.Outcome, r.Err, err)
		}
		fmt.Println("ack", key)
	}
	return n.Close(ctx)
}

// dies runs work in a process of its own, which must die by itself, and returns
// the keys that it acknowledged.
func (w childWork) dies(t *testing.T) (acked []int64) {
	t.Helper()
	acked, err := w.start(t)()
	if err != nil {
		t.Fatal(err)
	}
	return acked
}

// start runs work in a process of its own. Its result waits for the process,
// which must die by itself, and returns the keys that it acknowledged.
func (w childWork) start(t *testing.T) (wait func() ([]int64, error)) {
	t.Helper()
	_, wait = w.launch(t)
	return wait
}

// launch is start for a process that the test may kill.
func (w childWork) launch(t *testing.T) (child *os.Process, wait func() ([]int64, error)) {
	t.Helper()
	text, err := json.Marshal(w)
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, self)
	cmd.Env = append(os.Environ(), childEnv+"="+string(text))
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	wait = sync.OnceValues(func() ([]int64, error) {
		err := cmd.Wait()
		status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus)
		if ctx.Err() != nil || !ok || !status.Signaled() || status.Signal() != syscall.SIGKILL {
			if strings.Contains(errs.String(), errNotReached.Error()) {
				err = errNotReached
			}
			return nil, fmt.Errorf("%s%s, hit %d: the process ended with %w:\n%s", w.Point, w.Repair, w.Hit, err, errs.String())
		}
		return ackedKeys(&out)
	})
	t.Cleanup(func() {
		cancel()
		_, _ = wait() // a process that the test has not waited for failed it already
	})
	return cmd.Process, wait
}

func ackedKeys(out io.Reader) (acked []int64, err error) {
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if number, ok := strings.CutPrefix(lines.Text(), "ack "); ok {
			var key int64
			if _, err := fmt.Sscan(number, &key); err != nil {
				return nil, err
			}
			acked = append(acked, key)
		}
	}
	return acked, lines.Err()
}

// TestNodeDiesAtFaultPoints kills a node while it applies entries, merges segments and syncs, and restarts it. The Raft
// log must restore what the store lost.
func TestNodeDiesAtFaultPoints(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newCluster(t, 1, nil)
	w := childWork{Members: c.members, Node: 1, Dir: c.config(1).DataDir, First: 1, Keys: 200}
	var acked []int64
	deaths := 0
	for _, point := range []storage.FaultPoint{
		storage.FaultApplied, storage.FaultApplyCommit, storage.FaultSynced, storage.FaultSyncMark, storage.FaultSyncFiles,
		storage.FaultManifestSwitch, storage.FaultSwitched, storage.FaultCollected, storage.FaultOpenMark,
	} {
		w.Point, w.Hit = point, 2
		switch point {
		case storage.FaultApplied, storage.FaultApplyCommit:
			w.Hit = 30
		case storage.FaultOpenMark:
			w.Hit = 1
		}
		acked = append(acked, w.dies(t)...)
		deaths++
		w.First = acked[len(acked)-1] + 2 // The key in between may have committed.
	}
	c.start(1)
	c.ready()
	var table *catalog.Table
	metastore.EachTable(c.nodes[1].Meta().Local(), func(t *catalog.Table) { table = t })
	tablet := table.Tablets[0].ID
	if rows := c.rows(1, tablet); rows < len(acked) || rows > len(acked)+deaths {
		t.Errorf("%d rows, %d were acknowledged and %d perhaps not", rows, len(acked), deaths)
	}
	for _, key := range acked {
		again := insert(t, c.nodes[1], table, key)
		again.Txn = fmt.Sprint("again ", key)
		if r := c.propose(1, tablet, again); sqlstate.CodeOf(r.Err) != sqlstate.UniqueViolation {
			t.Fatalf("key %d is not there: %v, %v", key, r.Outcome, r.Err)
		}
	}
}

// TestNodeDiesInstallingASnapshot kills a follower at every step of installing a snapshot. It must still catch up.
func TestNodeDiesInstallingASnapshot(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.LogBytes = 1 << 20
	})
	c.start(1, 2, 3)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	c.commit(1, table, tablet, 1)
	c.agree(tablet)
	c.stop(3)
	c.commit(1, table, tablet, 2)
	c.truncateLogs(tablet)
	w := childWork{Members: c.members, Node: 3, Dir: c.config(3).DataDir, Hit: 1}
	for _, w.Point = range []storage.FaultPoint{
		storage.FaultInstallFrame, storage.FaultInstallStaged, storage.FaultInstallHead, storage.FaultInstalled,
	} {
		w.dies(t)
	}
	c.start(3)
	c.ready()
	c.expectRows(tablet, 2)
	c.commit(3, table, tablet, 3)
	c.expectRows(tablet, 3)
	c.agree(tablet)
}

// TestNodeDiesDuringRepair kills the damaged replica's node, the leader's and a third one at every step of a repair.
// After the restart, the replica is rebuilt with all acknowledged writes. The tablet accepts writes while a majority is
// healthy.
func TestNodeDiesDuringRepair(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, tc := range []repairDeath{
		{node: repairVictim, repair: repairRequested},
		{node: repairLeader, repair: repairAsked},
		{node: repairLeader, repair: repairVouched},
		{node: repairFollower, repair: repairVouched},
		{node: repairLeader, repair: repairRemoved},
		{node: repairLeader, repair: repairAdded},
		{node: repairLeader, repair: repairFinished},
		{node: repairVictim, repair: repairDropped},
		{node: repairVictim, repair: repairDurable},
		{node: repairVictim, repair: repairUnlogged},
		{node: repairVictim, point: storage.FaultInstallFrame},
		{node: repairVictim, point: storage.FaultInstallStaged},
		{node: repairVictim, point: storage.FaultInstallHead},
		{node: repairVictim, point: storage.FaultInstalled},
	} {
		t.Run(fmt.Sprintf("node %d %s%s", tc.node, tc.repair, tc.point), func(t *testing.T) {
			t.Parallel()
			// The leader takes the steps. On a busy machine, the leader may change before the fault point, so the test
			// retries.
			for attempt := 1; ; attempt++ {
				err := tc.run(t)
				if err == nil {
					return
				}
				if tc.node == repairVictim || attempt == 4 || !errors.Is(err, errNotReached) {
					t.Fatal(err)
				}
				t.Log(err)
			}
		})
	}
}

// The nodes of a repairDeath, by their role in the damaged tablet.
const (
	repairLeader   catalog.NodeID = 1
	repairFollower catalog.NodeID = 2
	repairVictim   catalog.NodeID = 3
)

// repairDeath is the death of a node at a step of a repair.
type repairDeath struct {
	node   catalog.NodeID // that dies
	repair faultPoint
	point  storage.FaultPoint
}

// run kills the node in a new cluster, restarts it, and waits for the repair. It returns
// errNotReached if the node did not die.
func (tc repairDeath) run(t *testing.T) error {
	c, table, sum := repairCase(t, func(cfg *NodeConfig) {
		cfg.Host.LogBytes = 1 << 20
	})
	tablet := table.Tablets[0].ID
	old := c.replicaID(repairVictim, tablet)
	if tc.point != "" {
		c.truncateLogs(tablet)
	}
	c.stop(repairVictim)
	c.damageRecords(repairVictim, tablet, 'm', func(value []byte) { value[9] ^= 4 })
	other := repairLeader
	if tc.node == repairLeader {
		other = repairFollower
	}
	c.stop(tc.node)
	w := childWork{
		Members: c.members, Node: tc.node, Dir: c.config(tc.node).DataDir,
		Point: tc.point, Hit: 1, Repair: tc.repair,
	}
	child := w.start(t)
	if tc.node != repairVictim {
		c.eventually(c.nodes[other], func() bool {
			return c.nodes[other].Host().TransferLeader(consensustest.Context(t), tablet, repairLeader) == nil
		}, "node %d does not come to lead", repairLeader)
		c.start(repairVictim)
	}
	if _, err := child(); err != nil {
		return err
	}
	if tc.node == repairVictim {
		c.commit(other, table, tablet, 5000)
		sum += 5000
	}
	c.start(tc.node)
	c.rebuilt(repairVictim, tablet, old, sum)
	c.commit(repairVictim, table, tablet, 6000)
	sum += 6000
	for id := range c.nodes {
		c.rebuilt(id, tablet, 0, sum)
	}
	if members := c.raftMembers(other, tablet); len(members.Nodes) != 3 || members.Nodes[old] != "" {
		t.Fatalf("the group's members are %+v", members)
	}
	return nil
}
