package querybind

import (
	"cmp"
	"strings"

	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// barrierOver puts the query of a security_barrier view behind its barrier.
func barrierOver(b *Binder, query planner.Node) planner.Node {
	rows := query
	if list, ok := query.(*planner.Project); ok { // The select list sees only the rows of the view.
		rows = list.Input
	}
	if !b.ReadsNoRows {
		b.RowSecurity.Failure = cmp.Or(b.RowSecurity.Failure, constantFailure(b, rows))
	}
	return &planner.Barrier{Input: query}
}

// constantFailure returns the error of an expression in a plan that is the same for all rows: a constant that
// fails, or a setting without a value. It returns nil if there is none.
func constantFailure(b *Binder, n planner.Node) (failure error) {
	for _, e := range planner.NodeExprs(n) {
		folded, err := b.Build.Fold(e) // It drops the branches that constants rule out.
		if err != nil {
			return err
		}
		fails := planner.ContainsExpr(folded, func(part planner.Expr) bool {
			failure = failureOf(b, part)
			return failure != nil
		})
		if fails {
			return failure
		}
	}
	for _, in := range n.Inputs() {
		if failure = constantFailure(b, in); failure != nil {
			break
		}
	}
	return failure
}

func failureOf(b *Binder, e planner.Expr) error {
	switch e := e.(type) {
	case *planner.Literal:
		return nil
	case *planner.Call:
		if settings := b.Env.Session.SetConfig; settings != nil && e.Func == "current_setting" && !settings.SetsConfig() {
			name, _ := e.Args[0].(*planner.Literal)
			if missingOK, _ := e.Args[1].(*planner.Literal); name != nil && name.Value != nil && missingOK != nil && missingOK.Value == false {
				_, err := b.Env.Session.Settings.Setting(b.Ctx, name.Value.(string))
				return err
			}
		}
	}
	if planner.ContainsExpr(e, varies) {
		return nil
	}
	if _, err := ir.EvaluateUntil(b.Ctx, e); strings.HasPrefix(string(sqlstate.CodeOf(err)), "22") {
		return err
	}
	return nil
}

// varies reports whether an operation may return different results for the same operands.
func varies(e planner.Expr) bool {
	switch e := e.(type) {
	case *planner.Call:
		return e.Func == planner.LetValueFunc || e.Func == planner.ElementFunc || e.Func == planner.OperandFunc || planner.IsVolatile(e)
	case *planner.Literal, *planner.Cast, *planner.Case, *planner.InList:
		return false
	}
	return true
}
