package consensus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/sqlstate"
	"skein/storage"
)

// ErrNoRoom is returned for new rows of a tablet that lacks a majority of replicas with disk space.
var ErrNoRoom = errors.New("not enough disk space")

// AdmitRows returns error 53100 unless this node may propose new rows to a tablet. If the error is not ErrNoRoom, only
// this node is full, and the caller may try another replica's node.
//
// A minority of the replicas may fill up and stop. A majority must not, because the tablet could then be neither read
// nor emptied.
func (h *Host) AdmitRows(id catalog.TabletID) error { return h.admission.admitRows(id) }

// admission decides which rows, log entries and snapshots a node accepts when disk space is short. It saves the node's
// disk reserve for the groups that would lose their quorum without this node.
type admission struct {
	space      *diskSpace
	replicas   *replicaSet
	background func(func(context.Context)) // see Host.background

	// recentBulk estimates the bytes of received bulk entries that are not yet in both the log and the store.
	recentBulk atomic.Int64
}

// tick decays recentBulk by an eighth.
func (a *admission) tick() { a.recentBulk.Add(-a.recentBulk.Load() / 8) }

func (a *admission) admitRows(id catalog.TabletID) error {
	if r, ok := a.replicas.get(id); ok && !r.unreplicated() && a.space.anyLow(r) {
		if withSpace, low := a.space.membersBySpace(r); len(low) > 0 && len(withSpace) <= len(r.memberNodes())/2 {
			var nodes []string
			for _, node := range low {
				nodes = append(nodes, fmt.Sprintf("worker %d has %d MiB free", node, a.space.of(node).Free>>20))
			}
			space := a.space.of(low[0])
			return sqlstate.New(sqlstate.DiskFull, "%w: tablet %d accepts no new rows, because only %d of its %d replicas are on reachable workers with space (%s)",
				ErrNoRoom, id, len(withSpace), len(r.memberNodes()), strings.Join(nodes, ", ")).
				WithHint("Leave at least %d MiB free on the data volumes of these workers, or add workers. DELETE, TRUNCATE, DROP TABLE and VACUUM still work.", (space.Free-space.Room)>>20)
		}
	}
	return a.space.volume.CheckSpaceFor(lowWatermark)
}

// bulkMessage is the size from which a message with log entries counts as part of a bulk load.
const bulkMessage = 512 << 10

// bulkMargin is the space that bulk loads leave free beyond the reserve, for small writes to other tablets.
const bulkMargin = 32 << 20

// refuseEntries reports whether to drop a message of a bulk load because it would eat into the node's reserve. The
// check runs on receipt because a follower stores its log well ahead of applying it. By the time it applied the first
// entry that does not fit, the log would have used up the reserve and stopped all other replicas too.
//
// If the message alone does not fit, the replica stops. If it would fit without the other recent messages, it is only
// dropped, and the leader retransmits it.
func (a *admission) refuseEntries(m *raftpb.Message) bool {
	var size int64
	for i := range m.Entries {
		size += int64(len(m.Entries[i].Cmd))
	}
	if size < bulkMessage {
		return false
	}
	recent := a.recentBulk.Add(size)
	r, ok := a.replicas.get(catalog.TabletID(m.ShardID))
	if !ok || a.space.volume.CheckSpaceFor(bulkMargin+2*recent) == nil {
		return false
	}
	if withSpace, _ := a.space.membersBySpace(r); len(withSpace) <= len(r.memberNodes())/2 {
		return false // The group needs this replica for its quorum.
	}
	a.recentBulk.Add(-size)
	if cause := a.space.volume.CheckSpaceFor(bulkMargin + 2*size); cause != nil && r.err() == nil && !r.halting.Swap(true) {
		a.background(func(ctx context.Context) { r.halt(ctx, "receiving a bulk load", cause) })
	}
	return true
}

// admitChunk reports whether there is space for a chunk of an incoming snapshot. A snapshot needs twice its size:
// dragonboat writes it to a file, and the store then installs a copy. A replica without that space stops, so that the
// leader does not resend the snapshot forever.
func (a *admission) admitChunk(chunk *raftpb.Chunk) bool {
	r, ok := a.replicas.get(catalog.TabletID(chunk.ShardID))
	if !ok {
		return true // The meta group's snapshot is small.
	}
	var missing int64 // estimated bytes of the file that are still to come
	if chunk.ChunkId == 0 {
		r.received.Store(0)
		missing = a.space.reportedBytes(r.tabletID)
	}
	received := r.received.Add(int64(len(chunk.Data)))
	cause := a.space.volume.CheckSpaceFor(max(2*missing, received))
	if cause != nil && r.snapshotSpace.CompareAndSwap(0, 2*max(missing, received, 1)) {
		a.background(func(ctx context.Context) { r.halt(ctx, "receiving a snapshot", cause) })
	}
	return cause == nil
}

// protectReserve returns error 53100 if a replica could apply rows only by using the node's reserve, although the other
// members with space form a quorum. The error stops the replica, and saves the reserve for the groups that need this
// node.
func (a *admission) protectReserve(id catalog.TabletID, commands []storage.Command) error {
	r, ok := a.replicas.get(id)
	if !ok || len(r.memberNodes()) == 1 || storage.RowBytes(commands) == 0 {
		return nil
	}
	if full := a.space.volume.CheckSpace(); full != nil && !a.space.mayBeNeeded(r) {
		return full
	}
	return nil
}

// halt is group.fail for a caller outside the state machine. It records the failure only after the replica has stopped,
// because Update would otherwise skip entries that dragonboat counts as applied.
func (r *replica) halt(ctx context.Context, what string, cause error) {
	if err := r.stop(ctx); err != nil {
		r.log.Debug("stopping a replica", "error", err)
		return
	}
	select {
	case <-r.closed:
	case <-ctx.Done():
		return
	}
	err := fmt.Errorf("%w: %s: %w", ErrReplicaFailed, what, cause)
	if r.failure.CompareAndSwap(nil, &err) {
		r.log.Error("replica stops: it has no disk space", "during", what, "error", cause)
		r.notify()
	}
}
