package aggregate

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// floatSum is the sum of a group's floats, and how many there were.
type floatSum struct {
	sum float64
	n   int64
}

// floatSumState is the state of SUM and AVG of floats.
type floatSumState struct {
	acct    *mem.Account
	col     int
	count   int // as in exactSumState
	average bool
	sums    []floatSum
	present NonNull
}

func (s *floatSumState) Reserve(n int) error { return mem.Extend(s.acct, &s.sums, n) }
func (s *floatSumState) Free()               { s.sums = mem.Free(s.acct, s.sums) }

func (s *floatSumState) CanReturn(dt arrow.DataType) bool { return dt.ID() == arrow.FLOAT64 }

func (s *floatSumState) Update(b *columnar.Batch, ids []int32) error {
	v, sums := b.Cols[s.col], s.sums
	at, groups := s.present.positions(v, b, ids)
	if simd.Prefetch(sums, groups); v.Type.ID() == arrow.FLOAT32 {
		sumFloats(sums, columnar.Values[float32](v), at, groups, ids == nil)
	} else {
		sumFloats(sums, columnar.Values[float64](v), at, groups, ids == nil)
	}
	if s.count >= 0 { // each partial sum was counted as one value
		counts := columnar.Values[int64](b.Cols[s.count])
		at, groups = s.present.counts(v, b.Cols[s.count], b, ids)
		for i, id := range groups {
			sums[id].n += counts[at[i]] - 1
		}
	}
	return nil
}

// sumFloats adds vals[at[i]] to group ids[i]. If global is set, all ids are 0.
func sumFloats[T float32 | float64](sums []floatSum, vals []T, at, ids []int32, global bool) {
	if global && len(at) > 0 {
		sum := sums[0].sum
		for _, row := range at {
			sum += float64(vals[row])
		}
		sums[0] = floatSum{sum, sums[0].n + int64(len(at))}
		return
	}
	for i, id := range ids[:len(at)] {
		sum := &sums[id]
		sum.sum += float64(vals[at[i]])
		sum.n++
	}
}

func (s *floatSumState) EmitState(lo, hi int, out []*columnar.Vector) {
	sums := columnar.Values[float64](vec.FixedOutput(out[0], hi-lo))
	for i := range sums {
		sums[i] = s.sums[lo+i].sum
		if s.sums[lo+i].n == 0 {
			vec.SetNull(out[0], i)
		}
	}
	if len(out) > 1 {
		counts := columnar.Values[int64](vec.FixedOutput(out[1], hi-lo))
		for i := range counts {
			counts[i] = s.sums[lo+i].n
		}
	}
}

func (s *floatSumState) EmitResult(lo, hi int, out *columnar.Vector) error {
	vals := columnar.Values[float64](vec.FixedOutput(out, hi-lo))
	for i := range vals {
		sum := s.sums[lo+i]
		switch {
		case sum.n == 0:
			vals[i] = 0
			vec.SetNull(out, i)
		case s.average:
			vals[i] = sum.sum / float64(sum.n)
		default:
			vals[i] = sum.sum
		}
	}
	return nil
}

func (s floatSum) plus(o floatSum) floatSum { return floatSum{s.sum + o.sum, s.n + o.n} }

// SlideFrames divides a long frame in two. The rows before mid have suffix sums, and the
// rows after it one running sum. The suffix sums are rebuilt when the frame passes mid.
// A short frame is summed in row order, so that its rounding does not depend on its neighbours.
func (s *floatSumState) SlideFrames(first int, frame FrameFunc) error {
	var rows, suffix []floatSum
	defer func() { mem.Free(s.acct, rows); mem.Free(s.acct, suffix) }()
	if err := cmp.Or(mem.Extend(s.acct, &rows, len(s.sums)), mem.Extend(s.acct, &suffix, len(s.sums)+1)); err != nil {
		return err
	}
	copy(rows, s.sums)
	var back floatSum // of [mid, end)
	mid, end, short := 0, 0, threshold.ShortFrameRows.Int()
	for i := range s.sums {
		spans, err := frame(first + i)
		if err != nil {
			return err
		}
		s.sums[i] = (floatSum{})
		if len(spans) == 0 {
			continue
		}
		lo, hi := spans[0].Start-first, spans[0].End-first
		if lo != mid && (lo >= end || hi-lo <= short) {
			back, mid, end, suffix[lo] = floatSum{}, lo, lo, floatSum{}
		} else if lo > mid {
			back, mid, suffix[end] = floatSum{}, end, floatSum{}
			for row := end - 1; row >= lo; row-- {
				suffix[row] = rows[row].plus(suffix[row+1])
			}
		}
		for ; end < hi; end++ {
			back = back.plus(rows[end])
		}
		s.sums[i] = suffix[lo].plus(back)
	}
	return nil
}
