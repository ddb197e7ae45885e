package consensus

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
	"skein/consensus/internal/scheduler"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

func TestCongestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		metadata := &metastore.MetaSnapshot{}
		c := &congestion{metadata: func() *metastore.MetaSnapshot { return metadata }}
		c.withdrawn = func(node catalog.NodeID) bool { return node == 3 }
		// expect sends a snapshot of one second.
		expect := func(after string, want time.Duration) {
			began, w := time.Now(), pacedWriter{io.Discard, syncutil.NewDutyCycle(c.anywhere), nil}
			for range 100 {
				time.Sleep(10 * time.Millisecond)
				_, _ = w.Write(nil)
			}
			if took := time.Since(began); took != want {
				t.Errorf("after %s, it takes %v", after, took)
			}
			time.Sleep(maxHeartbeatAge)
		}
		c.observe(7, slowCommit/2, nil)
		c.observe(7, time.Minute, ErrUnavailable)
		expect("a tablet's failure", time.Second)
		c.observe(7, slowCommit, nil)
		expect("a slow commit", 2*time.Second)
		c.observe(catalog.MetaGroupID, slowCommit, ErrUnavailable)
		expect("the meta group's failure", 2*time.Second)
		metadata.Seen = map[catalog.NodeID]metastore.Heartbeat{2: {UnixMS: time.Now().UnixMilli(), Congested: true}}
		expect("a peer's report", 2*time.Second)
		expect("that peer's death", time.Second)
		metadata.Seen[3] = metastore.Heartbeat{UnixMS: time.Now().UnixMilli(), Congested: true}
		expect("a withdrawn peer's report", time.Second)
	})
}

// Six splits fall due at once, on three nodes. An election starts a split over, so the test runs alone, with a longer timeout.
func TestSplitsAreBoundedAcrossNodes(t *testing.T) {
	testtier.Long(t)
	var nodes [4]atomic.Pointer[Node]
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		own := &nodes[cfg.NodeID]
		cfg.Host.RTT, cfg.Host.Heartbeat, cfg.Host.Election = 50*time.Millisecond, 100*time.Millisecond, 2*time.Second
		cfg.Host.surveyEvery, cfg.Host.reshape = 20*time.Millisecond, func(scheduler.FaultPoint) {
			copying := slices.DeleteFunc(slices.Clone(own.Load().Meta().Local().Jobs), func(j metastore.Job) bool {
				return j.State != metastore.JobRunning || j.Phase == metastore.PhasePublished
			})
			if len(copying) > 2 {
				t.Errorf("%d splits run at once", len(copying))
			}
		}
	})
	c.start(1, 2, 3)
	c.ready()
	for id, n := range c.nodes {
		nodes[id].Store(n)
	}
	for i := range 6 {
		c.seed(1, c.create(1, hashBuckets(fmt.Sprint("t", i), 3)), 0, 10_000)
	}
	c.set(metastore.SettingSplitBytes, "20000")
	isSplit := func(t *catalog.Table) bool { return len(t.Tablets) > 1 }
	for left := 5; left >= 0; left-- { // On a busy machine the splits run one by one, so each gets its own deadline.
		c.eventually(c.nodes[1], func() bool {
			return len(slices.DeleteFunc(slices.Clone(c.nodes[1].Meta().Local().Tables), isSplit)) <= left
		}, "%d tables are not split", left+1)
	}
}

func TestRepairsTakeTurns(t *testing.T) {
	r := newRepairer(newFakeHost(t).Host, &Meta{sm: &metaSM{}})
	table := &catalog.Table{ID: 1}
	snapshot := &metastore.MetaSnapshot{Tables: []*catalog.Table{table}}
	r.meta.sm.current.Store(snapshot)
	synctest.Test(t, func(t *testing.T) {
		for id := catalog.TabletID(2); id <= 6; id++ {
			table.Tablets = append(table.Tablets, catalog.Tablet{ID: id, Replicas: []catalog.Replica{{ID: 1}}})
			r.requested[id] = requestedRepair{1, time.Now()}
		}
		delete(r.requested, 6)
		snapshot.Repairs = []metastore.Repair{{Tablet: 2}} // which is stuck
		if err := r.request(t.Context(), damage{tablet: 6, replica: 1}); !errors.Is(err, ErrNotReady) {
			t.Errorf("a fifth repair: %v", err)
		}
		time.Sleep(2 * repairJoinTurn)
		if got := r.running(snapshot); got != 3 {
			t.Errorf("%d repairs count", got)
		}
	})
}
