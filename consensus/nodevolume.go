package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/syncutil"
	"skein/consensus/internal/transport"
	"skein/internal/metastore"
	"skein/internal/metastore/machine"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// storedMetadata reads the cluster's id and nodes from the node's store, before the meta group runs.
func (n *Node) storedMetadata() (*metastore.MetaSnapshot, error) {
	state := machine.NewState()
	for _, kind := range []byte{membership.ClusterRecord, membership.NodeRecord} {
		if err := n.store.Records(catalog.MetaGroupID).Scan([]byte{kind}, state.Load); err != nil {
			return nil, fmt.Errorf("loading the meta group's records: %w", err)
		}
	}
	return state.Snapshot(), nil
}

// configured returns the addresses that the settings give a node, or the zero Peer.
func (n *Node) configured(node metastore.NodeInfo) Peer {
	if node.ID == n.identity.Node {
		return n.own
	}
	if peer, ok := n.cfg.Members[node.ID]; ok || node.Slot == 0 || n.cfg.InSlot == nil {
		return peer
	}
	return n.cfg.InSlot(node.Slot)
}

// provisionedPeers returns the nodes that the directory was provisioned with. It returns nil if the node has changed
// its address or was forked, because those addresses may belong to the cluster that it was copied from.
func (n *Node) provisionedPeers() map[catalog.NodeID]Peer {
	if n.identity.Fork != "" && !n.identity.JoinedFork || n.own.RaftAddress != n.identity.Own().RaftAddress {
		return nil
	}
	return peersOf(n.identity)
}

// prober returns a transport that is used only for Identify.
func (n *Node) prober() *transport.Transport {
	cfg := n.hostConfig()
	return transport.New(transport.Config{
		Node: cfg.NodeID, Cluster: cfg.identity(), Certificates: cfg.Certificates, Addresses: transport.NewAddressBook(cfg.space()), Logger: n.log,
		Alias: cfg.aliases[cfg.NodeID],
	})
}

// checkVolume forks the directory if the settings ask for it, checks that the directory is neither rolled back nor a
// copy, and detects a relocation. A standalone node has no peer to ask. lost lists the nodes that a recovery has
// removed, which the metadata may not record yet.
func (n *Node) checkVolume(ctx context.Context, lost []catalog.NodeID) error {
	if n.cfg.Standalone {
		return nil
	}
	stored, err := n.storedMetadata()
	if err != nil {
		return err
	}
	for _, node := range stored.InUse() {
		n.cfg.resolveAlias(node.ID, node.Alias)
	}
	if err := n.forkDirectory(ctx, stored); err != nil {
		return err
	}
	if n.unrecordedFork(stored) {
		addresses, err := n.forkAddresses(stored)
		if err != nil {
			return err
		}
		n.movedPeers = map[catalog.NodeID]string{}
		for id, a := range addresses {
			n.movedPeers[id] = a.Raft
		}
	}
	var running runningPeers
	identify := running.watch(n.prober().Identify)
	err = n.admitVolume(ctx, stored, generation.In(n.cfg.DataDir), func(ctx context.Context, address string, tell generation.Greeting) (generation.Report, error) {
		peer, err := identify(ctx, address, tell)
		if known, _ := stored.Node(peer.Node); peer.Node != n.identity.Node && (known.Lost || slices.Contains(lost, peer.Node)) {
			peer.Vector = nil // A removed node's generations include writes that the recovery has discarded.
		}
		return peer, err
	})
	if err == nil && n.movedPeers == nil {
		n.movedPeers = n.planRelocation(stored, &running)
	}
	return err
}

// admitVolume returns nil if the data directory may take part in the cluster. With NodeConfig.Waiting, it retries for
// as long as the directory is found to be a copy.
func (n *Node) admitVolume(ctx context.Context, stored *metastore.MetaSnapshot, file generation.File, identify identifyFunc) error {
	former, peers := n.own.RaftAddress, []string(nil)
	if len(stored.Nodes) == 0 {
		for id, peer := range n.provisionedPeers() {
			stored.Nodes = append(stored.Nodes, metastore.NodeInfo{ID: id, RaftAddress: cmp.Or(n.cfg.Members[id], peer).RaftAddress})
		}
	}
	for _, node := range stored.InUse() {
		switch peers = append(peers, n.configured(node).RaftAddress); {
		case n.unrecordedFork(stored): // The stored addresses are the original's.
		case node.ID == n.identity.Node:
			former = node.RaftAddress
		default:
			peers = append(peers, node.RaftAddress)
		}
	}
	peers = slices.DeleteFunc(peers, func(address string) bool { return address == "" })
	for logged := false; ; logged = true {
		err := n.tryAdmitVolume(ctx, file, identify, former, peers)
		if !errors.Is(err, ErrCopy) || n.cfg.Waiting == nil {
			return cmp.Or(err, context.Cause(ctx))
		}
		if n.cfg.Waiting(err); !logged {
			n.log.Warn("this worker waits", "reason", err)
		}
		if !syncutil.Sleep(ctx, copyPause) {
			return context.Cause(ctx)
		}
	}
}

// tryAdmitVolume makes one attempt of admitVolume, and sets n.guard.
func (n *Node) tryAdmitVolume(ctx context.Context, file generation.File, identify identifyFunc, former string, peers []string) error {
	if err := checkFence(file, former != n.own.RaftAddress); err != nil {
		return err
	}
	if err := generation.Unfence(file); err != nil { // Any fence that remains is that of a copy which now has its original's address.
		return err
	}
	tracker, err := generation.Open(n.identity.Node, file)
	if err != nil {
		return err
	}
	n.guard = &volumeGuard{Tracker: tracker, node: n.identity.Node, address: n.own.RaftAddress, log: n.log, stop: n.stopFor}
	return n.guard.checkAtStart(ctx, identify, former, n.provisionedPeers()[n.identity.Node].RaftAddress, peers)
}

// stopFor marks a running node as refused by its cluster.
func (n *Node) stopFor(reason error) {
	n.refuse(sqlstate.New(sqlstate.ObjectNotInState, "%w", reason))
}

// startGossip starts the exchange of generations, which runs until ctx ends.
func (n *Node) startGossip(ctx context.Context) {
	if n.guard == nil {
		return
	}
	provisioned := n.provisionedPeers()
	n.gossip = &gossip{guard: n.guard, identify: n.host.identify, book: n.host.book, metadata: n.meta.Local, configured: func(node metastore.NodeInfo) []string {
		list := []string{cmp.Or(n.configured(node), provisioned[node.ID]).RaftAddress, node.RaftAddress}
		list = slices.DeleteFunc(list, func(address string) bool { return address == "" })
		if _, told := n.cfg.Members[node.ID]; told || n.movedPeers[node.ID] != "" {
			return list[:min(len(list), 1)] // A configured address excludes the stored one.
		}
		return slices.Compact(list)
	}}
	n.loops.Go(func() { n.gossip.run(ctx) })
}

// checkAddressChange refuses a node's new Raft address if a process of that node still runs at the current one, or if
// the process at the new one has a stale data directory. A standalone node is exempt. It has no peers that a copy
// could mislead, and takes a free port at each start, so any program may listen at its former address.
func (m *Meta) checkAddressChange(ctx context.Context, moving metastore.NodeInfo) error {
	known, ok := m.Local().Node(moving.ID)
	if !ok || m.founding.Standalone || known.State == metastore.NodeRemoved || known.RaftAddress == moving.RaftAddress {
		return nil
	}
	runs := moving.ID == m.host.cfg.NodeID && moving.RaftAddress != m.host.cfg.RaftAddress
	if !runs {
		ctx, cancel := context.WithTimeout(ctx, 2*greetTimeout)
		defer cancel()
		// Both addresses may lead to the same process, so compare the address that it reports.
		peer, err := m.host.identify(ctx, known.RaftAddress, generation.Greeting{})
		runs = errors.Is(err, transport.ErrSilent) || err == nil && peer.Node == moving.ID && peer.Address != moving.RaftAddress
	}
	if runs {
		return sqlstate.New(sqlstate.ObjectInUse, "node %d still runs at %s, so it cannot move to %s", moving.ID, known.RaftAddress, moving.RaftAddress).
			WithHint("Stop the former process first. If this is a copy of its data directory, start all workers of the copy with --fork NAME.")
	}
	if guard := m.host.cfg.guard; guard != nil && moving.ID != m.host.cfg.NodeID {
		ctx, cancel := context.WithTimeout(ctx, greetTimeout)
		defer cancel()
		sent := guard.Vector()
		if peer, err := m.host.identify(ctx, moving.RaftAddress, generation.Greeting{}); err == nil && guard.Verify(guard.address, sent, peer) != nil {
			return sqlstate.New(sqlstate.ObjectInUse, "node %d cannot move to %s, where a copy of its data directory runs", moving.ID, moving.RaftAddress).
				WithHint("Start all workers of the copy with --fork NAME.")
		}
	}
	return nil
}
