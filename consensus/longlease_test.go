package consensus

import (
	"context"
	"sync/atomic"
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
	for _, name := range []string{"forwarded", "sealed", "restarted"} {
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
		began, read := hlc.Physical(leader.Clock()), leader.Clock().Now()
		if _, err := readAt(ctx, leader, tablet, read); err != nil {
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
		case "restarted": // Nobody can release the lease.
			writer = leader
			r.reads.mu.Lock()
			r.reads.session = newSession()
			r.reads.mu.Unlock()
		}
		result, err := writer.Host().Propose(ctx, tablet, command)
		floor := read
		if name == "restarted" {
			floor = end
		}
		if err != nil || result.Err != nil || result.Timestamp < floor {
			t.Fatalf("%s: %+v, %v, after a read at %d under a lease until %d", name, result, err, read, end)
		}
		if ahead := hlc.TimeOf(result.Timestamp).Sub(hlc.TimeOf(hlc.Physical(writer.Clock()))); ahead > usualLeaseBound {
			t.Errorf("%s: the timestamp is %v ahead of the clock", name, ahead)
		}
		c.eventually(leader, func() bool { return r.reads.leaseLength() == leaseDuration }, "%s: the leases stay long", name)
	}
}

// The wall clocks stand still, so only a release lets another session commit within a long lease.
func TestLongLeasesDelayNoWriteWhileTheirHolderRuns(t *testing.T) {
	t.Parallel()
	var wall atomic.Int64
	wall.Store(time.Now().UnixNano())
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.Clock = hlc.NewClock(hlc.WithWall(func() time.Time { return time.Unix(0, wall.Load()) }))
		cfg.Host.RestAfter, cfg.Host.LongLeaseAfter, cfg.Host.Election = time.Hour, time.Hour, 2*time.Second
	})
	c.start(1, 2, 3)
	c.ready()
	for _, name := range []string{"own", "forwarded", "sealed", "ambiguous"} {
		wall.Add(int64(2 * longLeaseDuration))
		ctx, table := consensustest.Context(t), c.create(1, metastoretest.PlainTable(name, 3))
		tablet := table.Tablets[0].ID
		leader := c.nodes[c.leader(tablet)]
		r, err := leader.Host().running(tablet)
		if err != nil {
			t.Fatal(err)
		}
		r.reads.lastActive.Store(syncutil.SteadyNanos() - int64(time.Hour))
		if _, err := readAt(ctx, leader, tablet, leader.Clock().Now()); err != nil {
			t.Fatal(err)
		}
		wall.Add(int64(leaseDuration / 5))
		read, end := leader.Clock().Now(), r.sm.tablet.CommitFloor(0)
		if _, err := readAt(ctx, leader, tablet, read); err != nil || !r.reads.isFarAhead(end) {
			t.Fatalf("%s: a read at %d, under a lease until %d: %v", name, read, end, err)
		}
		c.agree(tablet)

		writer := leader
		if name == "forwarded" {
			writer = c.nodes[leader.ID()%3+1]
		}
		var command storage.Command = insert(t, writer, table, 1)
		switch name {
		case "sealed":
			command = storage.Seal{Job: 1, Number: 1}
		case "ambiguous":
			_, write := r.reads.beginWrite(insert(t, leader, table, 2))
			r.reads.endWrite(write, context.Canceled)
		}
		result, err := writer.Host().Propose(ctx, tablet, command)
		if err != nil || result.Err != nil || result.Timestamp < read || result.Timestamp >= end {
			t.Errorf("%s: %+v, %v, after a read at %d under a lease until %d", name, result, err, read, end)
		}
	}
}
