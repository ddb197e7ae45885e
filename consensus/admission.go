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

// ErrNoRoom refuses rows for a tablet that has no majority of replicas with disk space.
var ErrNoRoom = errors.New("not enough disk space")

// AdmitRows returns error 53100 unless this node may propose new rows to a tablet. If the
// error is not ErrNoRoom, another node with a replica may have the space.
//
// A minority of the replicas may fill up and stop. A majority must not, because the tablet
// could then be neither read nor emptied.
func (h *Host) AdmitRows(id catalog.TabletID) error { return h.admission.admitRows(id) }

// admission decides which rows, log entries and snapshots a node takes when disk space is short.
// It keeps the node's reserve for the groups that need this node for their majority.
type admission struct {
	space      *diskSpace
	replicas   *replicaSet
	background func(func(context.Context)) // see Host.background

	// recentBulk estimates the bytes of received bulk entries that are not stored twice yet.
	recentBulk atomic.Int64
}

// tick forgets a part of the recent bulk entries.
func (a *admission) tick() { a.recentBulk.Add(-a.recentBulk.Load() / 8) }

// admitRows is Host.AdmitRows.
func (a *admission) admitRows(id catalog.TabletID) error {
	if r, ok := a.replicas.get(id); ok && !r.unreplicated() && a.space.anyLow(r) {
		if withSpace, low := a.space.membersBySpace(r); len(low) > 0 && len(withSpace) <= len(r.memberNodes())/2 {
			var nodes []string
			for _, node := range low {
				nodes = append(nodes, fmt.Sprintf("worker %d has %d MiB free", node, a.space.of(node).Free>>20))
			}
			space := a.space.of(low[0])
			return sqlstate.New(sqlstate.DiskFull, "%w: tablet %d takes no rows, because only %d of its %d replicas are on reachable workers with space (%s)",
				ErrNoRoom, id, len(withSpace), len(r.memberNodes()), strings.Join(nodes, ", ")).
				WithHint("Leave at least %d MiB free on the data volumes of these workers, or add workers. DELETE, TRUNCATE, DROP TABLE and VACUUM still work.", (space.Free-space.Room)>>20)
		}
	}
	return a.space.volume.CheckSpaceFor(lowWatermark)
}

// bulkMessage is the size from which a message with log entries is part of a bulk load.
const bulkMessage = 512 << 10

// bulkMargin is what bulk loads leave free beyond the reserve, for the small writes to other tablets.
const bulkMargin = 32 << 20

// refuseEntries reports whether a message of a bulk load would take the node into its reserve. A
// follower stores its log well ahead of applying it. If it stopped only at the entry that finds
// the reserve reached, it would use up the reserve and stop all other replicas too.
//
// The replica stops if the message does not fit. If it only does not fit beside other recent
// ones, the leader sends it again.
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
		return false // Its group needs it.
	}
	a.recentBulk.Add(-size)
	if cause := a.space.volume.CheckSpaceFor(bulkMargin + 2*size); cause != nil && r.err() == nil && !r.halting.Swap(true) {
		a.background(func(ctx context.Context) { r.halt(ctx, "receiving a bulk load", cause) })
	}
	return true
}

// admitChunk reports whether there is space for a snapshot that is arriving. The Raft library
// writes it to a file, which takes as much again when it is installed. A replica without the
// space stops, so that the leader does not send the snapshot over and over.
func (a *admission) admitChunk(chunk *raftpb.Chunk) bool {
	r, ok := a.replicas.get(catalog.TabletID(chunk.ShardID))
	if !ok {
		return true // of the meta group, which is small
	}
	var missing int64 // of the file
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

// protectReserve returns error 53100 for rows that a replica could apply only with the node's
// reserve, if its group has a majority with space. The reserve is for the other groups.
func (a *admission) protectReserve(id catalog.TabletID, commands []storage.Command) error {
	if storage.RowBytes(commands) == 0 {
		return nil
	}
	full := a.space.volume.CheckSpace()
	if full == nil {
		return nil
	}
	if r, ok := a.replicas.get(id); !ok || a.space.mayBeNeeded(r) {
		return nil
	}
	return full
}

// halt is group.fail for a caller outside the state machine. It records the failure after the
// stop, so that the state machine passes over no entry.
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
