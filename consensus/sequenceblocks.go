package consensus

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
)

const (
	// sequenceBlock is how many values one log entry allocates ahead, and so how many a crash can skip. PostgreSQL has the
	// same number.
	sequenceBlock = 32
	// maxSequenceBlocks bounds the sequences that have values allocated ahead.
	maxSequenceBlocks = 64
	// returnTimeout bounds the return of unused values. A failure leaves only a gap.
	returnTimeout = 2 * time.Second
)

// sequenceBlocks lets the only worker of a cluster serve single values of sequences without a log entry for each one.
//
// Values stay unique, because the log has allocated a block before any of its values is served, and a block is forgotten
// before it is returned. They stay in order, because every gateway asks this worker. Several workers would each have a
// block, so they allocate nothing ahead. The unused values are returned before any call that could read or change a
// position, so those calls do not notice the blocks.
type sequenceBlocks struct {
	meta *Meta
	turn chan struct{} // a mutex that can be cancelled; guards unused
	// unused has the sequences whose last request was for one value. Only their next request gets a block.
	unused map[catalog.SequenceID]metastore.ValueRange
	// suspended counts the running calls that could read or change a position. No block is allocated meanwhile.
	suspended atomic.Int32
}

func newSequenceBlocks(m *Meta) *sequenceBlocks {
	return &sequenceBlocks{meta: m, turn: make(chan struct{}, 1), unused: map[catalog.SequenceID]metastore.ValueRange{}}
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
	if len(b.meta.Local().Nodes) != 1 {
		return b.meta.command(ctx, r)
	}
	if !b.lock(ctx) {
		return metastore.TableReply{}, unavailable(ctx)
	}
	defer b.unlock() // A block must not overtake an earlier allocation.
	block, repeated := b.unused[r.ID]
	if r.Count > 1 || !repeated || b.suspended.Load() > 0 { // The caller may return some of several values, which needs an allocation of their own.
		if b.giveBack(ctx, r.ID); r.Count <= 1 && len(b.unused) < maxSequenceBlocks {
			b.unused[r.ID] = metastore.ValueRange{}
		}
		return b.meta.command(ctx, r)
	}
	unchanged := func(q *metastore.SequenceState) bool { return q.ID == r.ID && q.Changes == block.Changes }
	if block.Count == 0 || !slices.ContainsFunc(b.meta.Local().Sequences, unchanged) {
		reply, err := b.meta.command(ctx, metastore.AllocateValues{ID: r.ID, Count: sequenceBlock})
		if err != nil {
			return reply, err
		}
		block = *reply.Values
	}
	// The value has no Changes, so an attempt to return it cannot move the sequence behind later values.
	value := &metastore.ValueRange{First: block.First, Increment: block.Increment, Count: 1}
	block.First, block.Count = block.First+block.Increment, block.Count-1
	b.unused[r.ID] = block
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

// ignoresPositions reports whether a frequent call can leave the blocks in place.
func ignoresPositions(command string) bool {
	switch command {
	case MetaAllocateValues, MetaReturnValues, metastore.CmdCloseCatalog, metastore.CallVersion, metastore.CallWatch:
		return true
	}
	return false
}
