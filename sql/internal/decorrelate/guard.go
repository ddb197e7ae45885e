package decorrelate

import (
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
)

// maxGuardBranches bounds the earlier branches of CASE and COALESCE that a guard repeats.
const maxGuardBranches = 16

// guard describes the rows for which a subexpression is evaluated. A scalar subquery must
// not fail with "more than one row" for the other rows.
type guard struct {
	// skips are tested in order. The first true one means that the row is not evaluated.
	skips []planner.When
	// closed means that further conditions could fail if they ran outside their expression.
	closed bool
}

// unless returns the guard that also skips the rows where the predicate test holds for e.
func (g guard) unless(test string, e planner.Expr) guard {
	if g.closed = g.closed || len(g.skips) == maxGuardBranches || ir.Volatile(e) || ir.Contains(e, isPlaceholder); !g.closed {
		cond := &planner.Call{Func: test, Args: []planner.Expr{e}, DataType: catalog.Boolean}
		g.skips = append(slices.Clip(g.skips), planner.When{Cond: cond, Then: planner.BoolLiteral(false)})
	}
	return g
}

// isPlaceholder reports whether a join condition cannot evaluate e.
func isPlaceholder(e planner.Expr) bool {
	switch e := e.(type) {
	case *planner.Call:
		return e.Func == planner.LetValueFunc
	case *planner.Column, *planner.Literal, *planner.Param, *planner.Cast, *planner.Case, *planner.InList:
		return false
	}
	return true
}

// conditions returns the guard as join conditions.
func (g guard) conditions() []planner.Expr {
	if len(g.skips) == 0 {
		return nil
	}
	return []planner.Expr{&planner.Case{Whens: g.skips, Else: planner.BoolLiteral(true), DataType: catalog.Boolean}}
}

// rebuild is ir.Rebuild that gives each operand its guard.
func (g guard) rebuild(e planner.Expr, replace func(planner.Expr, guard) (planner.Expr, error)) (planner.Expr, error) {
	_, isCase := e.(*planner.Case)
	call, isCall := e.(*planner.Call)
	if isCall && (call.Func == "and" || call.Func == "or") {
		g.closed = true
	}
	var done []planner.Expr
	return ir.Rebuild(e, func(operand planner.Expr) (planner.Expr, error) {
		own := g
		switch n := len(done); {
		case isCase && n%2 == 1: // a result follows its condition
			own, g = g.unless("is not true", done[n-1]), g.unless("is true", done[n-1])
		case isCall && call.Func == "coalesce" && n > 0:
			g = g.unless("is not null", done[n-1])
			own = g
		}
		out, err := replace(operand, own)
		done = append(done, out)
		return out, err
	})
}
