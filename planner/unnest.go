package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// Unnest turns each row into one row per element of its lists. See [logical.Unnest].
type Unnest = logical.Unnest

// UnnestOp executes an Unnest. See [physical.UnnestOp].
type UnnestOp = physical.UnnestOp

// The calls that evaluate a body for each element of an array. See [logical.MapFunc].
const (
	MapFunc     = logical.MapFunc
	AnyFunc     = logical.AnyFunc
	AllFunc     = logical.AllFunc
	ElementFunc = logical.ElementFunc
	OperandFunc = logical.OperandFunc
)

// The calls of a wide PIVOT, and its limit. See [logical.PivotCellFunc] and [logical.PivotReadFunc].
const (
	PivotCellFunc = logical.PivotCellFunc
	PivotReadFunc = logical.PivotReadFunc
	MaxPivotCells = logical.MaxPivotCells
)

func unnestOp(n *logical.Unnest, in *arrow.Schema) *physical.UnnestOp {
	return &physical.UnnestOp{Lists: n.Lists, Outer: n.Outer, Schema: arrow.NewSchema(n.Fields(in.Fields()), nil)}
}

// planUnnest expands the rows in the fragments that produce them.
func (p *distributor) planUnnest(n *logical.Unnest) (*stage, error) {
	s, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	op, before := unnestOp(n, s.schema), s.est
	s.schema, s.est = op.Schema, s.est.Unnest(n)
	s.push(op)
	s.rescale(before)
	origin := slices.Repeat([]int{-1}, op.Schema.NumFields())
	for i := range n.Passed() {
		origin[i] = i
	}
	s.placement = s.placement.remapped(origin)
	return s, nil
}
