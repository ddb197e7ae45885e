package worker_test

import (
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/worker"
)

func TestPlansOlderThanAnAddedTabletAreRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	p := newPlan()
	p.exchange(p.scan(n, table, 0, nil), coordinator, merge(table))
	request := p.requests(t, n.clock.Now())[n]

	meta, grown := *n.Metadata(), *table
	meta.Version++
	grown.Layout, grown.Tablets = meta.Version, []catalog.Tablet{table.Tablets[0], {ID: 999, Added: meta.Version}}
	meta.Tables = []*catalog.Table{&grown}
	c.metadata.Store(&meta)
	if _, err := n.conn.StartFragments(t.Context(), request); flightproto.ReasonOf(err) != flightproto.StaleMetadata {
		t.Errorf("the older plan: %v", err)
	}
	request.MetadataVersion = meta.Version
	if _, err := n.conn.StartFragments(t.Context(), request); err != nil {
		t.Errorf("a current plan: %v", err)
	}
}

// Two transactions stage nothing more. Only the one that repeats Begin survives.
func TestBeginRenewsAnIdleTransaction(t *testing.T) {
	t.Parallel()
	start := time.Now()
	var passed atomic.Int64
	c := newCluster(t, 1, func(cfg *worker.Config) {
		cfg.ResolveInterval, cfg.StagedAlone, cfg.StagedIdle = time.Millisecond, time.Minute, time.Minute
		cfg.Now = func() time.Time { return start.Add(time.Duration(passed.Load())) }
	})
	n := c.nodes[0]
	tablet := n.tablet(c.createTable("t", nil, 0).Tablets[0].ID)
	begin := func(txn string) {
		if _, err := n.transact(pb.TransactRequest_BEGIN, tablet.ID(), txn, nil); err != nil {
			t.Fatal(err)
		}
	}
	begin("active")
	begin("idle")
	eventually(t, "the idle transaction is dropped", func() bool {
		begin("active")
		passed.Add(int64(time.Second))
		return tablet.Finished("idle")
	})
	if tablet.Finished("active") {
		t.Error("the renewed transaction was dropped")
	}
}

// Scarce memory shortens segments, except those of a write that may be sent again.
func TestOnlyBegunWritesEndSegmentsEarly(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.WriteBytes = 8 << 20 })
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	if _, err := n.transact(pb.TransactRequest_BEGIN, table.Tablets[0].ID, "begun", nil); err != nil {
		t.Fatal(err)
	}
	for txn, early := range map[string]bool{"begun": true, "repeatable": false} {
		if r, err := n.write(table, 0, txn, false, 0, 120_000); err != nil || (r.GetSegments() > 1) != early {
			t.Errorf("%s: %v, %v", txn, r, err)
		}
	}
}
