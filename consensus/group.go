package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftio"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
)

// group is the part of a local replica that tablets and the meta group share: its leader, as dragonboat's events report
// it, and its life cycle, as the state machine reports it.
type group struct {
	host    *Host
	id      uint64 // dragonboat's shard id
	replica uint64
	log     *slog.Logger
	// nodes returns the nodes of the members by replica id. It is set before the start.
	nodes func() map[uint64]catalog.NodeID

	leader  atomic.Pointer[raftio.LeaderInfo]
	changed syncutil.Notifier // signals a change of the leader or the life cycle
	// leaderless describes the latest period without a known leader.
	leaderless atomic.Pointer[leaderless]

	opened  chan struct{} // closed once the state machine is open
	closed  chan struct{} // closed once the state machine is closed
	stopc   <-chan struct{}
	failure atomic.Pointer[error]
	removed atomic.Int64 // when the group removed this replica, in Unix nanoseconds; 0 while it is a member

	// singleReplica enables the fast path of a group with one member: reads need no lease and no ReadIndex, the log
	// retains nothing for followers, and it is read while asleep. The path relies on two invariants:
	//
	//   - Every acknowledged write was applied here. After a start, that holds only once the replica has replayed its
	//     log, which caughtUp records. Until then singleReplica itself comes from metadata that may be stale, so
	//     readIndex verifies it against the Raft membership.
	//   - No other replica can commit. leaveSingleReplicaMode clears the flag and logs a lease over all served reads
	//     before a second member is added. Otherwise a later leader could commit below those reads.
	//
	// Once cleared, the flag stays false for as long as this value exists.
	singleReplica atomic.Bool
	caughtUp      atomic.Bool
	// learner says that the replica joined its group without a vote. onlyVoter says that it is the only voter of a
	// group that may grow. Both are set before the start.
	learner, onlyVoter bool

	quiescence quiescence
	sleeper    sleeper

	// releaseLease, if not nil, is called before a leadership transfer. Proposals wait for the transfer until paused
	// (in Unix nanoseconds), or until the leader is no longer pausedBy.
	releaseLease func(context.Context) error
	paused       atomic.Int64
	entries      atomic.Uint64 // batches of entries applied since the start
	pausedBy     atomic.Uint64

	// installed counts the snapshots that brought this replica up to date.
	installed atomic.Uint64
	// streaming counts the snapshots that this replica is sending, and streams counts the finished attempts.
	streaming atomic.Int64
	streams   atomic.Uint64

	// logBytes is the log's growth since the last truncation by size, and truncateIndex is where the next one will end.
	// Only the state machine's Update and RecoverFromSnapshot use them.
	logBytes      int64
	truncateIndex uint64
	order         applyOrder
}

func newGroup(h *Host, id, replica uint64, log *slog.Logger) *group {
	g := &group{
		host: h, id: id, replica: replica, log: log,
		opened: make(chan struct{}), closed: make(chan struct{}), quiescence: quiescence{lockCh: make(chan struct{}, 1)},
	}
	g.quiescence.group, g.sleeper.group = g, g
	g.leaderless.Store(&leaderless{since: time.Now()})
	return g
}

// open records that the state machine has opened at an applied index. It is called again after each quiescence.
func (g *group) open(stopc <-chan struct{}, applied uint64) {
	g.stopc = stopc
	g.order = applyOrder{last: applied}
	if !g.isOpen() {
		close(g.opened)
	}
	g.notify()
	g.log.Debug("state machine opened", "applied", applied)
}

// Close implements part of statemachine.IOnDiskStateMachine.
func (g *group) Close() error {
	select {
	case <-g.closed:
	default:
		close(g.closed)
	}
	g.notify()
	return nil
}

// notify wakes the goroutines that wait for a change of this group or of the host.
func (g *group) notify() {
	g.changed.Notify()
	g.host.changed.Notify()
}

// err is the failure that stopped the replica, wrapping ErrReplicaFailed.
func (g *group) err() error {
	if failed := g.failure.Load(); failed != nil {
		return *failed
	}
	return nil
}

// fail stops the replica from within its state machine, and returns once the stop has begun.
//
// dragonboat offers no way to fail one replica: it ends the process if a state machine returns an error, and otherwise
// continues with the next entry. So fail requests the stop in the background, and blocks the state machine until
// dragonboat has begun it. After that, nothing is applied or snapshotted, so the failed entry is never skipped.
func (g *group) fail(what string, cause error) {
	err := fmt.Errorf("%w: %s: %w", ErrReplicaFailed, what, cause)
	if !g.failure.CompareAndSwap(nil, &err) {
		return
	}
	g.log.Error("replica stops: its state machine failed", "during", what, "error", cause)
	g.notify()
	g.host.background(func(ctx context.Context) {
		if g.quiescence.lock(ctx) == nil { // Otherwise the host is closing.
			g.quiescence.unpark(ctx) // A failed replica is never parked again.
			g.quiescence.unlock()
		}
		if err := g.host.raft.StopReplica(g.id, g.replica); err != nil {
			g.log.Debug("stopping failed replica", "error", err)
		}
	})
	<-g.stopc
}

// failEntries marks entries as not applied, so that their proposers get the replica's failure.
func failEntries(entries []sm.Entry) []sm.Entry {
	for i := range entries {
		entries[i].Result = sm.Result{Value: resultFailed}
	}
	return entries
}

// Values of statemachine.Result.Value. dragonboat treats 0 without data as a rejection.
const (
	resultApplied = 1
	resultFailed  = 2
)

// recordApplied accounts for applied entries. Each time the log has grown by Config.LogBytes, it starts a truncation
// that retains about half of those bytes for lagging followers. A single replica truncates more often and retains
// nothing. dragonboat itself truncates by the number of entries.
func (g *group) recordApplied(index uint64, bytes int) {
	g.order.assertNext(g.id, index)
	g.entries.Add(1)
	limit := g.host.cfg.LogBytes
	g.logBytes += int64(bytes)
	switch {
	case g.singleReplica.Load():
		limit, g.truncateIndex = singleReplicaLogBytes(limit, bytes), allApplied
	case g.truncateIndex == 0 && g.logBytes >= limit/2:
		g.truncateIndex = index
	}
	if g.logBytes < limit {
		return
	}
	keepAfter := g.truncateIndex
	g.logBytes, g.truncateIndex = 0, 0
	g.host.background(func(ctx context.Context) {
		// dragonboat applies no entry while a truncation syncs the store. Syncing first keeps that pause short.
		if bytes > bulkEntryBytes {
			_ = g.host.cfg.Store.Sync() // The next sync returns the same error.
		}
		g.truncateLog(ctx, keepAfter)
	})
}

// bulkEntryBytes is the size above which a log entry is taken for a part of a bulk load.
const bulkEntryBytes = memtableSize / 16

// singleReplicaLogBytes returns the growth at which a group of one replica truncates its log.
//
// Entries that are deleted in the log store's memtable are never flushed, which saves one write of each row. The last
// entries outlive a truncation and are written twice more, so an early one does not pay after a large entry.
func singleReplicaLogBytes(configured int64, lastApplied int) int64 {
	if lastApplied > bulkEntryBytes {
		return configured / 4
	}
	return min(configured/4, memtableSize/2)
}

// allApplied makes truncateLog delete all applied entries. dragonboat would ignore the applied index itself.
const allApplied = 0

// truncateLog syncs the state machine and deletes the log up to an index.
func (g *group) truncateLog(ctx context.Context, upTo uint64) {
	const timeout = time.Minute
	if g.acquire(ctx) != nil {
		return
	}
	defer g.release()
	request, err := g.host.raft.RequestSnapshot(g.id, dragonboat.SnapshotOption{
		OverrideCompactionOverhead: true,
		CompactionIndex:            upTo,
	}, timeout)
	if err != nil {
		// The replica is stopping or busy with another snapshot. The next truncation covers these entries too.
		g.log.Debug("log truncation not started", "error", err)
		return
	}
	select {
	case result := <-request.ResultC():
		g.log.Debug("log truncation ended", "upto", upTo, "done", result.Completed())
	case <-ctx.Done():
	}
}

// leaderReplica is the group's leader as far as this replica knows, 0 for none. A sleeping group's leader is presumed.
func (g *group) leaderReplica() uint64 {
	if presumed := g.sleeper.presumed.Load(); presumed != nil {
		return *presumed
	}
	return g.raftLeader().LeaderID
}

// raftLeader is the leader and the term that dragonboat has last reported.
func (g *group) raftLeader() raftio.LeaderInfo {
	if info := g.leader.Load(); info != nil {
		return *info
	}
	return raftio.LeaderInfo{}
}

func (g *group) isOpen() bool {
	select {
	case <-g.opened:
		return true
	default:
		return false
	}
}

func (g *group) leads() bool { return g.leaderReplica() == g.replica }

// shardInfo returns the local replica's view of its group. Its Nodes are the voters as of the last applied membership
// change.
func (g *group) shardInfo() (known dragonboat.ShardInfo, ok bool) {
	info := g.host.raft.GetNodeHostInfo(dragonboat.NodeHostInfoOption{SkipLogInfo: true})
	if info == nil {
		return known, false
	}
	at := slices.IndexFunc(info.ShardInfoList, func(shard dragonboat.ShardInfo) bool { return shard.ShardID == g.id })
	if at < 0 || info.ShardInfoList[at].ReplicaID != g.replica {
		return known, false
	}
	return info.ShardInfoList[at], true
}
