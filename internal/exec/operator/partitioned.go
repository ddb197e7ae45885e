package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

const (
	// The highest bits of a hash are its row's partition.
	partitionBits = 6
	partitions    = 1 << partitionBits
	// One in keySample keys is counted.
	keySample = 4 * partitions
	// blockBytes bounds the room that a block reserves in advance.
	blockBytes = 16 << 20
)

// partitionedRows keeps the rows of one input, each batch sorted by partition. The rows of
// a partition can then be grouped in a table that fits the cache.
type partitionedRows struct {
	acct     *mem.Account
	schema   *arrow.Schema
	hashed   bool // the lower halves of the hashes are kept
	blocks   []*rowBlock
	rows     int
	sample   map[uint64]struct{}
	selected []int32
}

// rowBlock holds some batches. It gets its size in advance, so that no row is moved.
type rowBlock struct {
	store  *rowstore.Store
	room   int
	hashes []uint32
	starts [][partitions + 1]int32 // by batch and partition: the first row in store
}

// add stores the selected rows of b, which have the given hashes. After an error none of them is stored.
func (p *partitionedRows) add(b *columnar.Batch, hashes []uint64) (err error) {
	n := len(hashes)
	block, err := p.blockFor(n)
	if err != nil {
		return err
	}
	block.starts, err = mem.Grow(p.acct, block.starts, 1)
	if err != nil {
		return err
	}
	before, room := block.store.Len(), max(n, block.room-block.store.Len())
	var halves []uint32
	if p.hashed {
		if len(p.blocks) == 1 {
			room = n
		}
		block.hashes, err = mem.Grow(p.acct, block.hashes, room)
		if err != nil {
			return err
		}
		halves = block.hashes[before : before+n]
	}
	p.selected = vec.Resize(p.selected, n)
	starts := sortByPartition(p.selected, halves, vec.Rows(b.Sel, b.Len), hashes)
	if err = block.store.Append(b.Cols, p.selected, n); err == nil && before == 0 && len(p.blocks) > 1 {
		block.room = min(block.room, max(n, int(int64(n)*blockBytes/max(1, block.store.Held()))))
		err = block.store.Extrapolate(block.room)
	}
	if err != nil {
		block.store.Truncate(before)
		return err
	}
	for i := range starts {
		starts[i] += int32(before)
	}
	block.hashes, block.starts, p.rows = block.hashes[:len(block.hashes)+len(halves)], append(block.starts, starts), p.rows+n
	return nil
}

// blockFor returns a block that has room for n rows.
func (p *partitionedRows) blockFor(n int) (_ *rowBlock, err error) {
	block := &rowBlock{room: max(n, min(max(2*p.rows, 2*threshold.BatchRows.Int()), threshold.PartitionBlockRows.Int()))}
	if len(p.blocks) == 0 {
		block.store, err = rowstore.New(p.schema, p.acct)
		if err != nil {
			return nil, err
		}
		for _, c := range block.store.Cols {
			if c.Width() > 0 {
				c.KeepConstant()
			}
		}
	} else if last := p.blocks[len(p.blocks)-1]; last.store.Len()+n <= last.room {
		return last, nil
	} else {
		block.store, err = last.store.Successor(0)
		if err != nil {
			return nil, err
		}
	}
	p.blocks = append(p.blocks, block)
	return block, nil
}

// sortByPartition writes rows to sorted, and the lower halves of their hashes to halves unless that is nil.
// It keeps the order within a partition, and returns where each begins.
func sortByPartition(sorted []int32, halves []uint32, rows []int32, hashes []uint64) (starts [partitions + 1]int32) {
	var next [partitions]int32
	for _, hash := range hashes {
		next[hash>>(64-partitionBits)]++
	}
	for i, count := range next {
		next[i], starts[i+1] = starts[i], starts[i]+count
	}
	rows = rows[:len(hashes)]
	for i, hash := range hashes {
		at := next[hash>>(64-partitionBits)]
		next[hash>>(64-partitionBits)], sorted[at] = at+1, rows[i]
		if int(at) < len(halves) {
			halves[at] = uint32(hash)
		}
	}
	return starts
}

// repeats counts the keys of a batch, and reports whether the rows so far have far fewer keys than rows.
func (p *partitionedRows) repeats(hashes []uint64) bool {
	for _, hash := range hashes {
		if hash < 1<<64/keySample {
			if p.sample == nil {
				p.sample = map[uint64]struct{}{}
			}
			p.sample[hash] = struct{}{}
		}
	}
	return p.rows >= threshold.PartitionTrialRows.Int() && p.rows > threshold.PartitionedRowsPerKey.Int()*keySample*len(p.sample)
}

// free releases all rows.
func (p *partitionedRows) free() {
	p.blocks, p.sample, p.rows = nil, nil, 0
	p.acct.Close()
}

// partitionReader makes batches of stored partitions.
type partitionReader struct {
	runs   []rowstore.Run
	hashes []uint32
	out    columnar.Batch
}

// read passes the rows that a block has of the partitions [from, to) to f, with their hashes if those are kept.
func (r *partitionReader) read(ctx context.Context, block *rowBlock, from, to int, f func(*columnar.Batch, []uint32) error) error {
	maxRows, maxBytes := threshold.BatchRows.Int(), threshold.BatchBytes.Int()
	r.out.Cols = vec.ChildVectors(r.out.Cols, len(block.store.Cols))
	for next := 0; next < len(block.starts); {
		r.runs, r.hashes, r.out.Len = r.runs[:0], r.hashes[:0], 0
		for bytes := 0; next < len(block.starts); next++ {
			lo, hi := block.starts[next][from], block.starts[next][to]
			if lo == hi {
				continue
			}
			for _, c := range block.store.Cols {
				bytes += c.RangeBytes(int(lo), int(hi))
			}
			if r.out.Len > 0 && (r.out.Len+int(hi-lo) > maxRows || bytes > maxBytes) {
				break
			}
			r.runs, r.out.Len = append(r.runs, rowstore.Run{Lo: lo, Hi: hi}), r.out.Len+int(hi-lo)
			if len(block.hashes) > 0 {
				r.hashes = append(r.hashes, block.hashes[lo:hi]...)
			}
		}
		if err := execerr.Canceled(ctx); err != nil || r.out.Len == 0 {
			return err
		}
		for i, c := range block.store.Cols {
			c.GatherRuns(r.runs, r.out.Len, r.out.Cols[i])
		}
		if err := f(&r.out, r.hashes); err != nil {
			return err
		}
	}
	return nil
}
