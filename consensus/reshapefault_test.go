package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/scheduler"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/storage"
)

// reshapeRequest is the job that the child starts: the split of a table's only tablet, or the merge of two.
func reshapeRequest(t *catalog.Table, kind metastore.JobKind) metastore.ReshapeTablets {
	r := metastore.ReshapeTablets{RequestID: "reshape", Kind: kind, Tablets: metastore.TabletIDs(t.Tablets)}
	if kind == metastore.JobSplit {
		r.At = &catalog.Splitter{Columns: []int{1}, Buckets: 16, Bucket: 8}
	}
	return r
}

// reshapes makes a table, asks for a job on its tablets and inserts rows until
// the node dies.
func (w childWork) reshapes(ctx context.Context, n *Node) error {
	table := hashBuckets("t", 1)
	if w.Kind == metastore.JobMerge {
		table = metastoretest.HashTable("t", 1, 2)
	}
	reply, err := n.Meta().CreateTable(ctx, metastore.CreateTable{RequestID: "create", Table: table})
	if err != nil {
		return err
	}
	if err := n.Host().WaitTablets(ctx, reply.Table.ID); err != nil {
		return err
	}
	for key := int64(0); ctx.Err() == nil; key++ {
		if key == w.Keys {
			if _, err := n.Meta().ReshapeTablets(ctx, reshapeRequest(reply.Table, w.Kind)); err != nil {
				return err
			}
		}
		r, err := routed(ctx, n, reply.Table.ID, key, false)
		if err != nil || r.Outcome != storage.Committed {
			return fmt.Errorf("key %d: %v, %v, %w", key, r.Outcome, r.Err, err)
		}
		fmt.Println("ack", key)
	}
	return errNotReached
}

// reshapeSteps are the fault points of a split or merge, in order. The job can be aborted until it is published.
var reshapeSteps = []scheduler.FaultPoint{
	scheduler.FaultClaimed, scheduler.FaultOpened, scheduler.FaultBuilt, scheduler.FaultCaughtUp, scheduler.FaultSealed, scheduler.FaultComplete, scheduler.FaultPublished, scheduler.FaultEnded,
}

func undoable(p scheduler.FaultPoint) bool {
	return p != scheduler.FaultPublished && p != scheduler.FaultEnded
}

// TestNodeDiesReshaping kills a node at every step of a split and of a merge, while rows are written. After the
// restart, the job completes and every acknowledged row exists once. A job that was cancelled just before leaves
// nothing behind.
func TestNodeDiesReshaping(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	run := 0
	for _, kind := range []metastore.JobKind{metastore.JobSplit, metastore.JobMerge} {
		for _, point := range reshapeSteps {
			for _, cancel := range []bool{false, true} {
				if cancel && !undoable(point) {
					continue
				}
				run++
				if testtier.Reduced(t) && run%6 != 0 {
					continue
				}
				t.Run(fmt.Sprintf("%s %s, given up %t", kind, point, cancel), func(t *testing.T) {
					t.Parallel()
					singleNodeDies(t, kind, point, cancel)
				})
			}
		}
	}
}

func singleNodeDies(t *testing.T, kind metastore.JobKind, point scheduler.FaultPoint, cancel bool) {
	c := newCluster(t, 1, nil)
	w := childWork{
		Members: c.members, Node: 1, Dir: c.config(1).DataDir, Reshape: point, Cancel: cancel, Kind: kind, Keys: 100,
	}
	acked := w.dies(t)
	c.start(1)
	c.ready()
	state, tablets := metastore.JobDone, map[metastore.JobKind]int{metastore.JobSplit: 2, metastore.JobMerge: 1}[kind]
	if cancel {
		state, tablets = metastore.JobAborted, 3-tablets
	}
	job := c.jobEnds(1, state)
	n := c.nodes[1]
	table, _ := n.Meta().Local().Table(job.Table)
	c.eventually(n, func() bool {
		return !slices.ContainsFunc(table.Tablets, func(described catalog.Tablet) bool {
			tablet, ok := n.Host().Tablet(described.ID)
			return !ok || tablet.Seal().Sealed
		})
	}, "a tablet stays sealed")
	if len(table.Tablets) != tablets {
		t.Fatalf("there are %d tablets, not %d", len(table.Tablets), tablets)
	}
	next := acked[len(acked)-1] + 1
	got := c.contents(1, table.ID)
	if int64(len(got)) == next+1 {
		next++ // It committed, but was not acknowledged.
	}
	wantKeys(t, got, next)
	for _, key := range []int64{0, next - 1} { // a repeated write is answered as before
		if r, err := routed(consensustest.Context(t), n, table.ID, key, false); err != nil || r.Outcome != storage.Committed {
			t.Fatalf("key %d again: %v, %v, %v", key, r.Outcome, r.Err, err)
		}
	}
	if r, err := routed(consensustest.Context(t), n, table.ID, next, false); err != nil || r.Outcome != storage.Committed {
		t.Fatalf("a further key: %v, %v, %v", r.Outcome, r.Err, err)
	}
	wantKeys(t, c.contents(1, table.ID), next+1)
	c.nothingLeft(table)
}

// nothingLeft waits until every running node has the replicas of a table's tablets
// and no others.
func (c *testCluster) nothingLeft(table *catalog.Table) {
	c.t.Helper()
	for _, n := range c.nodes {
		c.eventually(n, func() bool {
			logs := n.Host().logs.tablets()
			for i := range table.Tablets {
				if _, ok := logs[table.Tablets[i].ID]; !ok {
					return false
				}
			}
			return len(logs) == len(table.Tablets)
		}, "of the tablets %v there are replicas %v", metastore.TabletIDs(table.Tablets), n.Host().logs.tablets())
	}
}

// A node dies at some step: either the driver of a split, or the node that leads both the meta group and the second
// source of a merge. The other nodes complete the job, and the node catches up after its restart.
func TestOthersEndAReshape(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, tc := range []struct {
		kind   metastore.JobKind
		driver bool // dies
		points []scheduler.FaultPoint
	}{
		{metastore.JobSplit, true, []scheduler.FaultPoint{scheduler.FaultClaimed, scheduler.FaultBuilt, scheduler.FaultCaughtUp, scheduler.FaultSealed, scheduler.FaultComplete, scheduler.FaultPublished}},
		{metastore.JobMerge, false, []scheduler.FaultPoint{scheduler.FaultClaimed, scheduler.FaultBuilt, scheduler.FaultSealed, scheduler.FaultComplete, scheduler.FaultPublished}},
	} {
		for _, point := range tc.points {
			t.Run(fmt.Sprintf("%s %s, the driver %t", tc.kind, point, tc.driver), func(t *testing.T) {
				t.Parallel()
				// On a busy machine, the leader may change before the fault point, so the test retries.
				for attempt := 1; ; attempt++ {
					err := othersEnd(t, tc.kind, point, tc.driver)
					if err == nil {
						return
					}
					if attempt == 4 || !errors.Is(err, errNotReached) {
						t.Fatal(err)
					}
					t.Log(err)
				}
			})
		}
	}
}

// othersEnd has node 1 die at a point of the job that it drives, or, if the driver
// is to live, while node 2 drives.
func othersEnd(t *testing.T, kind metastore.JobKind, point scheduler.FaultPoint, driver bool) error {
	var victim atomic.Pointer[os.Process]
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.reshape = func(p scheduler.FaultPoint) {
			if child := victim.Load(); child != nil && p == point && !driver {
				_ = child.Kill() // it may be dead already
			}
		}
	})
	c.start(1, 2, 3)
	c.ready()
	described := hashBuckets("t", 3)
	if kind == metastore.JobMerge {
		described = metastoretest.HashTable("t", 3, 2)
	}
	table := c.create(1, described)
	const keys = 50
	for key := range int64(keys) {
		if r, err := routed(consensustest.Context(t), c.nodes[1], table.ID, key, false); err != nil || r.Outcome != storage.Committed {
			t.Fatalf("key %d: %v, %v, %v", key, r.Outcome, r.Err, err)
		}
	}
	for i := range table.Tablets {
		c.agree(table.Tablets[i].ID)
	}
	c.stop(1)
	w := childWork{Members: c.members, Node: 1, Dir: c.config(1).DataDir}
	if driver {
		w.Reshape = point
	}
	child, wait := w.launch(t)
	victim.Store(child)
	died := make(chan error, 1)
	go func() {
		_, err := wait()
		died <- err
	}()
	n := c.nodes[2]
	for i := range table.Tablets { // the first one's leader drives
		leader := catalog.NodeID(1)
		if !driver && i == 0 {
			leader = 2
		}
		c.eventually(n, func() bool {
			return n.Host().TransferLeader(consensustest.Context(t), table.Tablets[i].ID, leader) == nil
		}, "node %d does not come to lead", leader)
	}
	if !driver {
		c.eventually(n, func() bool {
			return n.Host().raft.RequestLeaderTransfer(catalog.MetaGroupID, 1) == nil && n.Meta().sm.group().leaderReplica() == 1
		}, "node 1 does not come to lead the meta group")
	}
	reply, err := n.Meta().ReshapeTablets(consensustest.Context(t), reshapeRequest(table, kind))
	if err != nil {
		t.Fatal(err)
	}
	c.eventually(n, func() bool {
		job, _ := n.Meta().Local().Job(reply.Job.ID)
		return job.Phase == metastore.PhasePublished
	}, "nobody takes the job over")
	job := c.jobEnds(reply.Job.ID, metastore.JobDone)
	select {
	case err := <-died:
		if err != nil {
			return err
		}
	case <-time.After(time.Second): // Other nodes finished the job while it was alive.
		_ = child.Kill()
		<-died
		return fmt.Errorf("%w: node %d has ended the job in epoch %d", errNotReached, job.Owner, job.Epoch)
	}
	if driver && undoable(point) && (job.Owner == 1 || job.Epoch < 2) {
		t.Fatalf("the job is %+v", job)
	}
	c.start(1)
	c.ready()
	c.jobEnds(job.ID, metastore.JobDone)
	for id, n := range c.nodes {
		wantKeys(t, c.contents(id, table.ID), keys)
		table, _ = n.Meta().Local().Table(table.ID)
	}
	c.nothingLeft(table)
	return nil
}
