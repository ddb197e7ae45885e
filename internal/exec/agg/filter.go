package agg

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/planner"
)

// wrapped is the base of an accumulator that selects the rows of another one.
type wrapped struct{ aggregate.Accumulator }

func (w wrapped) BatchEnd(lo, hi int) (int, error) {
	if c, ok := w.Accumulator.(aggregate.BatchLimiter); ok {
		return c.BatchEnd(lo, hi)
	}
	return hi, nil
}

// filterState passes on the rows in which a boolean column is true.
type filterState struct {
	wrapped
	col      int
	sel, ids []int32
}

// splitFilter removes the FILTER argument from a call of a function that keeps NULLs. The
// returned function applies the filter, if there is one, to the call's accumulator.
func splitFilter(call *planner.AggCall, schema *arrow.Schema) (func(aggregate.Accumulator) aggregate.Accumulator, error) {
	if !aggregate.Get(call.Func).HasFilter(1 + len(call.Args)) {
		return func(state aggregate.Accumulator) aggregate.Accumulator { return state }, nil
	}
	col := call.Args[len(call.Args)-1]
	call.Args = call.Args[:len(call.Args)-1]
	if col < 0 || col >= schema.NumFields() || schema.Field(col).Type.ID() != arrow.BOOL {
		return nil, execerr.Malformed("the filter of %s is not a boolean column", call.Func)
	}
	return func(state aggregate.Accumulator) aggregate.Accumulator {
		return &filterState{wrapped: wrapped{state}, col: col}
	}, nil
}

func (s *filterState) Update(b *columnar.Batch, ids []int32) error {
	cond := b.Cols[s.col]
	s.sel, s.ids = s.sel[:0], s.ids[:0]
	for i := range b.Rows() {
		row := vec.RowAt(b.Sel, i)
		if cond.IsNull(row) || !kernel.At[bool](cond, row) {
			continue
		}
		s.sel = append(s.sel, int32(row))
		if ids != nil {
			s.ids = append(s.ids, ids[i])
		}
	}
	if len(s.sel) == 0 {
		return nil
	}
	if ids != nil {
		ids = s.ids
	}
	return s.Accumulator.Update(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: s.sel}, ids)
}
