package consensus

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/cadence"
	"skein/internal/base/clocksync"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
	"skein/sqlstate"
)

// keepClock adjusts the node's clock by the readings that its Flight service collects, until ctx ends. Package clocksync
// explains how.
func (n *Node) keepClock(ctx context.Context) {
	clock := clocksync.Of(n.host.clock)
	if clock == nil {
		return
	}
	var ceiling sync.WaitGroup // A stalled disk must not stop the adjustments.
	defer ceiling.Wait()
	if n.host.ceiling != nil {
		ceiling.Go(func() { n.host.ceiling.run(ctx) })
	}
	for log := (clockLog{node: n}); ctx.Err() == nil; {
		clock.Adjust(n.clockCluster())
		log.note(clock)
		if clock.IsSet() {
			cadence.Sleep(ctx, vitals.PingEvery)
		} else {
			syncutil.Sleep(ctx, vitals.FirstPingsEvery)
		}
	}
}

// clockCluster lists the workers whose clocks count. Those include the founders that have yet to register, or the first
// one would be a majority by itself. So do the first workers of a set, which has only one founder.
func (n *Node) clockCluster() clocksync.Cluster {
	metadata := n.meta.Local()
	opening := !syncutil.IsClosed(n.host.opener.begun) || n.host.Opening() > 0
	c := clocksync.Cluster{Self: n.ID(), Opening: opening && !n.host.ceiling.known()}
	for _, node := range metadata.InUse() {
		c.Members = append(c.Members, node.ID)
		if node.Voter {
			c.Voters = append(c.Voters, node.ID)
		}
	}
	isUnregistered := func(id catalog.NodeID) bool {
		return !slices.ContainsFunc(metadata.Nodes, func(node metastore.NodeInfo) bool { return node.ID == id })
	}
	for _, id := range n.founding().Founders {
		if isUnregistered(id) {
			c.Members = append(c.Members, id)
		}
	}
	if len(c.Voters) == 0 { // The metadata records the founders' votes a little later.
		c.Voters = n.founding().Founders
	}
	if forming := &n.meta.forming; forming.check(metadata) != nil {
		c.Voters = nil
		for awaited := catalog.NodeID(math.MaxUint32); len(c.Members) < forming.awaited(metadata); awaited-- {
			c.Members = append(c.Members, awaited)
		}
	}
	return c
}

// clockLog logs the changes of a clock's state.
type clockLog struct {
	node         *Node
	wrong, ahead bool
}

func (l *clockLog) note(clock *clocksync.Clock) {
	log := l.node.log
	offset, wrong := clock.Offset()
	switch {
	case wrong && !l.wrong:
		log.Warn("the clock of this machine disagrees with most workers, whose time this worker uses", "offset", offset.Round(time.Millisecond))
	case l.wrong && !wrong:
		log.Info("the clock of this machine no longer disagrees with most workers")
	}
	lead := clock.Physical().Sub(clock.Wall())
	ahead := clock.IsSet() && lead > clocksync.MaxWait
	if ahead && !l.ahead {
		log.Warn("timestamps are ahead of the time of day, and advance at half speed until it has caught up", "lead", lead.Round(time.Millisecond))
	}
	l.wrong, l.ahead = wrong, ahead
}

// agingTime returns the timestamp from which a period of history counts back. That is not the clock's while a recent jump
// of timestamps makes history look older than it is.
func (h *Host) agingTime(period time.Duration) uint64 {
	return hlc.TimestampOf(hlc.TimeOf(hlc.Physical(h.clock)).Add(-clocksync.Of(h.clock).RecentLead(period)))
}

// hasClusterTime reports whether the host's clock is set.
func (h *Host) hasClusterTime() bool {
	clock := clocksync.Of(h.clock)
	return clock == nil || clock.IsSet()
}

// ObserveRequest moves a node's clock past a timestamp in a request.
//
// A gateway of release 0.6 takes timestamps from its own wall clock, and could move the whole cluster into the future.
// While such gateways may run, a timestamp far ahead is therefore refused, with ErrNotReady. The timestamps of other
// nodes come from workers, whose clocks this node follows within a ping, so their requests succeed when they are repeated.
func ObserveRequest(clock *hlc.Clock, metadata *metastore.MetaSnapshot, timestamp uint64) error {
	if err := checkPlausible(clock, metadata, timestamp); err != nil {
		return err
	}
	hlc.Advance(clock, timestamp)
	return nil
}

func checkPlausible(clock *hlc.Clock, metadata *metastore.MetaSnapshot, timestamp uint64) error {
	if metadata.Compatibility.Open(compat.ClockReports) {
		return nil
	}
	now := clock.Now()
	if source := clocksync.Of(clock); source != nil && !source.IsSet() {
		now = max(now, hlc.TimestampOf(source.Machine()))
	}
	ahead := hlc.TimeOf(timestamp).Sub(hlc.TimeOf(now))
	if ahead <= hlc.DefaultMaxAhead {
		return nil
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "%w: a timestamp is %v ahead of this worker's clock", ErrNotReady, ahead.Round(time.Millisecond)).
		WithHint("Correct the clock of the gateway's machine, and restart the gateway.")
}
