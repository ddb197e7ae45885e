package consensus

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/internal/base/cadence"
	"skein/internal/base/clocksync"
	"skein/internal/proto/vitals"
)

const (
	// minWithdrawal is how long a worker stays withdrawn after its fault, so that a recurring one delays statements once.
	minWithdrawal = 5 * time.Second
	// rejoinTimeout bounds the read by which a withdrawn worker proves that it follows the meta group again.
	rejoinTimeout = 5 * time.Second
	// A node gets no new replicas after a silence of silentAfter, or of refusedAfter if a connection to it has failed too.
	silentAfter, refusedAfter = 5 * time.Second, time.Second
)

// Vitals watches a node's disk, links and clock, and withdraws the node while they keep it from making progress. Package vitals has
// the rules. Nothing here waits for the disk before it has published a report. It is safe for concurrent use.
type Vitals struct {
	host  *Host
	tasks sync.WaitGroup // of run

	started  atomic.Bool
	gateways vitals.Gateways

	mu       sync.Mutex
	detector *vitals.Detector
	report   vitals.Report

	calm              time.Duration // since the last reason to withdraw; only run uses it
	proving, caughtUp atomic.Bool   // see mayRejoin
}

// VitalsOf returns the Vitals of a running node.
func VitalsOf(n *Node) *Vitals { return n.host.vitals }

// Report returns the node's latest report. It is the zero value in a standalone node, and until the node has started.
func (v *Vitals) Report() vitals.Report {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.report
}

// Started reports whether the node may call the other workers. A copy of a cluster must not call the stored addresses.
func (v *Vitals) Started() bool { return v.started.Load() }

// answer returns the reply to a ping. gateway is nil unless the ping has a gateway's clock.
func (v *Vitals) answer(gateway *vitals.GatewayClock) vitals.PingReply {
	reply := vitals.PingReply{Vitals: v.Report()}
	if gateway != nil {
		reply.Gateways = v.gateways.Exchange(*gateway)
	}
	if clock := clocksync.Of(v.host.clock); clock != nil {
		reply.Clock = new(clock.Read())
	}
	return reply
}

// Answered records a peer's answer to a ping. The node's Flight service sends those.
func (v *Vitals) Answered(node catalog.NodeID, r vitals.Report) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.detector.Answered(node, r)
}

// Of returns the recent report of any node, or the zero value.
func (v *Vitals) Of(node catalog.NodeID) vitals.Report {
	v.mu.Lock()
	defer v.mu.Unlock()
	if node == v.host.cfg.NodeID {
		return v.report
	}
	return v.detector.Peer(node)
}

// unfit lists the nodes that should get no new replicas: the withdrawn ones, and those that have fallen silent.
func (v *Vitals) unfit() (nodes []catalog.NodeID) {
	h := v.host
	if v.Report().Withdrawn { // The silence of others may be this node's fault.
		return []catalog.NodeID{h.cfg.NodeID}
	}
	for _, node := range h.sleepers.otherNodes() {
		silence := h.transport.Silence(node)
		refusesConnections := h.transport.CannotReach(node) && silence >= refusedAfter
		// A node that has just joined has been silent too, but counts as up.
		down := !h.sleepers.peers.Up(node) && (refusesConnections || silence >= silentAfter)
		if down || v.Of(node).Withdrawn {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// run ticks the detector until ctx ends.
func (v *Vitals) run(ctx context.Context) {
	defer v.tasks.Wait()
	h := v.host
	for last := time.Now(); cadence.Sleep(ctx, vitals.Tick); {
		heard, now := map[catalog.NodeID]bool{}, time.Now()
		for _, node := range h.sleepers.otherNodes() {
			heard[node] = h.transport.Silence(node) <= time.Since(last)
		}
		last = now
		disk := h.logs.shared.Progress()
		if h.cfg.guard != nil { // It writes every second, so the disk of an idle node is measured too.
			disk.Pending = max(disk.Pending, h.cfg.guard.PendingWrite())
		}
		v.tick(ctx, disk, heard)
	}
}

func (v *Vitals) tick(ctx context.Context, disk vitals.Disk, heard map[catalog.NodeID]bool) {
	v.mu.Lock()
	before, r := v.report, v.detector.Tick(disk, heard)
	v.mu.Unlock()
	stalls := r.Withdrawn
	if clock := clocksync.Of(v.host.clock); clock != nil {
		_, wrong := clock.Offset()
		r.Withdrawn = r.Withdrawn || wrong
	}
	v.calm += vitals.Tick
	if r.Withdrawn {
		v.calm = 0
	}
	if before.Withdrawn && !v.mayRejoin(ctx) {
		r.Withdrawn = true
	}
	r.OnlyClock = r.Withdrawn && !stalls && !before.Stalls()
	r.Redundant = r.Withdrawn && !slices.ContainsFunc(v.host.replicas.all(), func(r *replica) bool { return !r.toleratesLoss() })
	v.mu.Lock()
	v.report = r
	v.mu.Unlock()
	v.host.sleepers.peers.Withdraw(r.Withdrawn)
	switch {
	case r.Withdrawn && !before.Withdrawn && r.OnlyClock:
		v.host.log.Warn("this worker withdraws, because its clock is wrong")
	case r.Withdrawn && !before.Withdrawn:
		v.host.log.Warn("this worker withdraws, because its disk is slow or a link is broken", "disk_delay", r.DiskDelay, "links", r.Broken)
	case before.Withdrawn && !r.Withdrawn:
		v.host.log.Info("this worker is no longer withdrawn")
	}
}

// mayRejoin reports whether the fault is over, and the node has since stored and applied all that the meta group committed.
func (v *Vitals) mayRejoin(ctx context.Context) bool {
	if caughtUp := v.caughtUp.Swap(false); v.calm < minWithdrawal || caughtUp {
		return v.calm >= minWithdrawal
	}
	if v.proving.CompareAndSwap(false, true) {
		v.tasks.Go(func() {
			defer v.proving.Store(false)
			ctx, cancel := context.WithTimeout(ctx, rejoinTimeout)
			defer cancel()
			_, err := v.host.Meta().Snapshot(ctx)
			v.caughtUp.Store(err == nil)
		})
	}
	return false
}
