package operator

import (
	"slices"

	"skein/internal/exec/cutoff"
	"skein/planner"
)

// CutoffTaker is an operator that can save work on the rows that a top-k above would drop.
type CutoffTaker interface {
	// TakeCutoff allows the operator to leave out the rows that fail a test. It is called before the first Next.
	TakeCutoff(test *cutoff.Test)
}

// OfferCutoff gives the test of a top-k to its input op, or to the operator below the filters and projections there.
func OfferCutoff(op Operator, test *cutoff.Test) {
	if test.Keys() == 0 {
		return
	}
	switch op := op.(type) {
	case *splitOp:
		OfferCutoff(op.input, test)
	case *meterOp:
		OfferCutoff(op.input, test)
	case *filterOp:
		if !needsAllRows(op.planned) {
			OfferCutoff(op.input, test)
		}
	case *projectOp:
		if !slices.ContainsFunc(op.planned, needsAllRows) {
			OfferCutoff(op.input, test.Below(0, op.sourceOf))
		}
	case CutoffTaker:
		op.TakeCutoff(test)
	}
}

// needsAllRows reports whether an expression has effects, or defers errors. The evaluators that do the latter rely on their
// order, and on having the same rows.
func needsAllRows(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(e planner.Expr) bool {
		c, ok := e.(*planner.Call)
		return ok && (planner.Volatile(c.Func) || c.Func == planner.OrNullFunc || c.Func == planner.ErrorOfFunc)
	})
}

// sourceOf returns the input column that an output column repeats, or -1.
func (p *projectOp) sourceOf(column int) int {
	if p.exprs[column] != nil {
		return -1
	}
	return p.direct[column]
}
