package decorrelate

import (
	"slices"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
	"skein/sql/internal/ir"
)

const (
	// maxGuardBranches bounds the earlier operands that a guard repeats.
	maxGuardBranches = 16
	// maxGuardTerms bounds the size of each such operand.
	maxGuardTerms = 1 << 10
)

// guard describes the rows for which a subexpression is evaluated, for example under CASE. The join that computes a
// subquery must not raise errors for the other rows. A guard is conservative: it may pass rows that are not evaluated.
type guard struct {
	// skips are tested in order. The first true one means that the row is not evaluated.
	skips []planner.When
	// conditional says that some rows may be skipped. never says that all rows are skipped.
	conditional, never bool
	lets               []planner.Expr // the values of the innermost let expression
}

// unless returns the guard that also skips the rows where the predicate test holds for e.
func (g guard) unless(test string, e planner.Expr) guard {
	g.conditional = true
	cond := &planner.Call{Func: test, Args: []planner.Expr{g.inlineLets(e)}, DataType: catalog.Boolean}
	if len(g.skips) == maxGuardBranches || planner.ExprSize(cond) > maxGuardTerms || planner.IsVolatile(cond) || planner.ContainsExpr(cond, isPlaceholder) {
		return g
	}
	if folded, err := exec.Fold(cond); err == nil {
		if l, constant := folded.(*planner.Literal); constant {
			g.never = g.never || l.Value == true
			return g
		}
	}
	g.skips = append(slices.Clip(g.skips), planner.When{Cond: cond, Then: planner.BoolLiteral(false)})
	return g
}

// inlineLets makes e independent of the let expression around it.
func (g guard) inlineLets(e planner.Expr) planner.Expr {
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		call, ok := x.(*planner.Call)
		switch {
		case ok && call.Func == planner.LetValueFunc && g.lets != nil:
			return g.lets[call.Args[0].(*planner.Literal).Value.(int64)]
		case ok && call.Func == planner.LetFunc:
			last := len(call.Args) - 1
			values := make([]planner.Expr, last)
			for i := range values {
				values[i] = g.inlineLets(call.Args[i])
			}
			return planner.Let(values, call.Args[last])
		}
		return nil
	})
}

// isPlaceholder reports whether a join condition cannot evaluate e.
func isPlaceholder(e planner.Expr) bool {
	switch e.(type) {
	case *planner.Column, *planner.Literal, *planner.Param, *planner.Call, *planner.Cast, *planner.Case, *planner.InList, *outerRef:
		return false
	}
	return true
}

// conditions returns the guard as join conditions. A row whose test raises an error passes the guard. Otherwise it
// would have no match, so its subquery could reject the row and hide that error.
func (g guard) conditions() []planner.Expr {
	if len(g.skips) == 0 {
		return nil
	}
	return []planner.Expr{planner.Tolerate(&planner.Case{Whens: g.skips, Else: planner.BoolLiteral(true), DataType: catalog.Boolean})}
}

// rebuild is planner.RebuildExpr that gives each operand its guard.
func (g guard) rebuild(e planner.Expr, replace func(planner.Expr, guard) (planner.Expr, error)) (planner.Expr, error) {
	_, isCase := e.(*planner.Case)
	call, isCall := e.(*planner.Call)
	var done []planner.Expr
	return planner.RebuildExpr(e, func(operand planner.Expr) (planner.Expr, error) {
		own := g
		switch n := len(done); {
		case isCase && n%2 == 1: // a result follows its condition
			own, g = g.unless("is not true", done[n-1]), g.unless("is true", done[n-1])
		case isCall && n > 0 && decidedBy[call.Func] != "":
			g = g.unless(decidedBy[call.Func], done[n-1])
			own = g
		case isCall && call.Func == planner.LetFunc && n == len(call.Args)-1:
			own.lets = make([]planner.Expr, n)
			for i, value := range done {
				own.lets[i] = g.inlineLets(value)
			}
		}
		out, err := replace(operand, own)
		done = append(done, out)
		return out, err
	})
}

// decidedBy has, for each short-circuiting function, the test under which an operand makes the later operands
// unnecessary.
var decidedBy = map[string]string{"coalesce": "is not null", "and": "is false", "or": "is true"}
