package consensus

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
	"skein/internal/metastore/sessionrecord"
	"skein/internal/metastore/sweepstate"
)

const (
	// sequenceBlock is how many values one log entry allocates ahead, and so how many a crash can skip. PostgreSQL has the
	// same number.
	sequenceBlock = 32
	// maxSequenceBlocks bounds the sequences that have values allocated ahead.
	maxSequenceBlocks = 64
	// returnTimeout bounds the return of unused values. A failure leaves only a gap.
	returnTimeout = 2 * time.Second
	// lostBlockPause is how long a worker allocates no block after it has lost one to another worker's allocation. Workers
	// that take turns would otherwise leave a gap each time.
	lostBlockPause = time.Minute
	// maxAllocations bounds the allocations that run at once.
	maxAllocations = 1024
)

// sequenceBlocks lets a worker serve single values of sequences without a log entry for each one.
//
// Values stay unique, because the log has allocated a block before any of its values is served, and a block is forgotten
// before it is returned. They stay in order, because each request first confirms with the quorum that no other worker has
// moved the sequence since. If one has, the rest of the block becomes a gap. That is rare, because all gateways ask the
// first worker that answers. The unused values are returned before any call that could read or change a position, so
// such a call through this worker does not notice the blocks.
type sequenceBlocks struct {
	meta *Meta
	turn chan struct{} // a mutex that can be cancelled; guards the next two fields
	// unused has the sequences whose last request was for one value. Only their next request gets a block.
	unused      map[catalog.SequenceID]metastore.ValueRange
	pausedUntil time.Time // see lostBlockPause
	// running has a unit for each allocation in flight. A block takes all units, so that it cannot overtake another
	// allocation, which would invalidate it.
	running *semaphore.Weighted
	// suspended counts the running calls that could read or change a position. No block is allocated meanwhile.
	suspended atomic.Int32
}

func newSequenceBlocks(m *Meta) *sequenceBlocks {
	return &sequenceBlocks{
		meta: m, turn: make(chan struct{}, 1), unused: map[catalog.SequenceID]metastore.ValueRange{}, running: semaphore.NewWeighted(maxAllocations),
	}
}

func (b *sequenceBlocks) lock(ctx context.Context) bool {
	select {
	case b.turn <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (b *sequenceBlocks) unlock() { <-b.turn }

// allocate serves metastore.AllocateValues.
func (b *sequenceBlocks) allocate(ctx context.Context, r metastore.AllocateValues) (metastore.TableReply, error) {
	if r.Count <= 1 {
		if _, err := b.meta.Snapshot(ctx); err != nil {
			return metastore.TableReply{}, err
		}
	}
	if !b.lock(ctx) {
		return metastore.TableReply{}, unavailable(ctx)
	}
	b.dropIfOvertaken(r.ID)
	// The caller may return some of several values, which needs an allocation of their own.
	if _, repeated := b.unused[r.ID]; repeated && r.Count <= 1 && b.suspended.Load() == 0 && time.Now().After(b.pausedUntil) {
		defer b.unlock()
		return b.next(ctx, r.ID)
	}
	if b.giveBack(ctx, r.ID); r.Count <= 1 && len(b.unused) < maxSequenceBlocks {
		b.unused[r.ID] = metastore.ValueRange{}
	}
	err := b.running.Acquire(ctx, 1)
	if b.unlock(); err != nil {
		return metastore.TableReply{}, unavailable(ctx)
	}
	defer b.running.Release(1)
	return b.meta.command(ctx, r)
}

// dropIfOvertaken forgets a block unless it was the last change of its sequence. The caller holds the lock.
func (b *sequenceBlocks) dropIfOvertaken(id catalog.SequenceID) {
	block, all := b.unused[id], b.meta.Local().Sequences
	at, exists := slices.BinarySearchFunc(all, id, func(q *metastore.SequenceState, id catalog.SequenceID) int { return cmp.Compare(q.ID, id) })
	if block.Count == 0 || exists && all[at].Changes == block.Changes {
		return
	}
	if delete(b.unused, id); exists {
		b.pausedUntil = time.Now().Add(lostBlockPause)
	}
}

// next serves a value from the block of a sequence, and allocates a block if none is left. The caller holds the lock.
func (b *sequenceBlocks) next(ctx context.Context, id catalog.SequenceID) (metastore.TableReply, error) {
	block := b.unused[id]
	if block.Count == 0 {
		if b.running.Acquire(ctx, maxAllocations) != nil {
			return metastore.TableReply{}, unavailable(ctx)
		}
		reply, err := b.meta.command(ctx, metastore.AllocateValues{ID: id, Count: sequenceBlock})
		if b.running.Release(maxAllocations); err != nil {
			return reply, err
		}
		block = *reply.Values
	}
	// The value has no Changes, so an attempt to return it cannot move the sequence behind later values.
	value := &metastore.ValueRange{First: block.First, Increment: block.Increment, Count: 1}
	block.First, block.Count = block.First+block.Increment, block.Count-1
	b.unused[id] = block
	return metastore.TableReply{Version: b.meta.Local().Version, Values: value}, nil
}

// giveBack returns the unused values of a sequence. The caller holds the lock.
func (b *sequenceBlocks) giveBack(ctx context.Context, id catalog.SequenceID) {
	block := b.unused[id]
	if delete(b.unused, id); block.Count == 0 {
		return
	}
	if _, err := b.meta.command(ctx, metastore.ReturnValues{ID: id, Unused: block}); err != nil {
		b.meta.host.log.Debug("returning unused values of a sequence failed", "sequence", uint64(id), "error", err)
	}
}

// suspend returns all unused values, and allocates none ahead until resume is called.
func (b *sequenceBlocks) suspend(ctx context.Context) (resume func()) {
	b.suspended.Add(1)
	b.giveAllBack(ctx)
	return func() { b.suspended.Add(-1) }
}

// giveAllBack returns the unused values of all sequences.
func (b *sequenceBlocks) giveAllBack(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, returnTimeout)
	defer cancel()
	if b.lock(ctx) {
		defer b.unlock()
		for _, id := range slices.Sorted(maps.Keys(b.unused)) {
			b.giveBack(ctx, id)
		}
	}
}

// ignoresPositions reports whether a frequent or slow call can leave the blocks in place.
func ignoresPositions(command string) bool {
	switch command {
	case MetaAllocateValues, MetaReturnValues, metastore.CmdCloseCatalog, metastore.CallVersion, metastore.CallWatch, metastore.CmdNumberTransaction,
		advisory.CmdOpen, advisory.CmdUpdate, advisory.CallAwait, advisory.CallList, sessionrecord.CmdPut, sessionrecord.CallGet, metastore.CmdMarkBackup,
		sweepstate.CallResume, sweepstate.CallPin, sweepstate.CallUnpin:
		return true
	}
	return false
}
