package consensus

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/cadence"
	"skein/internal/proto/vitals"
)

// takeOverAfter is how long a withdrawn worker has to transfer its leaderships, which keeps their locks. Then the other
// members campaign. A transfer needs the leader's disk, so they hardly wait for a slow one.
func takeOverAfter(r vitals.Report) time.Duration {
	if r.SlowDisk {
		return 500 * time.Millisecond
	}
	return 2 * time.Second
}

// withdrawals moves the leaderships away from withdrawn workers: see Vitals. It leaves sleeping groups alone, because those
// count a withdrawn worker as down, and presume another leader.
type withdrawals struct{ host *Host }

// run works until ctx ends.
func (w withdrawals) run(ctx context.Context) {
	var withdrawnFor map[catalog.NodeID]time.Duration
	for cadence.Sleep(ctx, vitals.Tick) {
		own, before := w.host.vitals.Report(), withdrawnFor
		withdrawnFor = map[catalog.NodeID]time.Duration{}
		if own.Withdrawn {
			w.handOver(ctx, w.host.leaderships.led(false))
			continue
		}
		for _, node := range w.host.sleepers.otherNodes() {
			r := w.host.vitals.Of(node)
			if r.Withdrawn {
				withdrawnFor[node] = before[node] + vitals.Tick
			}
			if withdrawnFor[node] > takeOverAfter(r) {
				w.takeOver(node)
			}
		}
		// The other end of a broken link needs the metadata for the tablets that only it has.
		lacksFollower := slices.ContainsFunc(own.Broken, func(l vitals.Link) bool { return l.Port == vitals.Raft })
		if m := w.host.Meta(); lacksFollower && m.IsLeader() {
			g := m.sm.group()
			w.handOver(ctx, map[*group][]uint64{g: g.reachableAmong(m.members())})
		}
	}
}

// handOver transfers the leadership of each group to one of the given members, if one is on a worker without a fault.
func (w withdrawals) handOver(ctx context.Context, led map[*group][]uint64) {
	var all errgroup.Group
	all.SetLimit(64)
	connected := w.host.vitals.Report().Connected
	for g, members := range led {
		nodes := g.nodes()
		members = slices.DeleteFunc(w.host.space.withSpace(g, members), func(id uint64) bool {
			r := w.host.vitals.Of(nodes[id])
			return !slices.Contains(connected, nodes[id]) || r.Withdrawn || len(r.Broken) > 0
		})
		if len(members) > 0 && !g.sleeper.asleep() {
			all.Go(func() error { return g.transferToAny(ctx, members) })
		}
	}
	if err := all.Wait(); err != nil {
		// Back off, because a failed transfer stalls the group's writes for an election timeout.
		w.host.log.Debug("a leadership stays on a worker with a fault, will retry", "error", err)
		syncutil.Sleep(ctx, w.host.cfg.Election)
	}
}

// takeOver campaigns in the groups that a withdrawn worker leads, and that have a majority without it.
func (w withdrawals) takeOver(node catalog.NodeID) {
	h := w.host
	if h.space.own().Low { // This node would transfer the leaderships back.
		return
	}
	for g, members := range h.leaderships.ledBy(node) {
		nodes, up := g.nodes(), 0
		for _, id := range members {
			if id == g.replica || nodes[id] != node && h.sleepers.peers.Up(nodes[id]) {
				up++
			}
		}
		if 2*up > len(members) && !g.sleeper.asleep() && !h.campaigner.scheduled(g) {
			h.campaigner.schedule(g, members, 0)
		}
	}
}

// toleratesLoss reports whether the group's other members are a majority.
func (g *group) toleratesLoss() bool { return len(g.nodes()) >= 3 }
