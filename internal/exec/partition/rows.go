package partition

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

const (
	// The highest bits of a hash are its row's partition.
	hashBits = 6
	// Count is the number of partitions.
	Count = 1 << hashBits
	// A block takes up to maxBlockBytes, and up to 1/blocksPerShare of the memory for all blocks.
	maxBlockBytes  = 16 << 20
	blocksPerShare = 4
)

// Rows keeps the rows of one input, each batch sorted by partition. One goroutine adds rows. Afterwards, several may
// read them.
type Rows struct {
	schema *arrow.Schema
	acct   *mem.Account
	share  int64 // the bytes beyond which blocks are spilled
	hashed bool  // the lower halves of the hashes are kept
	blocks []*block
	rows   int
	narrow narrower
	file   pageFile

	selected []int32
}

// block holds some batches, in memory or on disk. It gets its size in advance, so that no row is moved.
type block struct {
	store  *rowstore.Store // nil once the rows are in pages
	room   int
	text   int // bytes of variable-length values
	hashes []uint32
	starts [][Count + 1]int32 // by batch and partition: the first row in store
	pages  [][]page           // by partition
	// recycled is set if the block has the memory of a spilled one.
	recycled bool
}

// NewRows returns empty partitions, which should hold about share bytes of a budget. Further rows go to space, which
// may be nil. keys are the columns by which the rows are hashed.
func NewRows(schema *arrow.Schema, keys []int, budget *mem.Budget, share int64, space *mem.SpillSpace) *Rows {
	const name = "partitioned rows"
	acct := budget.Account(name)
	return &Rows{schema: schema, acct: acct, share: share, narrow: newNarrower(schema, keys), file: pageFile{space: space, acct: acct}}
}

// KeepHashes makes empty Rows store the lower half of each row's hash.
func (p *Rows) KeepHashes() { p.hashed = true }

// Len returns the number of rows.
func (p *Rows) Len() int { return p.rows }

// Spilled reports whether some rows are on disk.
func (p *Rows) Spilled() bool { return p.file.size > 0 }

// RowBytes returns the mean size of a row in the newest block. There must be rows.
func (p *Rows) RowBytes() int {
	size := 0
	for _, f := range p.schema.Fields() {
		size += max(columnar.Width(f.Type), 8)
	}
	if last := p.last(); last.store != nil {
		size += last.text / max(1, last.store.Len())
	}
	return size
}

func (p *Rows) last() *block { return p.blocks[len(p.blocks)-1] }

// Full reports whether the rows should go elsewhere, because memory is short and they cannot be spilled.
func (p *Rows) Full() bool {
	if p.canSpill() {
		return false
	}
	// The hash tables that take the rows need memory before the rows release theirs.
	budget := mem.BudgetOf(p.acct)
	return p.acct.Held() > p.share/2 || budget.Used() > mem.Limit(budget)/2
}

// Add stores the selected rows of b, which have the given hashes. After an error none of them is stored. After an
// out-of-memory error, the earlier rows can be read.
func (p *Rows) Add(ctx context.Context, b *columnar.Batch, hashes []uint64) error {
	err := p.add(ctx, b, hashes)
	if !mem.IsOutOfMemory(err) || !p.canSpill() || p.acct.Held() < int64(threshold.SpilledBlockBytes.Int()) {
		return err
	}
	if err := p.evict(ctx, len(p.blocks), func() bool { return true }); err != nil {
		return err
	}
	return p.add(ctx, b, hashes)
}

func (p *Rows) add(ctx context.Context, b *columnar.Batch, hashes []uint64) (err error) {
	n := len(hashes)
	to, err := p.blockFor(ctx, n)
	if err != nil {
		return err
	}
	to.starts, err = mem.Grow(p.acct, to.starts, 1)
	if err != nil {
		return err
	}
	cols, err := p.narrow.fit(b, to.store, p.acct)
	if err != nil {
		return err
	}
	before := to.store.Len()
	p.selected = vec.Resize(p.selected, n)
	var halves []uint32
	if p.hashed {
		to.hashes, err = mem.Grow(p.acct, to.hashes, n)
		if err != nil {
			return err
		}
		halves = to.hashes[before : before+n]
	}
	starts := sortByPartition(p.selected, halves, vec.Rows(b.Sel, b.Len), hashes)
	err = to.store.Append(cols, p.selected, n)
	if err == nil && before == 0 && len(p.blocks) > 1 {
		err = p.presize(to)
	}
	if err != nil {
		to.store.Truncate(before)
		return err
	}
	for i := range starts {
		starts[i] += int32(before)
	}
	to.hashes, to.starts = to.hashes[:len(to.hashes)+len(halves)], append(to.starts, starts)
	to.text += textBytes(to.store, before)
	p.rows += n
	return nil
}

// textBytes returns the size of the variable-length values that a store has copied, from a row on.
func textBytes(store *rowstore.Store, from int) (size int) {
	for _, c := range store.Cols {
		if !c.HasDictionary() {
			size += c.RangeBytes(from, store.Len())
		}
	}
	return size
}

func (p *Rows) blockBytes() int { return int(min(maxBlockBytes, p.share/blocksPerShare)) }

// presize gives a block that has its first batch the memory for all its rows, unless it has inherited that.
func (p *Rows) presize(b *block) error {
	n := b.store.Len()
	if b.recycled {
		return nil
	}
	b.room = min(b.room, max(n, int(int64(n)*int64(p.blockBytes())/max(1, b.store.Held()))))
	if p.hashed {
		grown, err := mem.Grow(p.acct, b.hashes[:n], b.room-n)
		if err != nil {
			return err
		}
		b.hashes = grown[:0]
	}
	return b.store.Extrapolate(b.room)
}

// blockFor returns a block that has room for n rows.
func (p *Rows) blockFor(ctx context.Context, n int) (_ *block, err error) {
	next := &block{room: max(n, min(max(2*p.rows, 2*threshold.BatchRows.Int()), threshold.PartitionBlockRows.Int()))}
	if len(p.blocks) == 0 || p.last().store == nil {
		next.store, err = p.newStore()
	} else if last := p.last(); last.takes(n, p.blockBytes()) {
		return last, nil
	} else if p.isShort() && p.canSpill() {
		err = p.recycle(ctx, next)
	}
	if err == nil && next.store == nil {
		next.store, err = p.last().store.Successor(0)
	}
	if err != nil {
		return nil, err
	}
	p.blocks = append(p.blocks, next)
	return next, nil
}

// takes reports whether a block has room for n more rows. Long texts may follow the short ones by which it was sized.
func (b *block) takes(n, maxText int) bool {
	return b.store.Len() == 0 || b.store.Len()+n <= b.room && b.text <= maxText
}

func (p *Rows) newStore() (*rowstore.Store, error) {
	store, err := rowstore.New(p.narrow.schema, p.acct)
	if err != nil {
		return nil, err
	}
	for _, c := range store.Cols {
		if c.Width() > 0 {
			c.KeepConstant()
		}
	}
	return store, nil
}

// sortByPartition writes rows to sorted, and the lower halves of their hashes to halves unless that is nil.
// It keeps the order within a partition, and returns where each begins.
func sortByPartition(sorted []int32, halves []uint32, rows []int32, hashes []uint64) (starts [Count + 1]int32) {
	var next [Count]int32
	for _, hash := range hashes {
		next[hash>>(64-hashBits)]++
	}
	for i, count := range next {
		next[i], starts[i+1] = starts[i], starts[i]+count
	}
	rows = rows[:len(hashes)]
	for i, hash := range hashes {
		at := next[hash>>(64-hashBits)]
		next[hash>>(64-hashBits)], sorted[at] = at+1, rows[i]
		if int(at) < len(halves) {
			halves[at] = uint32(hash)
		}
	}
	return starts
}

// Drain passes all rows to f, and frees them on the way.
func (p *Rows) Drain(ctx context.Context, f func(*columnar.Batch) error) error {
	if len(p.blocks) == 0 {
		return nil
	}
	var reader Reader
	for _, b := range p.blocks {
		err := reader.eachOfBlock(ctx, p, b, Range{0, Count}, func(in *piece) error {
			return in.send(nil, func(b *columnar.Batch, _ []uint32) error { return f(b) })
		})
		if err != nil {
			return err
		}
		p.release(b)
	}
	return p.Free()
}

// release frees the memory of a block's rows.
func (p *Rows) release(b *block) {
	if b.store != nil {
		b.store.Free()
	}
	b.store, b.hashes, b.starts = nil, mem.Free(p.acct, b.hashes), mem.Free(p.acct, b.starts)
}

// Free removes all rows.
func (p *Rows) Free() error {
	p.blocks, p.rows = nil, 0
	p.acct.Close()
	return p.file.close()
}
