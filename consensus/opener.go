package consensus

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/internal/metastore"
)

// opener opens the replicas that a host has stored before its start. It opens them one by one in the background, and any
// one at once when a request names it. A node with thousands of tablets thus serves before it has read them all.
type opener struct {
	host   *Host
	failed func()             // asks the reconciler to retry
	order  []catalog.TabletID // from postpone until begin
	begun  chan struct{}      // closed by begin

	left    atomic.Int64 // the length of pending
	mu      sync.Mutex
	pending map[catalog.TabletID]placedReplica
}

// Opening returns the number of stored replicas that the host has yet to open after its start. Tablets does not list them.
func (h *Host) Opening() int { return int(h.opener.left.Load()) }

// A start does not postpone the eagerReplicas largest replicas, nor any of eagerBytes or more. The first plans need their
// statistics.
const (
	eagerReplicas = 64
	eagerBytes    = 4 << 20
)

// postpone takes over those replicas of a starting host that can wait, and returns the others. Call it once.
func (o *opener) postpone(snapshot *metastore.MetaSnapshot, local []placedReplica, failed func()) (eager []placedReplica) {
	h := o.host
	if len(local) <= eagerReplicas || h.logs.shared == nil {
		return local
	}
	bytes := map[catalog.TabletID]int64{}
	for _, reports := range snapshot.Reports {
		for _, r := range reports {
			if r.Bytes > 0 {
				bytes[r.Tablet] = r.Bytes
			}
		}
	}
	slices.SortFunc(local, func(a, b placedReplica) int {
		return cmp.Or(cmp.Compare(bytes[b.running.ID], bytes[a.running.ID]), cmp.Compare(a.running.ID, b.running.ID))
	})
	pending, groupsSleep := make(map[catalog.TabletID]placedReplica, len(local)), h.sleepers.enabled()
	for i, r := range local {
		id := r.running.ID
		stored := h.replicas.logOwner(id) == metastore.ReplicaOn(r.running, h.cfg.NodeID).ID
		if i < eagerReplicas || bytes[id] >= eagerBytes || !stored || len(r.running.Replicas) > 1 && !groupsSleep {
			eager = append(eager, r)
		} else {
			pending[id], o.order = r, append(o.order, id)
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pending, o.failed = pending, failed
	o.left.Store(int64(len(pending)))
	return eager
}

// begin opens the postponed replicas in the background, the largest first. Call it once the others are started.
func (o *opener) begin() {
	order := o.order
	o.order = nil
	close(o.begun)
	o.host.background(func(ctx context.Context) {
		for i := 0; i < len(order) && ctx.Err() == nil; i++ {
			o.host.reached(replicaOpening)
			o.open(order[i])
		}
	})
}

// replicaOpening is reached before the background opens another replica.
const replicaOpening faultPoint = "opening"

func (o *opener) find(id catalog.TabletID) (r placedReplica, ok bool) {
	if o.left.Load() == 0 {
		return r, false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	r, ok = o.pending[id]
	return r, ok
}

// open returns when a replica is no longer pending.
func (o *opener) open(id catalog.TabletID) {
	if _, ok := o.find(id); !ok {
		return
	}
	h := o.host
	h.replicas.lifecycle.Lock()
	defer h.replicas.lifecycle.Unlock()
	if r, ok := o.find(id); ok && h.ctx.Err() == nil {
		if err := h.startReplica(h.ctx, r); err != nil && !permanentFailure(err) {
			o.failed()
		}
	}
}

// forget is called under the lifecycle lock whenever a replica is started or stopped. The registered descriptor may be
// outdated from then on, and must not bring back a replica that was removed.
func (o *opener) forget(id catalog.TabletID) {
	if _, ok := o.find(id); !ok {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if delete(o.pending, id); o.left.Add(-1) == 0 {
		o.pending = nil
	}
}

// running is replicaSet.running for a request, which does not wait for the background to open its replica.
func (h *Host) running(id catalog.TabletID) (*replica, error) {
	h.opener.open(id)
	return h.replicas.running(id)
}
