package generation

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
)

// The reasons why a data directory must not take part in its cluster.
var (
	ErrRolledBack  = errors.New("the data directory is older than the cluster knows it")
	ErrCopy        = errors.New("the data directory is a copy")
	ErrOverwritten = errors.New("acknowledged writes may be lost")
)

// ErrStalePeer says that the peer, not this node, has the stale directory. The peer detects that itself when it dials.
var ErrStalePeer = errors.New("the peer's data directory contradicts the cluster")

// Greeting is what a node sends to a peer in a hello. The zero value is a query without any effect on the peer.
type Greeting struct {
	Vector Vector `json:"vector"`
	// Leaving asks the peer to advance its generation before it answers. The node that is stopping can later detect
	// every snapshot of that peer which was taken while this node ran.
	Leaving bool `json:"leaving"`
}

// Report is a peer's answer to a greeting.
type Report struct {
	Node    catalog.NodeID `json:"node"`
	Address string         `json:"address"` // the peer's Raft address
	// Caller is the Raft address that the peer's metadata has for the caller, "" if unknown.
	Caller string `json:"caller"`
	// Removed says that the caller was removed from the cluster.
	Removed bool `json:"removed"`
	// Confirmed says that the peer has reached a quorum since its start.
	Confirmed bool `json:"confirmed"`
	// Vector is nil for a peer of release 0.4.
	Vector Vector `json:"vector"`
}

// Verify compares the tracker's vector with the answer of a peer that this node has dialed. Incoming hellos are not
// verified, because the caller may be a copy of any node. address is this node's Raft address.
//
// sent is what Vector returned before the hello. The peer's own history in it was durable by then, so the peer cannot
// look stale merely because it has advanced since its answer.
func (t *Tracker) Verify(address string, sent Vector, peer Report) error {
	if peer.Vector == nil {
		return nil
	}
	known := t.Vector()
	elsewhere := peer.Caller != "" && peer.Caller != address
	copied := fmt.Errorf("%w: node %d has since run from another directory at %s, according to node %d", ErrCopy, t.node, peer.Caller, peer.Node)
	if node, ok := known.firstDiverged(peer.Vector); ok {
		switch {
		case elsewhere:
			return copied
		case known[node].last().Began >= peer.Vector[node].last().Began:
			return fmt.Errorf("%w: node %d knows of changes from before node %d was restored from an older copy, which may be lost", ErrStalePeer, peer.Node, node)
		case peer.Removed:
			return nil
		}
		return fmt.Errorf("%w: while this worker was down, node %d was started from an older copy of its data directory, and formed a majority without it", ErrOverwritten, node)
	}
	switch {
	case peer.Removed:
	case known[t.node].compare(peer.Vector[t.node]) == behind:
		if elsewhere {
			return copied
		}
		return fmt.Errorf("%w: node %d has seen a later generation of node %d", ErrRolledBack, peer.Node, t.node)
	case peer.Vector[peer.Node].compare(sent[peer.Node]) == behind:
		return fmt.Errorf("%w: the directory of node %d was rolled back", ErrStalePeer, peer.Node)
	}
	return nil
}

// firstDiverged returns the lowest node id whose history has diverged between two vectors.
func (v Vector) firstDiverged(other Vector) (catalog.NodeID, bool) {
	for _, node := range slices.Sorted(maps.Keys(v)) {
		if v[node].compare(other[node]) == diverged {
			return node, true
		}
	}
	return 0, false
}
