package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

func init() {
	register(Func{
		Name:        "count",
		Params:      []Param{{}},
		Star:        true,
		Result:      always(catalog.BigInt),
		ZeroIfEmpty: true,
		State:       []StateColumn{{Type: always(catalog.BigInt)}},
		New:         newCount,
		Slide:       &Sliding{New: func(Groups) (Slider, error) { return new(countSlider), nil }},
	})
}

func newCount(in Input) (Accumulator, error) {
	if in.Merge && in.Types[0].ID() != arrow.INT64 {
		return nil, execerr.Malformed("a count has state type %s", in.Types[0])
	}
	s := &countState{acct: in.Account, col: -1, merge: in.Merge}
	if len(in.Columns) > 0 {
		s.col = in.Columns[0]
	}
	return s, nil
}

// countState counts rows, or the non-null values of one column, or adds up
// the counts of partial aggregates.
type countState struct {
	acct   *mem.Account
	col    int // -1: rows
	merge  bool
	counts []int64
}

func (s *countState) Reserve(n int) error { return mem.Extend(s.acct, &s.counts, n) }

func (s *countState) Free() { s.counts = mem.Free(s.acct, s.counts) }

func (s *countState) CanReturn(dt arrow.DataType) bool { return dt.ID() == arrow.INT64 }

func (s *countState) Update(b *columnar.Batch, ids []int32) error {
	simd.Prefetch(s.counts, ids)
	switch counts := s.counts; {
	case s.merge && !vec.MayHaveNulls(b.Cols[s.col]):
		vals, ids := columnar.Values[int64](b.Cols[s.col]), groupsOf(b, ids)
		for i, at := range positionsIn(b.Cols[s.col], b)[:len(ids)] {
			counts[ids[i]] += vals[at]
		}
	case s.merge:
		v := b.Cols[s.col]
		vals := columnar.Values[int64](v)
		forEachValue(v, b, ids, func(row int, id int32) { s.counts[id] += vals[row] })
	case s.col >= 0 && vec.MayHaveNulls(b.Cols[s.col]):
		s.countValues(b.Cols[s.col], b, ids)
	case ids == nil:
		s.counts[0] += int64(b.Rows())
	default:
		for _, id := range ids {
			counts[id]++
		}
	}
	return nil
}

func (s *countState) countValues(v *columnar.Vector, b *columnar.Batch, ids []int32) {
	switch {
	case v.Const && ids == nil:
		if !vec.AllNull(v) {
			s.counts[0] += int64(b.Rows())
		}
	case v.Const:
		forEachValue(v, b, ids, func(_ int, id int32) { s.counts[id]++ })
	case ids == nil && b.Sel == nil:
		s.counts[0] += int64(columnar.CountBits(v.Valid, b.Len))
	default:
		counts, valid, ids := s.counts, v.Valid, groupsOf(b, ids)
		for i, row := range vec.Rows(b.Sel, b.Len)[:len(ids)] {
			counts[ids[i]] += int64(bitmap.At(valid, row))
		}
	}
}

func (s *countState) EmitState(lo, hi int, out []*columnar.Vector) { s.emit(lo, hi, out[0]) }

func (s *countState) EmitResult(lo, hi int, out *columnar.Vector) error {
	s.emit(lo, hi, out)
	return nil
}

func (s *countState) emit(lo, hi int, out *columnar.Vector) {
	copy(columnar.Values[int64](vec.FixedOutput(out, hi-lo)), s.counts[lo:hi])
}

func (s *countState) CombineFrames(first int, frame FrameFunc) error {
	var prefix []int64
	if err := mem.Extend(s.acct, &prefix, len(s.counts)+1); err != nil {
		return err
	}
	defer mem.Free(s.acct, prefix)
	for i := range s.counts {
		prefix[i+1] = prefix[i] + s.counts[i]
	}
	for i := range s.counts {
		spans, err := frame(first + i)
		if err != nil {
			return err
		}
		var total int64
		for _, span := range spans {
			total += prefix[span.End-first] - prefix[span.Start-first]
		}
		s.counts[i] = total
	}
	return nil
}

// countSlider counts the distinct values of frames. Other counts come from prefix sums.
type countSlider struct{ n int64 }

func (s *countSlider) Free() {}

func (s *countSlider) Add(_ int, count int32) bool {
	s.n += int64(count)
	return true
}

func (s *countSlider) AppendResult(out *columnar.Vector) error {
	appendFixed(out, s.n)
	return nil
}
