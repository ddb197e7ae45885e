package operator

import (
	"context"
	"math"
	"math/bits"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// DynamicFilter holds the values of one join key on the build side. It accepts all rows
// until Publish is called. Afterwards it may have false positives, but no false
// negatives.
type DynamicFilter struct {
	ready atomic.Pointer[keySet]
}

// Publish sets the filter to the non-NULL values of a column. If they are too many or
// acct has no memory for them, the filter keeps accepting all rows.
func (f *DynamicFilter) Publish(keys *rowstore.Column, acct *mem.Account) {
	if set := newKeySet(keys, acct); set != nil {
		f.ready.Store(set)
	}
}

// keySet is a set of integers: exact, as a bitmap over [low, low+span), or a
// Bloom filter whose keys each have their bits in one word.
type keySet struct {
	low   uint64
	span  uint64 // 0 for a Bloom filter
	words []uint64
	shift uint // of a Bloom filter: takes a hash to a word
}

const (
	filterBitsPerKey  = 16
	filterExactSpan   = 1 << 20 // bits that an exact set may always have
	filterExactFactor = 64      // bits per key that it may have
	filterExactMax    = 1 << 27
	filterMaxKeys     = 1 << 23
)

// newKeySet makes a set of the non-null values of a stored column, or nil when
// there is no memory for one.
func newKeySet(col *rowstore.Column, acct *mem.Account) *keySet {
	if col.Len() > filterMaxKeys {
		return nil
	}
	v := &columnar.Vector{Type: col.Type(), Len: col.Len(), Data: col.Fixed(), Valid: col.Valid()}
	keys, err := mem.Grow[uint64](acct, nil, col.Len())
	if err != nil {
		return nil
	}
	defer mem.Free(acct, keys)
	keys = keys[:col.Len()]
	hashing.LoadWords(keys, v, nil)
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	for i, k := range keys {
		if col.Valid() == nil || !col.IsNull(i) {
			low, high = min(low, int64(k)), max(high, int64(k))
		}
	}
	if low > high { // there are none
		low, high = 0, 0
	}
	var s *keySet
	switch n := uint64(len(keys)); {
	case uint64(high)-uint64(low) < exactSpan(n):
		s = newExactSet(low, high, acct)
	default:
		s = newBloomSet(bloomWords(n), acct)
	}
	if s == nil {
		return nil
	}
	for i, k := range keys {
		if col.Valid() == nil || !col.IsNull(i) {
			s.add(k)
		}
	}
	return s
}

// exactSpan is how far the least and the greatest of n keys may lie apart for an
// exact set.
func exactSpan(n uint64) uint64 {
	return max(filterExactSpan, min(n*filterExactFactor, filterExactMax))
}

// newExactSet makes an empty set for the keys from low to high, nil if there is no
// memory for it. Words of all sets begin at multiples of 64, so that sets can be
// united word by word.
func newExactSet(low, high int64, acct *mem.Account) *keySet {
	s := &keySet{low: uint64(low) &^ 63}
	size := (uint64(high)-s.low)/64 + 1
	s.span = size * 64
	return s.withWords(size, acct)
}

// bloomWords is the size of a Bloom filter for n keys.
func bloomWords(n uint64) uint64 {
	size := uint64(1)
	for size*64 < n*filterBitsPerKey {
		size *= 2
	}
	return size
}

// newBloomSet makes an empty Bloom filter of size words, a power of two.
func newBloomSet(size uint64, acct *mem.Account) *keySet {
	s := &keySet{shift: bloomShift(size)}
	return s.withWords(size, acct)
}

func bloomShift(size uint64) uint { return 64 - uint(bits.TrailingZeros64(size)) }

func (s *keySet) withWords(size uint64, acct *mem.Account) *keySet {
	words, err := mem.Grow[uint64](acct, nil, int(size))
	if err != nil {
		return nil
	}
	s.words = words[:size]
	return s
}

func (s *keySet) add(k uint64) {
	if s.span > 0 {
		at := k - s.low
		s.words[at>>6] |= 1 << (at & 63)
		return
	}
	word, bits := s.place(k)
	s.words[word] |= bits
}

// place is a key's word in a Bloom filter and its bits there.
func (s *keySet) place(k uint64) (word, bits uint64) {
	h := hashing.Mix64(k, hashing.PartitionSeed)
	return h >> 1 >> (s.shift - 1), 1<<(h&63) | 1<<(h>>6&63) | 1<<(h>>12&63)
}

// choose appends the rows whose key may be in the set; keys[i] is that of the
// i-th selected row.
func (s *keySet) choose(keys []uint64, sel, dst []int32) []int32 {
	base := len(dst)
	dst = vec.Extend(dst, len(keys))
	k := base
	switch {
	case s.span == 0:
		for i, key := range keys {
			dst[k] = int32(vec.RowAt(sel, i))
			word, bits := s.place(key)
			if s.words[word]&bits == bits {
				k++
			}
		}
	case sel == nil:
		for i, key := range keys {
			dst[k] = int32(i)
			if at := key - s.low; at < s.span {
				k += int(s.words[at>>6] >> (at & 63) & 1)
			}
		}
	default:
		for i, key := range keys {
			dst[k] = sel[i]
			if at := key - s.low; at < s.span {
				k += int(s.words[at>>6] >> (at & 63) & 1)
			}
		}
	}
	return dst[:k]
}

// FilterPusher is an operator that can pass a dynamic filter on to its inputs.
type FilterPusher interface {
	Operator
	// PushFilter applies a filter on output column col to the operator's inputs. It
	// returns false if that is not possible.
	PushFilter(col int, f *DynamicFilter) bool
}

// PushFilter applies f to output column col of op, as deep in the tree as possible. It
// returns the operator to use in place of op. Dropping a row early is safe: at most it
// becomes a row with a NULL key, which the join also drops.
func PushFilter(op Operator, col int, f *DynamicFilter) Operator {
	switch op := op.(type) {
	case *filterOp:
		if descends(op.input) {
			op.input = PushFilter(op.input, col, f)
			return op
		}
	case *projectOp:
		if op.exprs[col] == nil {
			op.input = PushFilter(op.input, op.direct[col], f)
			return op
		}
	case FilterPusher:
		if op.PushFilter(col, f) {
			return op
		}
	case *unionOp:
		for i, in := range op.in.inputs {
			op.in.inputs[i] = PushFilter(in, col, f)
		}
		return op
	case *joinFilterOp:
		op.input = PushFilter(op.input, col, f)
		return op
	case *rootOp:
		op.input = PushFilter(op.input, col, f)
		return op
	case *splitOp:
		op.input = PushFilter(op.input, col, f)
		return op
	case *compactOp:
		op.input = PushFilter(op.input, col, f)
		return op
	case *announceOp:
		// The producer may drop rows first; what still comes is filtered here.
		op.wants = append(op.wants, soughtColumn{col: col, filter: f})
	case *meterOp:
		op.input = PushFilter(op.input, col, f)
		for at, ok := op.input.(*joinFilterOp); ok; at, ok = at.input.(*joinFilterOp) {
			at.meter = op
		}
		return op
	}
	return &joinFilterOp{input: op, col: col, filter: f}
}

// descends reports whether a filter can go below an operator's top.
func descends(op Operator) bool {
	switch op := op.(type) {
	case *meterOp:
		return descends(op.input)
	case *splitOp:
		return descends(op.input)
	case *filterOp, *projectOp, FilterPusher, *joinFilterOp, *unionOp, *announceOp:
		return true
	}
	return false
}

// joinFilterOp drops rows that a join further up would drop. It gives up when
// that turns out to be few.
type joinFilterOp struct {
	input   Operator
	col     int
	filter  *DynamicFilter
	meter   *meterOp // counts the rows dropped; nil when nothing is measured
	seen    int
	passed  int
	useless bool
	keys    []uint64
	sel     []int32
	live    []int32
	out     columnar.Batch
}

// A filter is judged after so many rows, by how many of them it lets pass.
const (
	filterTrial    = 1 << 15
	filterPassable = 0.8
)

func (o *joinFilterOp) Schema() *arrow.Schema { return o.input.Schema() }
func (o *joinFilterOp) Close() error          { return o.input.Close() }

func (o *joinFilterOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		b, err := o.input.Next(ctx)
		if b == nil || err != nil || o.useless {
			return b, err
		}
		set := o.filter.ready.Load()
		rows := b.Rows()
		if set == nil || rows == 0 {
			return b, nil
		}
		o.choose(set, b)
		o.seen, o.passed = o.seen+rows, o.passed+len(o.sel)
		if o.meter != nil {
			o.meter.dropped += uint64(rows - len(o.sel))
		}
		if o.seen >= filterTrial {
			o.useless = float64(o.passed) > filterPassable*float64(o.seen)
			o.seen, o.passed = 0, 0
		}
		switch len(o.sel) {
		case rows:
			return b, nil
		case 0:
			if err := execerr.Canceled(ctx); err != nil {
				return nil, err
			}
			continue
		}
		o.out = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: o.sel}
		return &o.out, nil
	}
}

func (o *joinFilterOp) choose(set *keySet, b *columnar.Batch) {
	v := b.Cols[o.col]
	sel := b.Sel
	if v.Valid != nil {
		sel = vec.SelectNonNull(b.Cols, []int{o.col}, sel, b.Len, &o.live)
	}
	n := b.Len
	if sel != nil {
		n = len(sel)
	}
	o.keys = vec.Resize(o.keys, n)
	if n > 0 {
		hashing.LoadWords(o.keys, v, sel)
	}
	o.sel = set.choose(o.keys, sel, o.sel[:0])
}
