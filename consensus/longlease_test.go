package consensus

import (
	"context"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/hlc"
	"skein/internal/metastore/metastoretest"
	"skein/storage"
)

// Each bound here is one that a slow machine only makes easier to meet.
func TestLongLeases(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.RestAfter, cfg.Host.LongLeaseAfter, cfg.Host.Election = time.Hour, time.Hour, 2*time.Second
	})
	c.start(1, 2, 3)
	c.ready()
	for _, name := range []string{"forwarded", "sealed", "new_session"} {
		ctx, table := consensustest.Context(t), c.create(1, metastoretest.PlainTable(name, 3))
		tablet := table.Tablets[0].ID
		leader := c.nodes[c.leader(tablet)]
		other := c.nodes[leader.ID()%3+1]
		r, err := leader.Host().running(tablet)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.reads.leaseLength(); got != leaseDuration {
			t.Fatalf("%s: a new tablet takes leases of %v", name, got)
		}
		r.reads.lastActive.Store(syncutil.SteadyNanos() - int64(time.Hour))
		began := hlc.Physical(leader.Clock())
		if _, err := readAt(ctx, leader, tablet, leader.Clock().Now()); err != nil {
			t.Fatal(err)
		}
		end := r.sm.tablet.CommitFloor(0)
		if end < hlc.Add(began, longLeaseDuration) || r.reads.leaseLength() != longLeaseDuration {
			t.Fatalf("%s: an idle tablet has a lease of %v, and then of %v", name, hlc.TimeOf(end).Sub(hlc.TimeOf(began)), r.reads.leaseLength())
		}
		leader.Host().RevokeWith(func(context.Context, PromiseHolder, catalog.TabletID) (uint64, error) { return 0, nil })
		if _, promised := leader.Host().Promise(tablet, PromiseHolder{Node: 9, Process: 1}); promised > hlc.Add(hlc.Physical(leader.Clock()), leaseDuration) {
			t.Errorf("%s: a promise is as long as the lease", name)
		}
		c.agree(tablet)

		writer := other
		var command storage.Command = insert(t, other, table, 1)
		switch name {
		case "sealed":
			writer, command = leader, storage.Seal{Job: 1, Number: 1}
		case "new_session": // as after a restart
			writer = leader
			r.reads.mu.Lock()
			r.reads.session = newSession()
			r.reads.mu.Unlock()
		}
		result, err := writer.Host().Propose(ctx, tablet, command)
		if err != nil || result.Err != nil || result.Timestamp < end {
			t.Fatalf("%s: %+v, %v, after a lease until %d", name, result, err, end)
		}
		if ahead := hlc.TimeOf(result.Timestamp).Sub(hlc.TimeOf(hlc.Physical(writer.Clock()))); ahead > usualLeaseBound {
			t.Errorf("%s: the timestamp is %v ahead of the clock", name, ahead)
		}
		c.eventually(leader, func() bool { return r.reads.leaseLength() == leaseDuration }, "%s: the leases stay long", name)
	}
}

// The wall clocks stand still, so a commit above the lease could never be mistaken for one within it.
func TestLeaderWritesWithinItsLongLease(t *testing.T) {
	t.Parallel()
	now := time.Now()
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.Clock = hlc.NewClock(hlc.WithWall(func() time.Time { return now }))
		cfg.Host.RestAfter, cfg.Host.LongLeaseAfter, cfg.Host.Election = time.Hour, time.Nanosecond, 2*time.Second
	})
	c.start(1, 2, 3)
	c.ready()
	ctx, table := consensustest.Context(t), c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	leader := c.nodes[c.leader(tablet)]
	read := leader.Clock().Now()
	if _, err := readAt(ctx, leader, tablet, read); err != nil {
		t.Fatal(err)
	}
	stored, _ := leader.Host().Tablet(tablet)
	end := stored.CommitFloor(0)
	result, err := leader.Host().Propose(ctx, tablet, insert(t, leader, table, 1))
	if err != nil || end < hlc.Add(hlc.TimestampOf(now), longLeaseDuration) || result.Timestamp <= read || result.Timestamp >= end {
		t.Fatalf("committed at %d after a read at %d, under a lease until %d: %v", result.Timestamp, read, end, err)
	}
}
