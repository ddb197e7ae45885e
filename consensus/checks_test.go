package consensus

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/ledger"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/compat"
	"skein/internal/metastore/metastoretest"
	"skein/internal/proto/consistency"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
	"skein/storage"
)

func awaitCheck(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for ctx := consensustest.Context(t); !holds(); {
		if !syncutil.Sleep(ctx, 5*time.Millisecond) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// connectChecks stands in for the workers of the running nodes.
func connectChecks(c *testCluster) {
	nodes := maps.Clone(c.nodes)
	for _, n := range nodes {
		awaitCheck(c.t, "the gate", func() bool { return n.host.clusterVersion().Open(compat.ConsistencyChecks) })
		ChecksOf(n).Connect(func(ctx context.Context, to catalog.NodeID, r consistency.Request) (consistency.Reply, error) {
			return ChecksOf(nodes[to]).Serve(ctx, r)
		})
	}
}

func expectComparison(c *testCluster, group catalog.TabletID, want consistency.Status) consistency.Reply {
	c.t.Helper()
	reply, err := ChecksOf(c.nodes[1]).Serve(consensustest.Context(c.t), consistency.Request{Step: consistency.Compare, Group: group})
	if err != nil || reply.Status != want {
		c.t.Fatalf("group %d: %+v, %v, want %s", group, reply, err, want)
	}
	return reply
}

// loseRow deletes a row of one replica without a log entry.
func loseRow(c *testCluster, on catalog.NodeID, id catalog.TabletID, row uint64) {
	tablet, _ := c.nodes[on].Host().Tablet(id)
	lost := storage.Commit{Txn: fmt.Sprint("lost", row), Timestamp: c.nodes[on].Clock().Now(), InlineDelete: []uint64{row}}
	if results, err := tablet.Apply(0, lost); err != nil || results[0].Deleted != 1 {
		c.t.Fatalf("%+v, %v", results, err)
	}
}

func TestDivergedLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	c, table, sum := repairCase(t, nil)
	connectChecks(c)
	tablet := table.Tablets[0].ID
	if index, reply := c.agree(tablet), expectComparison(c, tablet, consistency.Consistent); reply.Index != index || reply.Rows != 1500 {
		t.Errorf("an idle tablet at index %d: %+v", index, reply)
	}
	leader := c.leader(tablet)
	old := c.replicaID(leader, tablet)
	loseRow(c, leader, tablet, 7)
	expectComparison(c, tablet, consistency.Diverged)
	c.rebuilt(leader, tablet, old, sum)
	if got := c.nodes[leader].Host().Tablets()[0].Findings; got.Damage != "" {
		t.Errorf("the new replica has %+v", got)
	}
}

func TestReplicasAgreeUnderWrites(t *testing.T) {
	t.Parallel()
	c, table, _ := repairCase(t, nil)
	connectChecks(c)
	tablet := table.Tablets[0].ID
	var writers sync.WaitGroup
	defer writers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for id, n := range c.nodes {
		writers.Go(func() { // Only their entries matter, not their outcomes.
			for key := int64(id) << 32; ctx.Err() == nil; key++ {
				_, _ = n.Host().Propose(ctx, tablet, insert(t, n, table, key))
				_, _ = n.Meta().command(ctx, SetSetting{RequestID: fmt.Sprint(key), Name: "split_load", Value: fmt.Sprint(key)})
			}
		})
	}
	for range 40 {
		expectComparison(c, tablet, consistency.Consistent)
		expectComparison(c, catalog.MetaGroupID, consistency.Consistent)
	}
	awaitCheck(t, "the release of all pins", func() bool {
		rows, _ := c.nodes[2].Host().Tablet(tablet)
		return rows.Pins() == 0
	})
}

func TestChecksumEndsItsBatch(t *testing.T) {
	var entries []sm.Entry
	for _, c := range []storage.Command{storage.Fence{Epoch: 1}, storage.Checksum{}, storage.Fence{Epoch: 2}} {
		encoded, err := storage.EncodeCommand(c)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, sm.Entry{Cmd: encoded})
	}
	if end, _ := applyGroup(entries, 0); end != 2 {
		t.Errorf("the batch has %d entries", end)
	}
}

func TestDivergedMetadataIsReported(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c, _, _ := repairCase(t, nil)
	connectChecks(c)
	meta := c.nodes[2].Meta().sm
	settings := storage.Record{Key: append([]byte("s"), make([]byte, 8)...), Value: []byte(`{"rebalance": "false"}`)}
	meta.mu.Lock()
	err := meta.records.Update(meta.records.Applied(), []storage.Record{settings}, nil)
	meta.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	expectComparison(c, catalog.MetaGroupID, consistency.Diverged)
	for id, n := range c.nodes {
		if got := ChecksOf(n).MetaFindings(); (got.Conflict != "") != (id == 2) {
			t.Errorf("node %d has %+v", id, got)
		}
	}
}

// oneBulkyNode is a single node with two segments in one tablet. Its scrubber is off.
func oneBulkyNode(t *testing.T) (*testCluster, catalog.TabletID) {
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.ScrubBytes = -1 })
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	c.bulky(1, table, 0)
	c.bulky(1, table, 1000)
	return c, table.Tablets[0].ID
}

func TestScrubResumesAfterRestart(t *testing.T) {
	t.Parallel()
	c, tablet := oneBulkyNode(t)
	h := c.nodes[1].Host()
	rows, _ := h.Tablet(tablet)
	all := rows.Bytes()
	// The scrub has been due for a day, and was stopped after the first segment.
	h.ledger.Update(tablet, c.replicaID(1, tablet), func(r *ledger.Record) {
		r.Since, r.Position.Row = time.Now().Add(-24*time.Hour).UnixMilli(), 500
	})
	c.stop(1)
	c.adjust = nil
	c.start(1)
	awaitCheck(t, "the scrub", func() bool { return c.nodes[1].Host().ledger.Get(tablet).Scrubbed != 0 })
	if stats := ChecksOf(c.nodes[1]).Stats(); stats.ScrubbedBytes == 0 || stats.ScrubbedBytes >= all || stats.ScrubOverdue != 0 {
		t.Errorf("%+v of %d bytes", stats, all)
	}
}

func TestDamageOfAnOnlyReplica(t *testing.T) {
	t.Parallel()
	c, tablet := oneBulkyNode(t)
	expect := func(when string, damaged bool) {
		t.Helper()
		if status := c.nodes[1].Host().Tablets()[0]; (status.Findings.Damage != "") != damaged || status.Failure != "" {
			t.Fatalf("%s: %+v", when, status)
		}
	}
	vacuum := func() error {
		rows, _ := c.nodes[1].Host().Tablet(tablet)
		rows.ForgetHistory(c.nodes[1].Clock().Now())
		return rows.Vacuum(t.Context())
	}
	c.damageValues(1)
	if err := vacuum(); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Fatal(err)
	}
	expect("after a compaction", true)
	c.stop(1)
	c.start(1)
	c.ready()
	expect("after a restart", true)
	expectComparison(c, tablet, consistency.Corrupt)
	c.propose(1, tablet, storage.Truncate{Txn: "all", Timestamp: c.nodes[1].Clock().Now()})
	if err := vacuum(); err != nil {
		t.Fatal(err)
	}
	expectComparison(c, tablet, consistency.Consistent)
	expect("without the damaged rows", false)
}
