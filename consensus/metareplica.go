package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
	"skein/consensus/internal/metagroup"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
)

// successorTimeout is how long a request waits for the replica that follows a demoted one.
const successorTimeout = 3 * time.Second

const (
	metaDemoted   faultPoint = "meta demoted"    // the demoted replica has stopped
	metaLogCopied faultPoint = "meta log copied" // both ids have a log
)

// metaReplica runs the local replica of the meta group. After a demotion it restarts the replica as a learner, under the
// node's next id. The learner keeps the log and the records, so the local metadata never goes back in time.
type metaReplica struct {
	meta *Meta
	// addressed is the highest id to which a peer has sent a message. The group adds an id only after it has removed the
	// former one, so this is how a node usually learns of its demotion.
	addressed atomic.Uint64
	changed   syncutil.Notifier // signals a new value of addressed, or a new group
}

// storedLogs lists the host's logs. It lists none in the simulation, which demotes no voters.
func (r *metaReplica) storedLogs() ([]raftio.NodeInfo, error) {
	if shared := r.meta.host.logs.shared; shared != nil {
		return shared.ListNodeInfo()
	}
	return nil, nil
}

// start starts the replica that has the latest log, and deletes the logs of earlier ones.
func (r *metaReplica) start(ctx context.Context) error {
	h, machine := r.meta.host, r.meta.sm
	logs, err := r.storedLogs()
	if err != nil {
		return fmt.Errorf("listing the Raft logs: %w", err)
	}
	g := newGroup(h, catalog.MetaGroupID, metagroup.StoredID(h.cfg.NodeID, logs), h.log.With("group", "meta"))
	for _, log := range logs {
		if log.ShardID == g.id && log.ReplicaID != g.replica {
			r.deleteLog(ctx, log.ReplicaID)
		}
	}
	found := r.configure(g)
	former := machine.running.Swap(g)
	defer r.changed.Notify()
	if err := h.startGroup(ctx, g, found, machine.records.Applied(), machine); err != nil {
		machine.running.Store(former)
		return fmt.Errorf("starting the meta group: %w", err)
	}
	select {
	case <-g.opened:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("opening the meta group: %w", context.Cause(ctx))
	}
}

func (r *metaReplica) deleteLog(ctx context.Context, replica uint64) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	if err := r.meta.host.raft.SyncRemoveData(ctx, catalog.MetaGroupID, replica); err != nil {
		r.meta.host.log.Warn("a former log of the meta group stays until the next start", "error", err)
	}
}

// configure sets a replica's role, and returns how it enters the group.
func (r *metaReplica) configure(g *group) founding {
	m, founders := r.meta, r.meta.founding.Founders
	g.nodes = func() map[uint64]catalog.NodeID {
		voters := map[uint64]catalog.NodeID{}
		for _, id := range m.members() {
			voters[id] = metagroup.Node(id)
		}
		return voters
	}
	g.learner = founders == nil || g.replica != uint64(m.host.cfg.NodeID)
	if g.learner {
		return founding{}
	}
	alone := m.founding.Standalone && len(founders) == 1
	g.singleReplica.Store(alone)
	g.onlyVoter = !alone && len(founders) == 1 && countVoters(m.Local()) <= 1
	found := founding{strict: true, members: make(map[uint64]dragonboat.Target, len(founders))}
	for _, id := range founders {
		found.members[uint64(id)] = m.host.book.Target(id)
	}
	return found
}

// observe notes the addressee of a Raft message.
func (r *metaReplica) observe(to uint64) {
	known := r.addressed.Load()
	if to > known && metagroup.Node(to) == r.meta.host.cfg.NodeID && r.addressed.CompareAndSwap(known, to) {
		r.changed.Notify()
	}
}

// successor returns the id that follows a demoted replica. It returns 0 for any other, and for one that has failed.
func (r *metaReplica) successor(g *group) uint64 {
	if g.err() != nil {
		return 0
	}
	if addressed := r.addressed.Load(); addressed > g.replica {
		return addressed
	}
	if own, _ := r.meta.Local().Node(r.meta.host.cfg.NodeID); g.removed.Load() == 0 || own.State == metastore.NodeRemoved {
		return 0
	}
	return metagroup.NextID(g.replica)
}

// run rejoins after each demotion, until ctx ends.
func (r *metaReplica) run(ctx context.Context) {
	for ctx.Err() == nil {
		g := r.meta.sm.group()
		addressed, stopped := r.changed.Next(), g.changed.Next()
		if id := r.successor(g); id != 0 {
			if err := r.rejoin(ctx, g, id); err != nil && ctx.Err() == nil {
				g.log.Warn("rejoining the meta group as a learner failed, will retry", "error", err)
				syncutil.Sleep(ctx, membershipInterval)
			}
			continue
		}
		select {
		case <-addressed:
		case <-stopped:
		case <-ctx.Done():
		}
	}
}

// rejoin replaces a demoted replica. If its log cannot be copied, it starts that replica again.
func (r *metaReplica) rejoin(ctx context.Context, old *group, id uint64) error {
	if err := r.checkInstalled(old); err != nil && !syncutil.IsClosed(old.closed) {
		return err // A stop would interrupt the installation.
	}
	if err := old.stop(ctx); err != nil {
		return err
	}
	select {
	case <-old.closed:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := old.err(); err != nil {
		return err
	}
	h := r.meta.host
	h.registry.Forget(old.id)
	h.reached(metaDemoted)
	err := errors.Join(r.checkInstalled(old), r.meta.sm.records.Sync())
	if err == nil {
		err = h.logs.shared.CopyLog(ctx, old.id, old.replica, id)
		h.reached(metaLogCopied)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err = errors.Join(err, r.start(ctx)); err == nil {
		old.log.Info("this node has lost its vote in the meta group, and continues as a learner")
	}
	return err
}

// checkInstalled fails while the records lack the last snapshot that a replica has received.
func (r *metaReplica) checkInstalled(g *group) error {
	snapshot, err := r.meta.host.logs.shared.GetSnapshot(g.id, g.replica)
	if err == nil && snapshot.OnDiskIndex > r.meta.Applied() {
		return fmt.Errorf("%w: the snapshot of entry %d is not installed yet", ErrNotReady, snapshot.Index)
	}
	return err
}

// do runs a request, and repeats it if a demotion has interrupted it.
func (r *metaReplica) do(ctx context.Context, request func(*group) error) error {
	for {
		g := r.meta.sm.group()
		starting := !g.isOpen()
		err := request(g)
		if !errors.Is(err, ErrNotReady) || !starting && r.successor(g) == 0 || !r.awaitOpen(ctx) {
			return err
		}
	}
}

// awaitOpen reports whether a replica that is not demoted is open within successorTimeout.
func (r *metaReplica) awaitOpen(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, successorTimeout)
	defer cancel()
	for {
		changed := r.changed.Next()
		if g := r.meta.sm.group(); g.isOpen() && r.successor(g) == 0 {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
