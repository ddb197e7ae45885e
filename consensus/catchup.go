package consensus

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
)

const (
	// catchUpReads bounds the replicas that catchUp waits for concurrently.
	catchUpReads = 64
	catchUpPause = 20 * time.Millisecond
)

// catchUp waits until no local replica is behind its group. CatchingUp returns nil from then on.
func (n *Node) catchUp(ctx context.Context) {
	var tablets []catalog.TabletID
	metastore.EachTable(n.meta.Local(), func(t *catalog.Table) {
		for i := range t.Tablets {
			if metastore.HasReplica(&t.Tablets[i], n.identity.Node) {
				tablets = append(tablets, t.Tablets[i].ID)
			}
		}
	})
	n.behind.Store(int64(len(tablets)))
	var all errgroup.Group
	all.SetLimit(catchUpReads)
	for _, id := range tablets {
		all.Go(func() error {
			for n.host.isBehind(ctx, id) && syncutil.Sleep(ctx, catchUpPause) {
			}
			n.behind.Add(-1)
			return nil
		})
	}
	_ = all.Wait() // never fails
	n.caughtUp.Store(ctx.Err() == nil)
}

// isBehind reports whether a local replica has yet to apply entries that its group has committed. A replica that has
// failed, was removed, lacks disk space or has no quorum does not count as behind, because waiting would not help it.
func (h *Host) isBehind(ctx context.Context, id catalog.TabletID) bool {
	r, started := h.replicas.get(id)
	switch {
	case h.Space().Low:
		return false
	case !started:
		table := h.Meta().Local().TableOf(id)
		if table == nil || h.replicas.isUnopened(id) {
			return false
		}
		tablet, ok := table.Tablet(id)
		return ok && metastore.HasReplica(tablet, h.cfg.NodeID)
	case r.health() != nil:
		return false
	case r.singleReplica.Load() || !r.isOpen():
		return !r.isOpen()
	}
	if asleep, behind := r.sleeper.behind(); asleep {
		return behind
	}
	ctx, cancel := context.WithTimeout(FailFast(ctx), minTimeout)
	defer cancel()
	return r.checkQuorum(ctx) == nil && r.readIndex(ctx) != nil
}

// CatchingUp returns nil once the local replicas have applied everything that their groups had committed when the node
// became Ready. Stopping another worker before then would stall those groups.
func (n *Node) CatchingUp() error {
	if n.caughtUp.Load() || n.cfg.Standalone {
		return nil
	}
	return fmt.Errorf("this worker is catching up after its start; replicas that are behind: %d", n.behind.Load())
}
