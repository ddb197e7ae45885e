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

// group is what the local replicas of all Raft groups have in common: their
// life cycle as told by the state machine and the library's events.
type group struct {
	host    *Host
	id      uint64 // Raft shard
	replica uint64
	log     *slog.Logger
	// nodes returns the nodes of the members by replica id. It is set before the start.
	nodes func() map[uint64]catalog.NodeID

	leader  atomic.Pointer[raftio.LeaderInfo]
	changed syncutil.Notifier // leader or life cycle
	// leaderless describes the last time at which the replica began to know no leader.
	leaderless atomic.Pointer[leaderless]

	opened  chan struct{} // closed once the state machine is open
	closed  chan struct{} // closed once the state machine is closed
	stopc   <-chan struct{}
	failure atomic.Pointer[error]
	removed atomic.Int64 // since when the group does without this replica, in Unix nanoseconds; 0 if it does not

	// singleReplica is set where the replica is the group's only one with a vote, until
	// another is about to join, and caughtUp once it has applied all that was
	// committed before it started. After a start lone may be wrong until then.
	singleReplica atomic.Bool
	caughtUp      atomic.Bool
	// learner and first are set before the start: the replica joined its group without
	// a vote; it is the only voter but may get company.
	learner, onlyVoter bool

	quiescence  quiescence
	unquiescing atomic.Bool // the replica rested and does not lead again yet

	// releaseLease, if not nil, is called before the leadership is handed over. paused is
	// until when (in Unix nanoseconds) proposals wait for that, and pausedBy the
	// leader then.
	releaseLease func(context.Context) error
	paused       atomic.Int64
	entries      atomic.Uint64 // groups of entries applied since the start
	pausedBy     atomic.Uint64

	// installed counts the snapshots that brought this replica up to date.
	installed atomic.Uint64
	// streaming counts the snapshots that this replica is sending, streams those that it has sent.
	streaming atomic.Int64
	streams   atomic.Uint64

	// logBytes and mark measure the log's growth; only Update touches them.
	logBytes      int64
	truncateIndex uint64
}

func newGroup(h *Host, id, replica uint64, log *slog.Logger) *group {
	g := &group{
		host: h, id: id, replica: replica, log: log,
		opened: make(chan struct{}), closed: make(chan struct{}), quiescence: quiescence{lockCh: make(chan struct{}, 1)},
	}
	g.leaderless.Store(&leaderless{since: time.Now()})
	return g
}

// open records that the state machine starts at an applied index, again if it rested.
func (g *group) open(stopc <-chan struct{}, applied uint64) {
	g.stopc = stopc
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

// notify wakes those who wait for this group and those who wait for any.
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

// fail stops the replica because of cause and returns once it is stopping. The
// library would end the process if a state machine returned an error, and go on
// if it did not: so the failing call asks for the stop and holds its entries
// back until the stop has begun, after which nothing is applied or snapshotted.
func (g *group) fail(what string, cause error) {
	err := fmt.Errorf("%w: %s: %w", ErrReplicaFailed, what, cause)
	if !g.failure.CompareAndSwap(nil, &err) {
		return
	}
	g.log.Error("replica stops: its state machine failed", "during", what, "error", cause)
	g.notify()
	g.host.background(func(ctx context.Context) {
		if g.quiescence.lock(ctx) == nil { // Otherwise the host is closing.
			g.unpark(ctx) // It is not parked again, because it has failed.
			g.quiescence.unlock()
		}
		if err := g.host.raft.StopReplica(g.id, g.replica); err != nil {
			g.log.Debug("stopping failed replica", "error", err)
		}
	})
	<-g.stopc
}

// failEntries marks entries as not applied. Those who wait for them are told.
func failEntries(entries []sm.Entry) []sm.Entry {
	for i := range entries {
		entries[i].Result = sm.Result{Value: resultFailed}
	}
	return entries
}

// Values of statemachine.Result.Value. The library treats 0 without data as a
// rejection.
const (
	resultApplied = 1
	resultFailed  = 2
)

// recordApplied accounts for applied entries and, each time the log has grown by the
// configured bytes, asks for a cut that keeps about half of that for followers
// that lag. Without followers it cuts more often and keeps nothing. Cuts by
// number of entries are the library's own.
func (g *group) recordApplied(index uint64, bytes int) {
	g.entries.Add(1)
	limit := g.host.cfg.LogBytes
	g.logBytes += int64(bytes)
	switch {
	case g.singleReplica.Load():
		limit /= singleReplicaLogDivisor
		g.truncateIndex = index
	case g.truncateIndex == 0 && g.logBytes >= limit/2:
		g.truncateIndex = index
	}
	if g.logBytes < limit {
		return
	}
	keepAfter := g.truncateIndex
	g.logBytes, g.truncateIndex = 0, 0
	g.host.background(func(ctx context.Context) { g.truncateLog(ctx, keepAfter) })
}

// singleReplicaLogDivisor divides the log's bound for groups of one replica.
const singleReplicaLogDivisor = 4

// truncateLog has the state machine synced and the log removed up to an index.
func (g *group) truncateLog(ctx context.Context, upTo uint64) {
	const timeout = time.Minute
	if g.quiescence.quiesced.Load() || g.acquire(ctx) != nil {
		return
	}
	defer g.release()
	request, err := g.host.raft.RequestSnapshot(g.id, dragonboat.SnapshotOption{
		OverrideCompactionOverhead: true,
		CompactionIndex:            upTo,
	}, timeout)
	if err != nil {
		// Busy with another snapshot, or stopping: the next cut takes it along.
		g.log.Debug("log cut not started", "error", err)
		return
	}
	select {
	case result := <-request.ResultC():
		g.log.Debug("log cut", "upto", upTo, "done", result.Completed())
	case <-ctx.Done():
	}
}

// leaderReplica is the group's leader as far as this replica knows, 0 for none.
func (g *group) leaderReplica() uint64 {
	if info := g.leader.Load(); info != nil {
		return info.LeaderID
	}
	return 0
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

// shardInfo is what the local replica knows of its group: the members with a vote after the
// last change that it has applied.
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
