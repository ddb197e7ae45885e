package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// A fork is a copy of a cluster's data directories that has become a cluster of its own. It takes two steps:
//
//  1. Each worker gives its directory the new cluster id. From then on, the original's workers refuse its Raft connections.
//  2. The meta group records the id and the new addresses. No worker serves before that, because its
//     gateways and its own calls would reach the original at the stored addresses.

// forkDirectory is step 1. It does nothing unless NodeConfig.Fork names a new fork.
func (n *Node) forkDirectory(ctx context.Context, stored *metastore.MetaSnapshot) error {
	if n.cfg.Fork == "" || n.cfg.Fork == n.identity.Fork {
		return nil
	}
	if len(stored.Nodes) == 0 {
		return fmt.Errorf("fork is %q, but %s is a new directory, not a copy of a cluster's data; remove the setting", n.cfg.Fork, n.cfg.DataDir)
	}
	addresses, err := n.forkAddresses(stored)
	if err != nil {
		return err
	}
	if address := n.findOriginal(ctx, addresses); address != "" {
		return fmt.Errorf("fork is %q, but a worker of the original cluster runs at %s; give all workers of the copy other addresses, "+
			"and the same fork; if this worker is not a copy, remove the setting", n.cfg.Fork, address)
	}
	if err := generation.Unfence(generation.In(n.cfg.DataDir)); err != nil {
		return err
	}
	original := n.hostConfig()
	n.identity, err = datadir.Fork(n.cfg.DataDir, n.identity, stored.ClusterID, n.cfg.Fork, original.space())
	if err != nil {
		return err
	}
	if err := datadir.WriteSpare(n.cfg.DataDir, datadir.Spare{Identity: n.identity, Version: *n.noted.Load()}); err != nil {
		return err
	}
	n.log.Warn("the data directory now belongs to a fork of its cluster", "fork", n.identity.Fork, "cluster_id", n.identity.ClusterID)
	return nil
}

// forkAddresses returns the configured addresses of all nodes in use.
func (n *Node) forkAddresses(stored *metastore.MetaSnapshot) (map[catalog.NodeID]membership.Addresses, error) {
	addresses := map[catalog.NodeID]membership.Addresses{}
	for _, node := range stored.InUse() {
		peer := n.configured(node)
		if peer.RaftAddress == "" || peer.FlightAddress == "" {
			return nil, fmt.Errorf("a fork needs new addresses for all nodes, and node %d has none; list every worker of the copy in members, also one that will not start", node.ID)
		}
		addresses[node.ID] = membership.Addresses{Raft: peer.RaftAddress, Flight: peer.FlightAddress}
	}
	return addresses, nil
}

// findOriginal returns an address at which a worker of the original cluster answers, or "" if there is none.
func (n *Node) findOriginal(ctx context.Context, addresses map[catalog.NodeID]membership.Addresses) (found string) {
	ctx, cancel := context.WithTimeout(ctx, 2*greetTimeout)
	defer cancel()
	var all sync.WaitGroup
	var first sync.Once
	prober := n.prober()
	for _, a := range addresses {
		all.Go(func() {
			if _, err := prober.Identify(ctx, a.Raft, generation.Greeting{}); err == nil {
				first.Do(func() { found = a.Raft })
			}
		})
	}
	all.Wait()
	return found
}

// unrecordedFork reports whether this node's directory is forked while the metadata still has the original's id.
func (n *Node) unrecordedFork(s *metastore.MetaSnapshot) bool {
	return n.identity.Fork != "" && !n.identity.JoinedFork && s.ClusterID != n.identity.ClusterID
}

// recordFork is step 2. It waits for a quorum.
func (n *Node) recordFork(ctx context.Context) error {
	for n.unrecordedFork(n.meta.Local()) {
		if n.cfg.Waiting != nil {
			n.cfg.Waiting(fmt.Errorf("the fork %q waits for a majority of its workers; start them all with the same fork; "+
				"if this worker was forked by mistake, replace it as one whose volume is lost", n.identity.Fork))
		}
		err := n.submitFork(ctx)
		if err != nil && !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrNotReady) && !errors.Is(err, context.DeadlineExceeded) && sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
			return err
		}
		if err := n.Refusal(); err != nil {
			return err
		}
		if err != nil && !syncutil.Sleep(ctx, registerPause) {
			return context.Cause(ctx)
		}
	}
	return nil
}

func (n *Node) submitFork(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	current, err := n.meta.Snapshot(ctx)
	if err != nil || !n.unrecordedFork(current) {
		return err
	}
	addresses, err := n.forkAddresses(current)
	if err == nil {
		_, err = n.meta.command(ctx, membership.ForkCluster{RequestID: uuid.NewString(), ClusterID: n.identity.ClusterID, Addresses: addresses})
	}
	return err
}
