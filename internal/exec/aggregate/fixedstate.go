package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
)

// opaqueState is the partial state of an accumulator that encodes a group as bytes.
var opaqueState = []StateColumn{{Type: always(catalog.Bytea), Nullable: true}}

// fixedState is an Accumulator with one S per group. S must not contain pointers, and its
// zero value is an empty group. Its memory image is the opaqueState.
type fixedState[S any] struct {
	in      Input
	returns arrow.Type
	// decimal says that result can also write a decimal of 128 bits.
	decimal bool
	// add folds a batch of arguments, as Accumulator.Update does.
	add func(groups []S, b *columnar.Batch, ids []int32)
	// prefetches says that add loads the groups ahead by itself.
	prefetches bool
	// merge folds another state into s.
	merge func(s, other *S)
	// result appends one result to out.
	result func(s *S, out *columnar.Vector) error

	groups []S
	other  [1]S
}

func (s *fixedState[S]) Reserve(n int) error { return mem.Extend(s.in.Account, &s.groups, n) }

func (s *fixedState[S]) Free() { s.groups = mem.Free(s.in.Account, s.groups) }

func (s *fixedState[S]) CanReturn(dt arrow.DataType) bool {
	return dt.ID() == s.returns || s.decimal && dt.ID() == arrow.DECIMAL128
}

func (s *fixedState[S]) Update(b *columnar.Batch, ids []int32) error {
	if s.in.Merge || !s.prefetches {
		simd.Prefetch(s.groups, ids)
	}
	if !s.in.Merge {
		s.add(s.groups, b, ids)
		return nil
	}
	image := columnar.Bytes(s.other[:])
	return forEachState(b.Cols[s.in.Columns[0]], b, ids, func(state []byte, id int32) bool {
		if len(state) != len(image) {
			return false
		}
		copy(image, state)
		s.merge(&s.groups[id], &s.other[0])
		return true
	})
}

func (s *fixedState[S]) EmitState(lo, hi int, out []*columnar.Vector) {
	ResetVector(out[0])
	v, size := out[0], len(columnar.Bytes(s.other[:]))
	v.Len, v.Data = hi-lo, append(v.Data, columnar.Bytes(s.groups[lo:hi])...)
	for i := range v.Len {
		v.Offsets = append(v.Offsets, int32((i+1)*size))
	}
}

func (s *fixedState[S]) EmitResult(lo, hi int, out *columnar.Vector) error {
	ResetVector(out)
	for g := lo; g < hi; g++ {
		if err := s.result(&s.groups[g], out); err != nil {
			return err
		}
	}
	return nil
}

func (s *fixedState[S]) SlideFrames(first int, frame FrameFunc) error {
	return slideStates(s.in.Account, s.groups, s.merge, first, frame)
}

// slideStates uses the two-stacks method. Each row before mid holds the state from that row to mid, and the rows after
// mid share one state. When the frame's start passes mid, mid moves to the frame's end.
func slideStates[S any](acct *mem.Account, groups []S, merge func(s, other *S), first int, frame FrameFunc) error {
	var rows []S
	if err := mem.Extend(acct, &rows, len(groups)); err != nil {
		return err
	}
	defer mem.Free(acct, rows)
	copy(rows, groups)
	var empty S
	back, mid, end := new(S), 0, 0 // back covers [mid, end)
	for i := range groups {
		spans, err := frame(first + i)
		if err != nil {
			return err
		}
		groups[i] = empty
		if len(spans) == 0 {
			continue
		}
		lo, hi := spans[0].Start-first, spans[0].End-first
		if lo > mid {
			for row := end - 2; row >= lo; row-- {
				merge(&rows[row], &rows[row+1])
			}
			end = max(end, lo)
			*back, mid = empty, end
		}
		for ; end < hi; end++ {
			merge(back, &rows[end])
		}
		if lo < mid {
			groups[i] = rows[lo]
		}
		merge(&groups[i], back)
	}
	return nil
}

// forEachState calls merge for each opaqueState in v. merge reports whether it is valid.
func forEachState(v *columnar.Vector, b *columnar.Batch, ids []int32, merge func(state []byte, id int32) bool) error {
	valid := v.Type.ID() == arrow.BINARY
	forEachValue(v, b, ids, func(row int, id int32) { valid = valid && merge(v.BytesAt(row), id) })
	if !valid {
		return invalidState()
	}
	return nil
}

func invalidState() error { return execerr.Malformed("an aggregate received an invalid partial state") }
