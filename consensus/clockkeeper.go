package consensus

import (
	"context"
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
	"skein/internal/vitals"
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
// one would be a majority by itself.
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
	ahead := hlc.TimeOf(timestamp).Sub(hlc.TimeOf(clock.Now()))
	if source := clocksync.Of(clock); ahead <= hlc.DefaultMaxAhead || source != nil && !source.IsSet() {
		return nil
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "%w: a timestamp is %v ahead of this worker's clock", ErrNotReady, ahead.Round(time.Millisecond)).
		WithHint("Correct the clock of the gateway's machine, and restart the gateway.")
}
