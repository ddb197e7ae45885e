package consensus

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skein/consensus/internal/consensustest"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

func TestStoppedReplicaResumes(t *testing.T) {
	t.Parallel()
	c, free := newClusterWithVolumes(t, 3, func(cfg *NodeConfig) { cfg.Host.LogBytes = 1 << 20 })
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet, h := table.Tablets[0].ID, c.nodes[3].Host()
	stop := func(key int64) {
		t.Helper()
		c.setFree(free, 3, 100<<20)
		c.commit(1, table, tablet, key)
		c.awaitOutOfSpace(3, tablet)
		if err := h.ReadAt(t.Context(), tablet, h.Clock().Now()); !errors.Is(err, ErrReplicaFailed) {
			t.Fatalf("a read of the stopped replica: %v", err)
		}
		if status := c.status(3, tablet); status.Leader != 0 || sqlstate.CodeOf(h.Stopped()) != sqlstate.DiskFull {
			t.Fatalf("the stopped replica is shown as %+v and %v", status, h.Stopped())
		}
	}
	stop(1)
	c.setFree(free, 3, plenty)
	if r := c.awaitApplied(3, 1, tablet); r.installed.Load() != 0 || h.Stopped() != nil {
		t.Errorf("after %d snapshots: %v", r.installed.Load(), h.Stopped())
	}
	c.expectRows(tablet, 1)

	stop(2)
	c.truncateLogs(tablet) // The others do not keep their logs for it.
	for first := c.status(3, tablet).Applied + 2; min(c.firstLogged(1, tablet), c.firstLogged(2, tablet)) <= first; {
		c.truncateLogs(tablet)
	}
	c.commit(1, table, tablet, 3)
	c.setFree(free, 3, plenty)
	if r := c.awaitApplied(3, 1, tablet); r.installed.Load() == 0 {
		t.Error("the replica has caught up without a snapshot")
	}
	c.expectRows(tablet, 3)
}

func TestReplicaResumesOnALowNodeIfItIsNeeded(t *testing.T) {
	t.Parallel()
	c, free := newClusterWithVolumes(t, 1, nil)
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	c.setFree(free, 1, 100<<20)
	if _, err := c.nodes[1].Host().Propose(consensustest.Context(t), tablet, insert(t, c.nodes[1], table, 1)); sqlstate.CodeOf(err) != sqlstate.DiskFull {
		t.Fatalf("rows within the reserve: %v", err)
	}
	applied := c.status(1, tablet).Applied
	c.setFree(free, 1, 200<<20)
	c.eventually(c.nodes[1], func() bool { return c.status(1, tablet).Applied > applied }, "the only replica does not resume")
	c.expectRows(tablet, 1)
}

func TestResumedReplicaCommitsAboveItsEarlierReads(t *testing.T) {
	t.Parallel()
	c, free := newClusterWithVolumes(t, 1, nil)
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet, n := table.Tablets[0].ID, c.nodes[1]
	late := insert(t, n, table, 1) // A gateway has chosen its timestamp, and repeats it.
	c.rows(1, tablet)
	read := n.Clock().Now()
	if err := n.Host().ReadAt(consensustest.Context(t), tablet, read); err != nil {
		t.Fatal(err)
	}
	r, _ := n.Host().replicas.get(tablet)
	free[1].Store(100 << 20)
	r.halt(t.Context(), "a test", n.Store().CheckSpace())
	free[1].Store(plenty)
	c.awaitApplied(1, 1, tablet)
	if result := c.propose(1, tablet, late); result.Timestamp <= read {
		t.Errorf("the commit is %v at %d, although a read at %d has missed it", result.Outcome, result.Timestamp, read)
	}
}

func TestResumptionsPauseLongerEachTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFakeHost(t)
		stopWith(h.addReplica(7, 3, 2), errVolumeFull)
		stopWith(h.addReplica(8, 3, 2), errors.New("another failure"))
		h.addReplica(9, 3, 2)
		var resumed []time.Duration
		began := time.Now()
		s := newResumer(h.Host, func() { resumed = append(resumed, time.Since(began)) })
		s.election, s.unload = time.Second, func(_ context.Context, r *replica) error {
			if r.tabletID != 7 {
				t.Errorf("tablet %d resumes", r.tabletID)
			}
			return nil // It stays, as if it had stopped again at once.
		}
		h.setFree(lowWatermark - 1)
		if s.pass(t.Context()); resumed != nil {
			t.Fatal("a replica that its group does not need resumes on a low node")
		}
		h.setFree(plenty)
		for range 100 {
			s.pass(t.Context())
			time.Sleep(time.Second)
		}
		want := []time.Duration{0, 1, 3, 7, 15, 31, 61, 91}
		if !slices.EqualFunc(resumed, want, func(at, seconds time.Duration) bool { return at == seconds*time.Second }) {
			t.Errorf("resumed after %v", resumed)
		}
	})
}
