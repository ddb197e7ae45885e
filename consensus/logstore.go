package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/lni/dragonboat/v4"

	"skein/catalog"
	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/raftapi"
)

// absentLog turns a group's id into an unused id that maps to the same log store.
const absentLog uint64 = 1 << 63

// raftLogs gives access to the Pebble databases that hold a host's Raft logs. A group's log is in the store numbered by
// its id modulo logStores. Groups in one store share its flushes, compactions and backpressure. raftLogs is safe for
// concurrent use.
type raftLogs struct {
	raft       raftapi.Host
	shared     *groupcommit.LogDB // nil in the simulation
	dir        string             // Config.DataDir
	hostname   string             // names the directory of the logs within dir
	deployment uint64
	log        *slog.Logger
	background func(func(context.Context)) // see Host.background

	rechecked [logStores]atomic.Int64 // when recheckBusy last ran, in Unix nanoseconds
}

// recheckBusy makes dragonboat re-evaluate whether a group's log store is busy, at most once per refusedTimeout. It
// does not wait for the result.
//
// While a store has much to flush, dragonboat refuses the proposals of all groups in it. It samples that state after
// each flush, in a new goroutine each time, so a stale sample can overwrite a newer one. The store then counts as busy
// although it is idle. No write is accepted, so no flush would ever correct that. recheckBusy forces a flush.
func (l *raftLogs) recheckBusy(group uint64) {
	last, now := &l.rechecked[group%logStores], syncutil.SteadyNanos()
	before := last.Load()
	if now-before < int64(refusedTimeout) || !last.CompareAndSwap(before, now) {
		return
	}
	l.log.Info("writes have been refused as busy for a long time, flushing the Raft log store", "group", group)
	l.background(func(ctx context.Context) {
		if err := l.flush(ctx, group); err != nil {
			l.log.Debug("flushing the Raft log store failed", "error", err)
		}
	})
}

// flush flushes the memtable of the store that holds a group's log. dragonboat has no call for that. But removing a log
// that does not exist writes to the memtable, and compacting the removed range flushes that write.
func (l *raftLogs) flush(ctx context.Context, group uint64) error {
	if err := l.raft.RemoveData(group|absentLog, 1); err != nil {
		return err
	}
	compaction, err := l.raft.RequestCompaction(group|absentLog, 1)
	if err != nil {
		return err
	}
	select {
	case <-compaction.ResultC():
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// store returns the files of one store.
func (l *raftLogs) store(number int) raftdir.LogStore {
	return raftdir.Store(l.dir, l.hostname, l.deployment, number)
}

// tablets lists the tablets that have a log, with the Raft ids of their replicas.
func (l *raftLogs) tablets() map[catalog.TabletID]uint64 {
	found := map[catalog.TabletID]uint64{}
	info := l.raft.GetNodeHostInfo(dragonboat.NodeHostInfoOption{})
	if info == nil {
		return found
	}
	for _, log := range info.LogInfo {
		if log.ShardID != catalog.MetaGroupID {
			found[catalog.TabletID(log.ShardID)] = log.ReplicaID
		}
	}
	return found
}

// has reports whether a replica has a log.
func (l *raftLogs) has(g *group) (known bool, err error) {
	defer l.recoverRead(g, &err)
	return l.raft.HasNodeInfo(g.id, g.replica), nil
}

// recoverRead turns dragonboat's panic at unreadable files into an error. It must be deferred.
func (l *raftLogs) recoverRead(g *group, err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("reading the Raft log of group %d in %s: %.300s", g.id, l.dir, fmt.Sprint(r))
	}
}
