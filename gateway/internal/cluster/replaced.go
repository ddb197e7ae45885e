package cluster

import (
	"context"
	"errors"
	"sync/atomic"

	"skein/flightproto"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// recoveredGap is far more versions than a recovery of the meta group can lose, and fewer than the recovery then skips.
const recoveredGap = 500_000

// These errors stop a gateway from serving until it is restarted, because it would confuse the tables of two different
// histories.
var (
	errOtherCluster = sqlstate.New(sqlstate.CannotConnectNow, "the workers belong to another cluster than the one that this gateway has served").
			WithHint("If all workers have lost their data, restore a backup. Restart this gateway to serve the new cluster.")
	errWentBack = sqlstate.New(sqlstate.CannotConnectNow, "the workers have older metadata than this gateway has served").
			WithHint("If their data directories were restored from a copy, restart this gateway.")
)

// errNoMetadata rejects the empty answer that a worker of release 0.4 gives to any read while it looks for the other
// founders. That answer says nothing about the quorum.
var errNoMetadata = flightproto.WithReason(flightproto.Unavailable,
	sqlstate.New(sqlstate.CannotConnectNow, "a worker has no metadata yet").WithHint("Retry in a moment."))

// replacement notes that the workers no longer run the cluster whose metadata the gateway has.
type replacement struct {
	// other holds while workers answer, and all of them belong to another cluster.
	other atomic.Bool
	// lost is the gateway's metadata version when a quorum first returned an older one, or 0.
	lost atomic.Uint64
}

// err returns why the metadata of a version must not be served. After lost metadata, only a recovery lets the gateway
// continue.
func (r *replacement) err(version uint64) error {
	switch lost := r.lost.Load(); {
	case r.other.Load():
		return errOtherCluster
	case lost != 0 && version < lost+recoveredGap:
		return errWentBack
	}
	return nil
}

// check returns an error unless a reply continues the metadata that was known before the request.
func (r *replacement) check(known, reply *metastore.MetaSnapshot, ofQuorum bool) error {
	if !sameCluster(known, reply) {
		return errOtherCluster
	}
	if ofQuorum && reply.Version == 0 && known.Version != 0 {
		return errNoMetadata
	}
	if r.other.Store(false); ofQuorum && reply.Version < known.Version {
		r.lost.Store(known.Version)
	}
	return r.err(max(known.Version, reply.Version))
}

// sameCluster compares the ids. A cluster that is founded again with the same members has the same id, but other data directories.
func sameCluster(a, b *metastore.MetaSnapshot) bool {
	if a.ClusterID != "" && b.ClusterID != "" && a.ClusterID != b.ClusterID {
		return false
	}
	if len(a.Nodes) == 0 {
		return true
	}
	founder := a.Nodes[0]
	same, ok := b.Node(founder.ID)
	return !ok || founder.Incarnation == "" || same.Incarnation == "" || same.Incarnation == founder.Incarnation
}

// verifyCluster finds out whether the workers still run the gateway's cluster. It reports false if none has answered.
func (c *Client) verifyCluster(ctx context.Context) (answered bool) {
	other := false
	for _, addr := range c.addresses() {
		asking, cancel := context.WithTimeout(ctx, quorumTimeout)
		err := c.refreshAt(asking, []string{addr}, false)
		cancel()
		if err == nil || errors.Is(err, errWentBack) {
			return err == nil
		}
		other = other || errors.Is(err, errOtherCluster)
	}
	if other && !c.snapshots.replaced.other.Swap(true) {
		c.log.Error("this gateway serves nothing", "err", errOtherCluster)
	}
	return false
}
