package sorting

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

const (
	maxBuckets       = 1 << 10
	samplesPerBucket = 16
)

// bucketSet divides the rows of several inputs into buckets that can be sorted on their own.
//
// The rows stay in the blocks of their keepers. Each span of a block is reordered by bucket, so a
// bucket has one range of rows in each span.
type bucketSet struct {
	schema         *arrow.Schema
	keys           []planner.SortKey
	grouped        int // how many of the first keys need only bring equal values together
	env            *operator.Env
	blockBuffering blockBuffering
	keepers        []*keeperOp

	once    sync.Once
	err     error
	spans   []span // in reading order
	buckets []int  // that have rows: in key order, or the largest first
	hashed  bool   // the buckets are by a hash of the grouped keys

	unread atomic.Int32 // buckets whose rows have not been copied
	users  atomic.Int32 // operators that are not closed
}

// newBucketSet returns a set for some operators, and a keeper in place of each input. It returns
// nil and the inputs themselves if buckets do not suit the columns or the budget.
func newBucketSet(inputs []operator.Operator, keys []planner.SortKey, grouped, users int, env *operator.Env) (*bucketSet, []operator.Operator, error) {
	schema := inputs[0].Schema()
	if _, err := NewKeyEncoder(schema, keys); err != nil {
		return nil, nil, err
	}
	if mem.Limit(env.Budget) < int64(threshold.SortBucketBudget.Int()) || grouped == 0 && !canSplit(schema.Field(keys[0].Column).Type) {
		return nil, inputs, nil
	}
	for i := range schema.NumFields() {
		if !rowstore.FitsBlocks(schema.Field(i).Type) {
			return nil, inputs, nil
		}
	}
	s := &bucketSet{schema: schema, keys: keys, grouped: grouped, env: env, blockBuffering: blockBuffering{canSpill: operator.CanSpill(env), decided: make(chan struct{})}}
	s.blockBuffering.reading.Store(int32(len(inputs)))
	s.users.Store(int32(users))
	kept := make([]operator.Operator, len(inputs))
	for i, input := range inputs {
		k := &keeperOp{input: input, blockBuffering: &s.blockBuffering, acct: env.Budget.Account("sort")}
		first, err := newStore(schema, keys, k.acct)
		if err != nil {
			return nil, nil, err
		}
		first.KeepLargeDictionaries()
		k.blocks, k.room = append(k.blocks, first), threshold.BatchRows.Int()
		s.keepers, kept[i] = append(s.keepers, k), k
	}
	return s, kept, nil
}

// leave is called by each operator when it closes. The last one frees the blocks.
func (s *bucketSet) leave() {
	if s.users.Add(-1) == 0 {
		s.free()
	}
}

func (s *bucketSet) free() {
	s.spans = nil
	for _, k := range s.keepers {
		k.free()
	}
}

// divide makes the buckets, once, after all keepers have ended without an overflow.
func (s *bucketSet) divide(ctx context.Context) error {
	s.once.Do(func() {
		s.err = execerr.Guard("dividing rows into buckets", func() error { return s.makeBuckets(ctx) })
		if s.unread.Store(int32(len(s.buckets))); len(s.buckets) == 0 {
			s.free()
		}
	})
	return s.err
}

func (s *bucketSet) makeBuckets(ctx context.Context) error {
	var pieces []span
	rows, blocks, widest := 0, 0, 0
	for _, k := range s.keepers {
		pieces, blocks, k.pieces = append(pieces, k.pieces...), blocks+len(k.blocks), nil
		widest += k.widest
		for _, block := range k.blocks {
			rows += block.Len()
		}
	}
	each := threshold.SortBucketRows.Int()
	s.spans = joinSpans(pieces)
	if rows <= each {
		for i := range s.spans {
			s.spans[i].starts = []int32{int32(s.spans[i].lo), int32(s.spans[i].hi)}
		}
		s.buckets = make([]int, min(rows, 1))
		return nil
	}
	clustered := false
	for i := 0; i < len(s.keys) && len(s.keepers) > 1; i++ {
		if spans, rising := followKey(pieces, s.keys[i].Column); rising && len(spans) <= blocks+rows/threshold.SortSpanRows.Int() {
			s.spans, clustered = spans, i == 0
			break
		}
	}
	// Each span stores an offset per bucket, and those must not take more memory than its rows.
	n := max((rows+each-1)/each, min(widest/columnBytes(), rows/len(s.spans)/16))
	n = min(max(n, 2*s.env.Parallelism), maxBuckets)
	var ranges *splitters
	s.hashed = s.grouped > 0 && !clustered
	if !s.hashed {
		keys := s.keys[:cmp.Or(s.grouped, len(s.keys))]
		acct := operator.OverflowAccount(s.env, "sort")
		defer acct.Close()
		sample, err := s.sample(keys, rows, min(rows, n*samplesPerBucket), acct)
		if err != nil {
			return err
		}
		ranges, n = newSplitters(sample, keys, n)
	}
	mem.Charge(s.keepers[0].acct, int64(4*(n+1)*len(s.spans)))
	if err := s.reorder(ctx, ranges, n); err != nil {
		return err
	}
	s.listBuckets(n)
	return nil
}

// joinSpans merges the spans that are adjacent in a block.
func joinSpans(spans []span) (joined []span) {
	for _, s := range spans {
		if last := len(joined) - 1; last >= 0 && joined[last].block == s.block && joined[last].hi == s.lo {
			joined[last].hi = s.hi
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

// followKey orders the batches by a column, and reports whether the column then seems to ascend through all rows. That
// undoes the interleaving of sorted rows by parallel parts. It reads only the ends of each batch, so the order is a
// heuristic.
func followKey(pieces []span, column int) (spans []span, rising bool) {
	dt := pieces[0].block.Cols[column].Type()
	if !vec.ExactPrefixes(dt) {
		return nil, false
	}
	ends, order, steps := make([][2]uint64, len(pieces)), make([]int, len(pieces)), 0
	for i, p := range pieces {
		vec.Prefixes(ends[i][:], &columnar.Vector{Type: dt, Data: p.block.Cols[column].Fixed()}, []int32{int32(p.lo), int32(p.hi - 1)}, false, 0)
		order[i] = i
		if ends[i][0] > ends[i][1] {
			return nil, false
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return slices.Compare(ends[a][:], ends[b][:]) })
	for i, at := range order {
		if i > 0 && ends[order[i-1]][1] > ends[at][0] {
			return nil, false
		}
		if i > 0 && ends[order[i-1]][0] < ends[at][0] {
			steps++
		}
		spans = append(spans, pieces[at])
	}
	return joinSpans(spans), 8*steps >= len(pieces)
}

// sample returns the keys of n of all rows, one from each of n equal shares.
func (s *bucketSet) sample(keys []planner.SortKey, rows, n int, acct *mem.Account) (*columnar.Batch, error) {
	sample := &columnar.Batch{Len: n, Cols: make([]*columnar.Vector, s.schema.NumFields())}
	for _, key := range keys {
		col, err := rowstore.NewColumn(s.schema.Field(key.Column).Type, acct)
		if err != nil {
			return nil, err
		}
		var picked columnar.Vector
		var picks []int32
		i, first := 0, 0 // the next share, and the rows before the span
		for _, sp := range s.spans {
			for picks = picks[:0]; i < n; i++ {
				row := i*rows/n + int(hashing.Mix64(uint64(i), hashing.PartitionSeed)%uint64(rows/n)) - first
				if row >= sp.hi-sp.lo {
					break
				}
				picks = append(picks, int32(sp.lo+row))
			}
			sp.block.Cols[key.Column].Gather(picks, &picked)
			if err := col.Append(&picked, nil, len(picks)); err != nil {
				return nil, err
			}
			first += sp.hi - sp.lo
		}
		sample.Cols[key.Column] = &columnar.Vector{}
		col.View(0, n, sample.Cols[key.Column])
	}
	return sample, nil
}

// reorder sorts the rows of each span by bucket. Without ranges, a hash chooses among n buckets.
func (s *bucketSet) reorder(ctx context.Context, ranges *splitters, n int) error {
	var blocks [][]*span // one goroutine changes a block
	index := map[*rowstore.Store]int{}
	for i := range s.spans {
		sp := &s.spans[i]
		if _, ok := index[sp.block]; !ok {
			index[sp.block], blocks = len(blocks), append(blocks, nil)
		}
		blocks[index[sp.block]] = append(blocks[index[sp.block]], sp)
	}
	var next atomic.Int32
	return operator.RunParallel(ctx, "dividing rows into buckets", min(max(s.env.Parallelism, 1), len(blocks)), func(ctx context.Context, _ int) error {
		d := s.newDivider(ranges, n)
		for i := int(next.Add(1)) - 1; i < len(blocks); i = int(next.Add(1)) - 1 {
			for _, sp := range blocks[i] {
				if err := execerr.Canceled(ctx); err != nil {
					return err
				}
				d.divide(sp)
			}
		}
		return nil
	})
}

func (s *bucketSet) listBuckets(n int) {
	sizes := make([]int32, n)
	for _, sp := range s.spans {
		for b := range sizes {
			sizes[b] += sp.starts[b+1] - sp.starts[b]
		}
	}
	for b, size := range sizes {
		if size > 0 {
			s.buckets = append(s.buckets, b)
		}
	}
	if s.hashed {
		slices.SortStableFunc(s.buckets, func(a, b int) int { return cmp.Compare(sizes[b], sizes[a]) })
	}
}

// copyBucket appends the rows of a bucket to a store. Copying the last one frees the blocks.
func (s *bucketSet) copyBucket(ctx context.Context, bucket int, to *rowstore.Store) error {
	checked := 0
	for i := range s.spans {
		sp := &s.spans[i]
		if err := to.AppendRange(sp.block, int(sp.starts[bucket]), int(sp.starts[bucket+1])); err != nil {
			return err
		}
		if to.Len()-checked >= radixStep {
			if err := execerr.Canceled(ctx); err != nil {
				return err
			}
			checked = to.Len()
		}
	}
	if s.unread.Add(-1) == 0 {
		s.free()
	}
	return nil
}

// divider reorders spans by bucket. It serves one goroutine.
type divider struct {
	n       int
	columns []int // that choose the bucket
	assign  func(buckets []uint16, b *columnar.Batch)
	view    columnar.Batch
	buckets []uint16 // by row of the span
	order   []int32
	mover   rowstore.Reorderer
}

func (s *bucketSet) newDivider(ranges *splitters, n int) *divider {
	d := &divider{n: n, view: columnar.Batch{Cols: vec.ForSchema(s.schema)}}
	if ranges != nil {
		for _, digit := range ranges.digits {
			d.columns = append(d.columns, digit.key.Column)
		}
		d.assign = (&splitting{splitters: ranges}).assign
		return d
	}
	d.columns = columnsOf(s.keys[:s.grouped])
	hasher := hashing.PartitionHasher{Keys: d.columns, Sampled: true}
	d.assign = func(buckets []uint16, b *columnar.Batch) {
		for i, hash := range hasher.Hash(b) {
			// An exchange may have routed the rows by this hash, so it is mixed again.
			bucket, _ := bits.Mul64(hashing.Mix64(hash, hashing.PartitionSeed), uint64(n))
			buckets[i] = uint16(bucket)
		}
	}
	return d
}

func columnsOf(keys []planner.SortKey) (columns []int) {
	for _, key := range keys {
		columns = append(columns, key.Column)
	}
	return columns
}

func (d *divider) divide(sp *span) {
	d.buckets = vec.Resize(d.buckets, sp.hi-sp.lo)
	for lo := sp.lo; lo < sp.hi; lo += d.view.Len {
		d.view.Len = min(sp.hi-lo, columnar.BatchRows)
		for _, c := range d.columns {
			sp.block.Cols[c].View(lo, lo+d.view.Len, d.view.Cols[c])
		}
		d.assign(d.buckets[lo-sp.lo:][:d.view.Len], &d.view)
	}
	// ends[b] begins as the start of bucket b, and moves to its end.
	sp.starts = make([]int32, d.n+1)
	ends, buckets := sp.starts[1:], d.buckets
	if slices.IsSorted(buckets) {
		for b := range ends {
			at, _ := slices.BinarySearch(buckets, uint16(b+1))
			ends[b] = int32(at)
		}
	} else {
		for _, b := range buckets {
			ends[b]++
		}
		sum := int32(0)
		for b, size := range ends {
			ends[b], sum = sum, sum+size
		}
		d.order = vec.Resize(d.order, len(buckets))
		order := d.order
		for row, b := range buckets {
			order[ends[b]] = int32(row)
			ends[b]++
		}
		d.mover.Reorder(sp.block, sp.lo, order)
	}
	for b := range sp.starts {
		sp.starts[b] += int32(sp.lo)
	}
}
