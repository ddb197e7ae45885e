package consensus

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
)

// transferAllTimeout bounds the hand-over of all groups when a host closes.
const transferAllTimeout = 3 * time.Second

// HandOver has every group that this host leads led by another member, as far as
// that is possible within a few seconds, while the host goes on: what stops next
// then costs nobody an election. Close does it, too.
func (h *Host) HandOver(ctx context.Context) { h.leaderships.transferAll(ctx) }

// leaderships knows who leads the groups of a host, the meta group included. It gives the
// host's own leaderships away before the host stops, and while it is low on disk space.
type leaderships struct {
	replicas *replicaSet
	meta     func() *Meta // see Host.Meta
	space    *diskSpace
	log      *slog.Logger
	// tick and election are Config.RTT and Config.Election.
	tick, election time.Duration
}

// transferAll has every group that this host leads led by another member, as far
// as that is possible within handOverTimeout, so that stopping costs nobody an
// election.
func (l *leaderships) transferAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, transferAllTimeout)
	defer cancel()
	var all errgroup.Group
	all.SetLimit(64)
	for g, members := range l.led() {
		all.Go(func() error {
			if withSpace := l.space.withSpace(g, members); len(withSpace) > 0 {
				members = withSpace
			}
			if err := g.transferToAny(ctx, members); err != nil {
				g.log.Info("stopping while leading: no other member took over", "error", err)
			}
			return nil
		})
	}
	_ = all.Wait() // never fails
}

// shed hands this node's leaderships to members with disk space whenever it is low on
// space itself, until ctx ends. A leader that ran out of space would cost its group an election.
// It waits lockTimeout for row locks, which a transfer loses.
func (l *leaderships) shed(ctx context.Context) {
	var since time.Time // when the node was last seen with space
	for round := 0; syncutil.Sleep(ctx, l.tick); {
		if !l.space.own().Low {
			since = time.Now()
			continue
		}
		var all errgroup.Group
		all.SetLimit(64)
		for g, members := range l.led() {
			withSpace := l.space.withSpace(g, members)
			if len(withSpace) == 0 || time.Since(since) < lockTimeout && l.replicas.holdsLocks(catalog.TabletID(g.id)) {
				continue
			}
			to := withSpace[(g.id+uint64(round))%uint64(len(withSpace))]
			all.Go(func() error { return g.transfer(ctx, to) })
		}
		if err := all.Wait(); err != nil {
			// A transfer that fails holds up the group's writes for an election timeout.
			l.log.Debug("a leadership stays on a worker that is low on disk space, will retry", "error", err)
			syncutil.Sleep(ctx, 3*l.election)
			round++
		}
	}
}

// led lists the groups that this host leads and that have other members within
// reach, with those.
func (l *leaderships) led() map[*group][]uint64 {
	found := map[*group][]uint64{}
	add := func(g *group, others []uint64) {
		if len(others) > 0 && g.leads() && g.err() == nil {
			found[g] = others
		}
	}
	for _, r := range l.replicas.all() {
		add(r.group, r.reachablePeers())
	}
	if m := l.meta(); m != nil {
		add(m.sm.group, m.sm.reachableAmong(m.members()))
	}
	return found
}

// ledBy lists the groups that another node leads as far as is known here, with the
// members that may vote.
func (l *leaderships) ledBy(node catalog.NodeID) map[*group][]uint64 {
	found := map[*group][]uint64{}
	for _, r := range l.replicas.all() {
		if members := r.memberNodes(); members[r.leaderReplica()] == node {
			found[r.group] = slices.Sorted(maps.Keys(members))
		}
	}
	if m := l.meta(); m != nil {
		if leader, ok := m.Leader(); ok && leader == node {
			found[m.sm.group] = m.members()
		}
	}
	return found
}
