package consensus

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

// zoned has three founders in the zones a, b and c, and a learner in zone c.
type zoned struct {
	*growing
	zones string
	// Node 3 stops at crashAt until the context in crash ends.
	crashAt faultPoint
	crash   atomic.Pointer[context.Context]
	crashed chan struct{}
}

func newZoned(t *testing.T, logEntries uint64, crashAt faultPoint) *zoned {
	z := &zoned{growing: &growing{at: map[string]*Node{}}, zones: "abcc", crashAt: crashAt, crashed: make(chan struct{})}
	z.testCluster = newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Zone, cfg.Host.LogEntries, cfg.Ask = z.zones[cfg.NodeID-1:cfg.NodeID], logEntries, z.ask
		if cfg.NodeID == 4 {
			cfg.InitIfEmpty, cfg.Members = false, nil
		}
		cfg.Host.repair = func(p faultPoint) {
			if ctx := z.crash.Load(); p == z.crashAt && ctx != nil && z.crash.CompareAndSwap(ctx, nil) {
				close(z.crashed)
				<-(*ctx).Done()
			}
		}
	})
	z.start(1, 2, 3)
	z.ready()
	z.admit(1)
	z.start(4)
	z.ready()
	z.until("the founders' votes", 1, voters(1, 2, 3))
	return z
}

// demote restarts node 3 or 4 in zone a, and the other one in zone c. The former drains, so that node 1 keeps its vote
// whichever of them leads. The vote moves only after restarted has returned.
func (z *zoned) demote(id catalog.NodeID, restarted func()) {
	z.setState(3, metastore.NodeDraining)
	z.setState(4, metastore.NodeDraining)
	z.zones = map[catalog.NodeID]string{3: "abac", 4: "abca"}[id]
	z.stop(3)
	z.stop(4)
	z.start(3, 4)
	z.ready()
	restarted()
	z.setState(7-id, metastore.NodeActive)
}

func (z *zoned) setState(id catalog.NodeID, state metastore.NodeState) {
	z.t.Helper()
	request := metastore.SetNodeState{RequestID: uuid.NewString(), Node: id, State: state}
	if _, err := z.nodes[1].Meta().SetNodeState(consensustest.Context(z.t), request); err != nil {
		z.t.Fatal(err)
	}
}

// changeSetting changes the metadata through a node, and reads the change back.
func changeSetting(ctx context.Context, m *Meta, value int) error {
	request := metastore.SetSetting{RequestID: uuid.NewString(), Name: metastore.SettingSplitLoad, Value: fmt.Sprint(value)}
	if _, err := m.SetSetting(ctx, request); err != nil {
		return err
	}
	s, err := m.Snapshot(ctx)
	if err == nil && s.Setting(request.Name) != request.Value {
		return fmt.Errorf("read %s after writing %d", s.Setting(request.Name), value)
	}
	return err
}

func (z *zoned) expectWrites(on catalog.NodeID, count int) {
	z.t.Helper()
	for i := range count {
		if err := changeSetting(consensustest.Context(z.t), z.nodes[on].Meta(), i); err != nil {
			z.t.Fatalf("through node %d: %v", on, err)
		}
	}
}

// A vote moves back and forth, while the demoted node serves requests.
func TestVotesFollowZones(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	z := newZoned(t, 20, "")
	for _, id := range []catalog.NodeID{3, 4, 3} {
		z.demote(id, func() {})
		meta, ctx := z.nodes[id].Meta(), consensustest.Context(t)
		voter, term := meta.sm.group(), z.nodes[1].Meta().sm.group().raftLeader().Term
		for i := 0; !voters(1, 2, 7-id)(meta.Local()); i++ {
			if err := changeSetting(ctx, meta, i); err != nil {
				t.Fatalf("while node %d is demoted: %v", id, err)
			}
			syncutil.Sleep(ctx, 10*time.Millisecond)
		}
		if voter.removed.Load() != 0 && z.nodes[1].Meta().sm.group().raftLeader().Term == term {
			t.Errorf("node %d has stopped voting before the others had to know of its removal", id)
		}
	}
	z.stop(1)
	z.stop(3)
	z.expectWrites(4, 1)
}

func TestDemotionIsInterrupted(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, tc := range []struct {
		at         faultPoint
		logEntries uint64
		alone      bool // All other nodes are lost.
	}{{metaDemoted, 5, false}, {metaLogCopied, 10_000, false}, {metaDemoted, 10_000, true}, {metaLogCopied, 5, true}} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			t.Parallel()
			z := newZoned(t, tc.logEntries, tc.at)
			z.set(metastore.SettingRebalanceMoves, "7")
			z.demote(3, func() { z.crash.Store(&z.nodes[3].host.ctx) })
			select {
			case <-z.crashed:
			case <-consensustest.Context(t).Done():
				t.Fatal("node 3 is not demoted")
			}
			z.until("the moved vote", 1, voters(1, 2, 4))
			for id := range z.nodes {
				z.stop(id)
			}
			if tc.alone {
				z.expectRecovery(z.recovering([]catalog.NodeID{3}, 1, 2, 4), true, "the meta group")
			} else {
				z.start(2, 4)
			}
			z.start(3)
			z.ready()
			z.expectWrites(3, 1)
			meta := z.nodes[3].Meta()
			if logs, err := meta.replica.storedLogs(); err != nil || len(logs) != 1 || meta.Local().Setting(metastore.SettingRebalanceMoves) != "7" {
				t.Fatalf("the logs %v and the settings %v: %v", logs, meta.Local().Settings, err)
			}
		})
	}
}

// The replaced voter returns with a log that ends before its demotion, and before the others' logs begin.
func TestDeadVoterIsReplacedAndReturns(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	z := newZoned(t, 20, "")
	z.set(metastore.SettingRepairAfter, "20s")
	z.stop(2)
	z.until("the replacement", 1, voters(1, 3, 4))
	z.set(metastore.SettingRepairAfter, "1h")
	z.stop(1)
	z.expectWrites(4, 60)
	z.start(2, 1)
	z.ready()
	z.until("a vote in zone b", 2, func(s *metastore.MetaSnapshot) bool { return voters(1, 2, 3)(s) || voters(1, 2, 4)(s) })
	z.stop(3)
	z.stop(4)
	z.expectWrites(2, 1)
}
