package rangeindex

import (
	"context"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// Search looks up the rows of one probe batch at a time. It numbers them by their position in
// the batch's selection. It serves one goroutine.
type Search struct {
	operands []*operand            // by bound
	encoders []*sorting.KeyEncoder // by bound, for ranked values
	keys     sorting.Keys
	acct     *mem.Account // of keys

	index  *Index
	groups []int32  // by probe row
	sole   []int32  // by probe row
	spans  []span   // by probe row
	limits []uint64 // by probe row, one for each dimension of the tree
	exact  bool

	words  []uint64 // of one bound, by probe row
	states []state
}

// span is the range of index positions that a probe row has yet to visit.
type span struct{ at, end int32 }

// NewSearch returns a search for probe rows of a schema, in indexes that have these bounds.
func NewSearch(bounds []planner.RangeBound, schema *arrow.Schema, budget *mem.Budget) (*Search, error) {
	s := &Search{acct: mem.NewWorkingAccount(budget, "range join")}
	for _, b := range bounds {
		o, err := newOperand(b.Probe, schema, budget)
		if err != nil {
			return nil, err
		}
		encoder, err := newKeyEncoder(o.dataType())
		if err != nil {
			return nil, err
		}
		s.operands, s.encoders = append(s.operands, o), append(s.encoders, encoder)
	}
	return s, nil
}

// Close releases the memory of the search. It accepts a nil receiver.
func (s *Search) Close() {
	if s != nil {
		s.index = nil
		s.acct.Close()
	}
}

// Start begins to look up the selected rows of b in x. groups has the group of each of them, or
// is nil for group 0.
func (s *Search) Start(ctx context.Context, x *Index, b *columnar.Batch, groups []int32) error {
	n := b.Rows()
	s.index, s.exact = x, x.exact
	s.spans, s.words, s.states = vec.Resize(s.spans, n), vec.Resize(s.words, n), vec.Resize(s.states, n)
	s.limits = vec.Resize(s.limits, n*x.tree.width)
	clear(s.limits)
	s.groups, s.sole = vec.Resize(s.groups, n), vec.Resize(s.sole, n)
	clear(s.groups[copy(s.groups, groups):])
	for i, g := range s.groups {
		s.spans[i] = span{x.starts[g], x.starts[g+1]}
	}
	for i := range x.bounds {
		if err := s.load(ctx, i, b); err != nil {
			return err
		}
		s.apply(&x.bounds[i])
	}
	if s.findSole(); x.reach != nil {
		s.skipUnreached()
	}
	return nil
}

// load computes the words and states of a bound's probe operand.
func (s *Search) load(ctx context.Context, bound int, b *columnar.Batch) error {
	ranks := s.index.bounds[bound].ranks
	return s.operands[bound].compute(ctx, b, s.states, func(at int, v *columnar.Vector, sel []int32, n int) error {
		if ranks == nil {
			sorting.Prefixes(s.words[at:at+n], v, sel, planner.SortKey{})
			return nil
		}
		s.keys.Reset()
		if err := s.encoders[bound].Encode(&s.keys, []*columnar.Vector{v}, sel, n, s.acct); err != nil {
			return err
		}
		for i := range n {
			s.words[at+i] = ranks.word(s.keys.Key(i))
		}
		return nil
	})
}

// apply narrows the spans, or sets the limits, by the loaded words of a bound.
func (s *Search) apply(b *indexedBound) {
	x, flip := s.index, direction(&b.RangeBound)
	for i := range s.spans {
		span, limit := &s.spans[i], s.words[i]^flip
		switch state := s.states[i]; {
		case state == failed:
			limit, s.exact = math.MaxUint64, false
		case state == null && b.NullProbe:
			limit = math.MaxUint64
		case state == null, b.Strict && limit == 0:
			if !b.open {
				span.end = span.at
				continue
			}
			limit, s.exact = 0, false // rows without a value share the word 0 with the least value
		case b.Strict:
			limit--
		case b.open && limit == math.MaxUint64:
			s.exact = false // NULL shares this word with the greatest value
		}
		s.words[i] = limit
	}
	if b.dimension < 0 {
		x.cut(s.spans, s.groups, s.words, b.Above != x.bounds[0].Above)
		return
	}
	for i, limit := range s.words {
		s.limits[i*x.tree.width+b.dimension] = limit
	}
}

// lockstep is the number of binary searches that advance together, so that their cache misses
// overlap.
const lockstep = 32

// cut narrows each span to the positions whose sorted word is at most its limit. With reversed
// it tests the complement of the word, and so keeps the end of the span.
func (x *Index) cut(spans []span, groups []int32, limits []uint64, reversed bool) {
	var at, left [lockstep]int32
	var below [lockstep]uint64
	sorted, d := x.sorted, &x.directory
	for from := 0; from < len(spans) && len(sorted) > 0; from += lockstep {
		spans, groups, limits, longest := spans[from:min(from+lockstep, len(spans))], groups[from:], limits[from:], int32(0)
		for i := range spans {
			below[i] = limits[i]
			if reversed {
				below[i] = ^limits[i] - 1
			}
			at[i] = d.groups[groups[i]].of(below[i])
		}
		for i, bucket := range at[:len(spans)] {
			// An empty bucket borrows the position before it, or else the first one.
			end := max(d.starts[bucket+1], 1)
			at[i] = min(d.starts[bucket], end-1)
			left[i] = end - at[i]
			longest = max(longest, left[i])
		}
		for ; longest > 1; longest -= longest >> 1 {
			for i := range spans {
				half := left[i] >> 1
				at[i] += half & -int32(kernel.BoolToInt(sorted[at[i]+half] <= below[i]))
				left[i] -= half
			}
		}
		for i, s := range spans {
			switch border := min(max(at[i]+int32(kernel.BoolToInt(sorted[at[i]] <= below[i])), s.at), s.end); {
			case !reversed:
				spans[i].end = border
			case limits[i] != math.MaxUint64:
				spans[i].at = border
			}
		}
	}
}

// findSole finds the probe rows that match only the last position of their span, as a point does
// among disjoint intervals. Its short loops let the cache misses of many rows overlap.
func (s *Search) findSole() {
	x, sole := s.index, s.sole
	for i, span := range s.spans {
		switch sole[i] = -1; {
		case x.tree.width == 0 && span.end-span.at == 1,
			x.tree.width == 1 && x.reach != nil && span.end-span.at > 1 && x.reach[span.end-1] <= s.limits[i] && x.reach[span.end-2] > s.limits[i]:
			sole[i] = span.end - 1
		}
	}
	for i, at := range sole {
		if at >= 0 {
			sole[i] = x.rows[at]
		}
	}
}

// Sole returns, by probe row, the only stored row that Next would find. It is -1 where that is unknown.
func (s *Search) Sole() []int32 { return s.sole }

// skipUnreached moves the start of each span past the positions that cannot be within its first
// limit. Among intervals that overlap little, few positions remain.
func (s *Search) skipUnreached() {
	x := s.index
	for i := range s.spans {
		if s.sole[i] >= 0 {
			s.spans[i].at = s.spans[i].end - 1
			continue
		}
		span, limit := &s.spans[i], s.limits[i*x.tree.width]
		for back := 1; back <= int(span.end-span.at); back *= 2 {
			if at := span.end - int32(back); x.reach[at] > limit {
				span.at = at + 1
				break
			}
		}
	}
}

// Exact reports whether all rows that the search finds for this batch satisfy the bounds.
func (s *Search) Exact() bool { return s.exact }

// Finished reports whether probe row i has no more rows to find.
func (s *Search) Finished(i int) bool { return s.spans[i].at >= s.spans[i].end }

// Next appends the next stored rows for probe row i to dst. It appends n rows unless the probe
// row is finished first.
func (s *Search) Next(dst []int32, i, n int) []int32 {
	x := s.index
	at, end := int(s.spans[i].at), int(s.spans[i].end)
	if x.tree.width == 0 {
		end = min(end, at+n)
		s.spans[i].at = int32(end)
		return append(dst, x.rows[at:end]...)
	}
	limits := s.limits[i*x.tree.width:][:x.tree.width]
	for ; n > 0; at++ {
		if at = x.tree.next(at, end, limits); at >= end {
			break
		}
		if row := x.rows[at]; x.done != nil && x.done(row) {
			x.tree.remove(at)
		} else {
			dst = append(dst, row)
			n--
		}
	}
	s.spans[i].at = int32(min(at, end))
	return dst
}

// Previous is Next from the other end, where the rows are nearest to the probe value of the first bound. It ignores Rows.Done.
func (s *Search) Previous(dst []int32, i, n int) []int32 {
	x := s.index
	start, end := int(s.spans[i].at), int(s.spans[i].end)
	for limits := s.limits[i*x.tree.width:][:x.tree.width]; n > 0; n-- {
		if len(limits) > 0 {
			end = x.tree.previous(start, end, limits)
		}
		if end <= start {
			break
		}
		end--
		dst = append(dst, x.rows[end])
	}
	s.spans[i].end = int32(end)
	return dst
}
