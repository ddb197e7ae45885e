package consensus

import (
	"context"
	"fmt"
	"sync"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// A node relocates if it starts at a new address, its settings give its peers new addresses too, and none of those
// peers runs at its stored address. Either the whole cluster has moved, or this is a copy whose original is down. The
// node cannot distinguish the two, and the original may start at any time.
//
// The invariant is that a copy never directs traffic to the original's workers. So a relocating node dials the
// configured addresses, and neither starts tablets nor serves metadata to gateways until the metadata has the new
// addresses. Otherwise a gateway of the copy could write to the original's tablets.

// errRelocating is returned for meta commands during a relocation.
var errRelocating = fmt.Errorf("%w: the cluster has moved, and waits for a majority of its workers at their new addresses", ErrNotReady)

// runningPeers records the addresses at which a node answers that has reached a quorum.
type runningPeers struct{ at sync.Map }

func (r *runningPeers) watch(identify identifyFunc) identifyFunc {
	return func(ctx context.Context, address string, tell generation.Greeting) (generation.Report, error) {
		peer, err := identify(ctx, address, tell)
		if err == nil && (peer.Confirmed || peer.Vector == nil) { // Release 0.4 reports neither field.
			r.at.Store(address, peer.Node)
		}
		return peer, err
	}
}

// planRelocation returns the new Raft addresses of the peers if the node relocates, and otherwise nil.
func (n *Node) planRelocation(stored *metastore.MetaSnapshot, running *runningPeers) (peers map[catalog.NodeID]string) {
	if own, ok := stored.Node(n.identity.Node); !ok || own.RaftAddress == n.own.RaftAddress {
		return nil
	}
	for _, node := range stored.InUse() {
		address := n.configured(node).RaftAddress
		if node.ID == n.identity.Node || address == "" || address == node.RaftAddress {
			continue
		}
		if at, _ := running.at.Load(node.RaftAddress); at == node.ID {
			return nil // The cluster still runs at its stored addresses, and its workers move one by one.
		}
		if peers == nil {
			peers = map[catalog.NodeID]string{}
		}
		peers[node.ID] = address
	}
	return peers
}

// relocation writes the new addresses of a node's peers into the metadata.
type relocation struct {
	meta       *Meta
	peers      map[catalog.NodeID]string // see planRelocation
	configured func(metastore.NodeInfo) Peer
}

// run returns when no peer is registered at a former address. It reports false if ctx ends first.
func (r relocation) run(ctx context.Context) bool {
	for r.meta.relocating.Load() {
		done := true
		for _, node := range r.meta.Local().InUse() {
			done = r.move(ctx, node) && done
		}
		if done {
			r.meta.relocating.Store(false)
		} else if !syncutil.Sleep(ctx, catchUpPause) {
			return false
		}
	}
	return true
}

// move updates a peer's address in the metadata, and reports whether that peer is done. A running peer registers
// itself, so move registers only the others.
func (r relocation) move(ctx context.Context, node metastore.NodeInfo) bool {
	to, host := r.configured(node), r.meta.host
	if r.peers[node.ID] == "" || node.RaftAddress == to.RaftAddress || host.book.IsLost(node.ID) || node.State == metastore.NodeJoining {
		return true
	}
	asking, cancel := context.WithTimeout(ctx, greetTimeout)
	peer, err := host.identify(asking, to.RaftAddress, generation.Greeting{})
	if cancel(); err == nil && peer.Node == node.ID {
		return peer.Address == node.RaftAddress // The settings may name a proxy.
	}
	moved := metastore.SelfReported(node)
	moved.RaftAddress, moved.FlightAddress = to.RaftAddress, to.FlightAddress
	asking, cancel = context.WithTimeout(ctx, registerTimeout)
	defer cancel()
	_, err = r.meta.RegisterNode(asking, metastore.RegisterNode{RequestID: uuid.NewString(), Node: moved})
	if sqlstate.CodeOf(err) == sqlstate.ObjectNotInState {
		host.log.Warn("a worker that does not run keeps its former address", "peer", uint64(node.ID), "error", err)
		return true
	}
	return err == nil
}
