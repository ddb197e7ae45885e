package sorting

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// span is consecutive rows of a block.
type span struct {
	block  *rowstore.Store
	lo, hi int
	starts []int32 // once divided: the first row of each bucket, then hi
}

// blockBuffering is the shared state that decides whether all inputs of a sort fit in blocks.
type blockBuffering struct {
	reading    atomic.Int32 // inputs that have not ended
	work       atomic.Int64 // bytes that sorting the kept rows takes if they all fall into one bucket
	canSpill   bool
	overflowed atomic.Bool
	once       sync.Once
	decided    chan struct{} // closed when all inputs have ended, or at an overflow
}

func (in *blockBuffering) decide() { in.once.Do(func() { close(in.decided) }) }

// leavesRoom reports whether enough memory remains to sort the kept rows. They seldom fall into one bucket, and
// such a bucket can overflow to mapped files. The blocks may therefore fill half of the budget. The other half
// is for the buckets, and for other operators, because blocks cannot spill.
func (in *blockBuffering) leavesRoom(budget *mem.Budget) bool {
	work, room := in.work.Load(), mem.Headroom(budget)
	return work <= maxKeptWork && (work <= room || in.canSpill && room >= mem.Limit(budget)/2)
}

// keeperOp buffers the rows of one input of a sort in blocks, and normally emits none. If any keeper of the sort runs
// out of memory, all replay their rows to an external sort. Next blocks until that is decided, so all keepers must be
// read concurrently.
type keeperOp struct {
	input          operator.Operator
	blockBuffering *blockBuffering
	acct           *mem.Account
	blocks         []*rowstore.Store
	room           int    // rows that the last block is meant for
	size           int    // bytes of its widest column
	widest         int    // the same for all blocks
	pieces         []span // one for each batch

	filled  bool
	ended   bool
	refused *columnar.Batch // the batch that did not fit; replayed after the blocks
	at      int             // the next row of the first block to emit
	out     columnar.Batch
}

func (k *keeperOp) Schema() *arrow.Schema { return k.input.Schema() }

// Close leaves the blocks, which free releases.
func (k *keeperOp) Close() error { return k.input.Close() }

func (k *keeperOp) free() {
	k.blocks, k.pieces = nil, nil
	k.acct.Close()
}

func (k *keeperOp) PushFilter(col int, f *operator.DynamicFilter) bool {
	k.input = operator.PushFilter(k.input, col, f)
	return true
}

func (k *keeperOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !k.filled {
		if err := k.fill(ctx); err != nil {
			return nil, err
		}
		k.filled = true
	}
	if !k.blockBuffering.overflowed.Load() {
		return nil, nil
	}
	return k.replay(ctx)
}

// fill buffers batches until all inputs have ended or one has run out of memory.
func (k *keeperOp) fill(ctx context.Context) error {
	in := k.blockBuffering
	for !in.overflowed.Load() {
		b, err := k.input.Next(ctx)
		if err != nil {
			return err
		}
		k.ended = b == nil
		if k.ended {
			if in.reading.Add(-1) == 0 {
				in.decide()
			}
			break
		}
		kept, err := k.keep(b)
		if err != nil {
			return err
		}
		if !kept {
			k.refused = b
			in.overflowed.Store(true)
			in.decide()
		}
	}
	select {
	case <-in.decided:
		return nil
	case <-ctx.Done():
		return execerr.Canceled(ctx)
	}
}

// keep stores a batch. It reports false if too little memory would remain to sort the rows.
func (k *keeperOp) keep(b *columnar.Batch) (bool, error) {
	n, last := b.Rows(), k.blocks[len(k.blocks)-1]
	if n == 0 {
		return true, nil
	}
	if !k.blockBuffering.leavesRoom(mem.BudgetOf(k.acct)) {
		return false, nil
	}
	if most := columnBytes(); last.Len() > 0 && (last.Len()+n > k.room || k.size > most) {
		k.room = max(n, min(threshold.SortBlockRows.Int(), 8*max(n, last.Len()), last.Len()*most/max(k.size, 1)))
		next, err := last.Successor(k.room)
		if err != nil {
			return false, unlessOutOfMemory(err)
		}
		k.blocks, last, k.size = append(k.blocks, next), next, 0
	}
	lo := last.Len()
	if err := last.Append(b.Cols, b.Sel, b.Len); err != nil {
		last.Truncate(lo)
		return false, unlessOutOfMemory(err)
	}
	k.pieces = append(k.pieces, span{block: last, lo: lo, hi: lo + n})
	mem.Charge(k.acct, spanBytes)
	size, widest := 0, 0
	for _, c := range last.Cols {
		own := n*max(c.Width(), 4) + c.RangeBytes(lo, lo+n)
		if size += own; !c.HasDictionary() {
			widest = max(widest, own)
		}
	}
	k.size, k.widest = k.size+widest, k.widest+widest
	k.blockBuffering.work.Add(int64(2*size + n*sortRowBytes))
	return true, nil
}

const (
	spanBytes = 2 * 48 // in a slice that doubles
	// maxKeptWork keeps the rows of a bucket below 2^31.
	maxKeptWork = 1 << 30 * sortRowBytes
)

// columnBytes is the size that a column of a block or a bucket should not exceed, so that it is reordered in the cache.
func columnBytes() int { return threshold.BatchBytes.Int() * 3 / 8 }

func unlessOutOfMemory(err error) error {
	if mem.IsOutOfMemory(err) {
		return nil
	}
	return err
}

// replay emits the kept rows, and then the rest of the input.
func (k *keeperOp) replay(ctx context.Context) (*columnar.Batch, error) {
	k.pieces = nil
	for len(k.blocks) > 0 {
		block := k.blocks[0]
		if lo := k.at; lo < block.Len() {
			if k.out.Cols == nil {
				k.out.Cols = vec.ForSchema(k.Schema())
			}
			k.at = rowstore.BatchEnd(block.Cols, lo, block.Len())
			block.View(lo, k.at, k.out.Cols)
			k.out.Len = k.at - lo
			return &k.out, execerr.Canceled(ctx)
		}
		block.Free()
		k.blocks, k.at, k.out = k.blocks[1:], 0, columnar.Batch{}
	}
	k.free()
	if b := k.refused; b != nil || k.ended {
		k.refused = nil
		return b, nil
	}
	return k.input.Next(ctx)
}
