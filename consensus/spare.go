package consensus

import (
	"reflect"

	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
)

// spareKeeper keeps the datadir.Spare current. One goroutine uses it at a time.
type spareKeeper struct{ written datadir.Spare }

func (k *spareKeeper) update(n *Node) {
	if k == nil {
		return
	}
	spare := datadir.Spare{Identity: n.identity, Version: *n.noted.Load()}
	spare.Generations = n.guard != nil && (k.written.Generations || generation.Exists(n.cfg.DataDir))
	for _, node := range n.meta.Local().InUse() {
		if node.ID != n.identity.Node {
			spare.Peers = append(spare.Peers, node.FlightAddress)
		}
	}
	if reflect.DeepEqual(spare, k.written) {
		return
	}
	if err := datadir.WriteSpare(n.cfg.DataDir, spare); err != nil {
		n.log.Warn("writing the spare copy of the node's identity failed, will retry", "error", err)
		return
	}
	k.written = spare
}

// StoredPeers returns the Flight addresses of a stopped node's peers. See [datadir.Peers].
func StoredPeers(dir string, id Identity) []string { return datadir.Peers(dir, id) }
