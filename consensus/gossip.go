package consensus

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"skein/consensus/internal/generation"
	"skein/consensus/internal/syncutil"
	"skein/consensus/internal/transport"
	"skein/internal/metastore"
)

const (
	// generationEvery is how often a node advances its generation. A younger snapshot may go unnoticed.
	generationEvery = time.Second
	// gossipPeers bounds the peers that a node greets each time.
	gossipPeers = 4
	// leaveTimeout bounds the last round, and thus by how much a lost peer delays a stop.
	leaveTimeout = 250 * time.Millisecond
)

// gossip exchanges generations with the peers, and finds those whose stored address is wrong.
type gossip struct {
	guard    *volumeGuard
	identify identifyFunc
	book     *transport.AddressBook
	metadata func() *metastore.MetaSnapshot
	// configured lists the Raft addresses that the settings give a node.
	configured func(metastore.NodeInfo) []string
}

// run makes rounds until ctx ends, and then a last one.
func (g *gossip) run(ctx context.Context) {
	g.round(ctx, g.peers(), false)
	for syncutil.Sleep(ctx, generationEvery) {
		peers := g.peers()
		rand.Shuffle(len(peers), func(i, k int) { peers[i], peers[k] = peers[k], peers[i] })
		g.round(ctx, peers[:min(len(peers), gossipPeers)], false)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	g.round(ctx, g.peers(), true)
	g.guard.logWriteError(g.guard.Flush())
}

func (g *gossip) peers() []metastore.NodeInfo {
	return slices.DeleteFunc(g.metadata().InUse(), func(n metastore.NodeInfo) bool { return n.ID == g.guard.node || g.book.IsLost(n.ID) })
}

// confirm begins the process's run, after it has reached a quorum. When it returns, the peers that answer have
// stored that, so they can tell every earlier snapshot from the current directory.
func (g *gossip) confirm(ctx context.Context) {
	g.guard.confirmed.Store(true)
	g.round(ctx, g.peers(), false)
}

// round advances the generation, and greets some peers.
func (g *gossip) round(ctx context.Context, peers []metastore.NodeInfo, leaving bool) {
	if len(peers) == 0 || g.guard.failed.Load() {
		return
	}
	g.guard.advance()
	var all sync.WaitGroup
	for _, n := range peers {
		all.Go(func() { g.greet(ctx, n, leaving) })
	}
	all.Wait()
}

// greet exchanges generations with a node. If that is not at its known address, it looks where the settings have it.
func (g *gossip) greet(ctx context.Context, n metastore.NodeInfo, leaving bool) {
	ask := func(address string, tell generation.Greeting) (generation.Report, bool) {
		ctx, cancel := context.WithTimeout(ctx, greetTimeout)
		defer cancel()
		peer, err := g.identify(ctx, address, tell)
		return peer, err == nil && peer.Node == n.ID
	}
	known, sent := g.book.Address(n.ID), g.guard.Vector()
	if peer, ok := ask(known, generation.Greeting{Vector: sent, Leaving: leaving}); ok && g.guard.Check(sent, peer) == nil || leaving {
		return
	}
	for _, address := range g.configured(n) {
		if address == known {
			continue
		}
		// Whoever is there may belong to a copy, so it learns nothing, and cannot stop this node.
		if peer, ok := ask(address, generation.Greeting{}); ok && !peer.Removed && g.guard.Verify(g.guard.address, sent, peer) == nil {
			g.guard.log.Warn("found a worker at its configured address instead of the stored one", "peer", uint64(n.ID), "raft", address, "stored", known)
			g.book.Set(n.ID, address)
			return
		}
	}
}
