package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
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
	for g := lo; g < hi; g++ {
		appendBytes(out[0], columnar.Bytes(s.groups[g:g+1]))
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

// forEachState calls merge for each opaqueState in v. merge reports whether it is valid.
func forEachState(v *columnar.Vector, b *columnar.Batch, ids []int32, merge func(state []byte, id int32) bool) error {
	valid := v.Type.ID() == arrow.BINARY
	forEachValue(v, b, ids, func(row int, id int32) { valid = valid && merge(v.BytesAt(row), id) })
	if !valid {
		return execerr.Malformed("an aggregate received an invalid partial state")
	}
	return nil
}
