package consensus

import (
	"context"
	"sync/atomic"
	"time"
)

// absentLog added to a group's Raft id makes that of a log which no group has, in the
// same store.
const absentLog uint64 = 1 << 63

// storeLooks has the Raft library look again whether its log stores are busy. While a
// store has much to flush the library refuses proposals to all groups with a log there.
// It looks at the store after each flush, but in a goroutine for each look, and the look
// that ends last counts, not the one that began last: on a busy machine the store may
// stay busy in its eyes although all is flushed. As nothing is written then, nothing is
// flushed, and without a further look writers would be refused for good.
//
// The zero value is ready to use.
type storeLooks struct {
	last [logStores]atomic.Int64 // Unix nanoseconds
}

// lookAgain begins a look at the store of a group's log, unless there was one within
// refusedPatience. It does not wait for it.
func (s *storeLooks) lookAgain(h *Host, group uint64) {
	last, now := &s.last[group%logStores], time.Now().UnixNano()
	before := last.Load()
	if now-before < int64(refusedPatience) || !last.CompareAndSwap(before, now) {
		return
	}
	h.log.Info("writes are refused for long, looking at the Raft log's store again", "group", group)
	h.background(func(ctx context.Context) {
		if err := h.flushLogStore(ctx, group); err != nil {
			h.log.Debug("looking at the Raft log's store", "error", err)
		}
	})
}

// flushLogStore flushes the memtable of the store that holds a group's log.
// Removing a log writes a little, even where there is none, and compacting the
// removed range flushes that write.
func (h *Host) flushLogStore(ctx context.Context, group uint64) error {
	if err := h.raft.RemoveData(group|absentLog, 1); err != nil {
		return err
	}
	compaction, err := h.raft.RequestCompaction(group|absentLog, 1)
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
