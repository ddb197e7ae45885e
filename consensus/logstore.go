package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"

	"skein/catalog"
	"skein/consensus/internal/raftdir"
	"skein/internal/base/raftapi"
)

// absentLog added to a group's Raft id makes that of a log which no group has, in the
// same store.
const absentLog uint64 = 1 << 63

// raftLogs is a host's access to the stores that hold its Raft logs. A group's log is in the
// store of its id modulo logStores. It is safe for concurrent use.
type raftLogs struct {
	raft       raftapi.Host
	dir        string // Config.DataDir
	hostname   string // names the directory of the logs within dir
	deployment uint64
	log        *slog.Logger
	background func(func(context.Context)) // see Host.background

	rechecked [logStores]atomic.Int64 // when lookAgain last began a look, in Unix nanoseconds
}

// recheckBusy has the Raft library look again whether the store of a group's log is busy,
// unless there was a look within refusedTimeout. It does not wait for it.
//
// While a store has much to flush the library refuses proposals to all groups with a log there.
// It looks at the store after each flush, but in a goroutine for each look, and the look
// that ends last counts, not the one that began last: on a busy machine the store may
// stay busy in its eyes although all is flushed. As nothing is written then, nothing is
// flushed, and without a further look writers would be refused for good.
func (l *raftLogs) recheckBusy(group uint64) {
	last, now := &l.rechecked[group%logStores], time.Now().UnixNano()
	before := last.Load()
	if now-before < int64(refusedTimeout) || !last.CompareAndSwap(before, now) {
		return
	}
	l.log.Info("writes are refused for long, looking at the Raft log's store again", "group", group)
	l.background(func(ctx context.Context) {
		if err := l.flush(ctx, group); err != nil {
			l.log.Debug("looking at the Raft log's store", "error", err)
		}
	})
}

// flush flushes the memtable of the store that holds a group's log.
// Removing a log writes a little, even where there is none, and compacting the
// removed range flushes that write.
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

// has reports whether the Raft log knows a group. The library panics where
// its files cannot be read.
func (l *raftLogs) has(g *group) (known bool, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("reading the Raft log of group %d in %s: %.300s", g.id, l.dir, fmt.Sprint(r))
		}
	}()
	return l.raft.HasNodeInfo(g.id, g.replica), nil
}
