package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
)

// minSilence is the shortest time without a message after which a node is considered unreachable.
const minSilence = 4 * time.Second

type failFastKey struct{}

// FailFast returns a context whose requests end with ErrUnavailable as soon as their group is
// known to have lost its quorum. Other requests wait for the quorum to return.
func FailFast(ctx context.Context) context.Context {
	return context.WithValue(ctx, failFastKey{}, true)
}

// leaderless describes a period without a known leader.
type leaderless struct {
	former uint64 // the previous leader, 0 after a start
	since  time.Time
}

// checkQuorum fails a FailFast request if an election is overdue and too many members are silent to form a quorum.
//
// Silence alone proves nothing, because followers send nothing to each other while they have a leader. Without a leader
// they request votes within two election timeouts, so only a longer silence means that they are down or partitioned.
func (g *group) checkQuorum(ctx context.Context) error {
	if ctx.Value(failFastKey{}) == nil || g.nodes == nil || g.leads() {
		return nil
	}
	h, members := g.host, g.nodes()
	limit := max(minSilence, 3*h.cfg.Election)
	leader, overdue := g.leaderReplica(), false
	if leader == 0 {
		l := g.leaderless.Load()
		leader, overdue = l.former, l.former == g.replica || time.Since(l.since) > limit // A former leader had messages from every follower, so it need not wait.
	}
	// A node that can send to this one but cannot be reached does not help to elect a leader either.
	stuck := g.leaderReplica() == 0 && time.Since(g.leaderless.Load().since) > limit
	var silent []catalog.NodeID
	for _, node := range members {
		if node != h.cfg.NodeID && (h.transport.Silence(node) > limit || stuck && h.transport.CannotReach(node)) {
			silent = append(silent, node)
		}
	}
	if len(silent) == 0 || 2*len(silent) < len(members) || !overdue && !slices.Contains(silent, members[leader]) {
		return nil
	}
	slices.Sort(silent)
	return fmt.Errorf("%w: of %d replicas, those on nodes %v are silent", ErrUnavailable, len(members), silent)
}
