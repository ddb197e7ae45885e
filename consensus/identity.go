package consensus

import (
	"skein/catalog"
	"skein/consensus/internal/datadir"
)

// The identity of a node and the addresses of its peers. See [datadir.Identity].
type (
	Peer         = datadir.Peer
	Identity     = datadir.Identity
	IdentityNode = datadir.IdentityNode
)

// Reasons to refuse a data directory: it is locked, belongs to another node, or is
// empty.
var (
	ErrDirectoryInUse   = datadir.ErrDirectoryInUse
	ErrForeignDirectory = datadir.ErrForeignDirectory
	ErrNotProvisioned   = datadir.ErrNotProvisioned
)

// IdentityFile is the name of the file that marks a data directory.
const IdentityFile = datadir.IdentityFile

// Founder returns the identity of a node that bootstraps a cluster. See
// [datadir.Founder].
func Founder(cluster, clusterID string, node catalog.NodeID, members map[catalog.NodeID]Peer) (Identity, error) {
	return datadir.Founder(cluster, clusterID, node, members)
}

// Provision assigns an empty directory to a node. See [datadir.Provision].
func Provision(dir string, id Identity) (err error) { return datadir.Provision(dir, id) }

// ReadIdentity returns the identity in a data directory. See [datadir.ReadIdentity].
func ReadIdentity(dir string) (Identity, error) { return datadir.ReadIdentity(dir) }

// DiscardDirectory empties the directory of a removed node. See [datadir.Discard].
func DiscardDirectory(dir string, removed Identity) error { return datadir.Discard(dir, removed) }

// PrepareDirectory checks a directory before a worker of a set uses it. See [datadir.Prepare].
func PrepareDirectory(dir string) error { return datadir.Prepare(dir) }
