package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
)

// minSilence is the least time without a message after which a node counts as away.
const minSilence = 4 * time.Second

type failFastKey struct{}

// FailFast returns a context whose requests end with ErrUnavailable as soon as their group is
// known to have lost its quorum. Other requests wait for the quorum to return.
func FailFast(ctx context.Context) context.Context {
	return context.WithValue(ctx, failFastKey{}, true)
}

// checkQuorum fails a FailFast request if the group has no leader that is heard from, and most of
// its members are silent. Members without a leader ask each other for votes within two election
// timeouts, so a longer silence means that they are down or cut off.
func (g *group) checkQuorum(ctx context.Context) error {
	if ctx.Value(failFastKey{}) == nil || g.nodes == nil || g.leads() {
		return nil
	}
	h, members := g.host, g.nodes()
	var silent []catalog.NodeID
	for _, node := range members {
		if node != h.cfg.NodeID && h.transport.Silence(node) > max(minSilence, 3*h.cfg.Election) {
			silent = append(silent, node)
		}
	}
	leader, led := members[g.leaderReplica()]
	if len(silent) == 0 || 2*len(silent) < len(members) || led && !slices.Contains(silent, leader) {
		return nil
	}
	slices.Sort(silent)
	return fmt.Errorf("%w: of %d replicas, those on nodes %v are silent", ErrUnavailable, len(members), silent)
}
