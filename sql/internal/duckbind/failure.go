package duckbind

import (
	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

func errorText(message string) planner.Expr {
	return &planner.Literal{Value: eval.ErrorText(sqlstate.New(sqlstate.InvalidParameter, "%s", message)), DataType: catalog.Text}
}

// failIf raises an error in the rows where a condition is true.
func (b *Binder) failIf(condition planner.Expr, message string, value planner.Expr) planner.Expr {
	return planner.UnlessError(value, b.choose(condition, errorText(message), &planner.Literal{DataType: catalog.Text}))
}

// raise binds error(message). It returns NULL if the message is NULL.
func (b *Binder) raise(args []planner.Expr) planner.Expr {
	return typecheck.Failure(b.call("||", errorText(""), b.cast(args[0], catalog.Text)), catalog.Text)
}

// Try returns an expression that is NULL where e raises a data error.
func (b *Binder) Try(e planner.Expr) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		e = b.typed(e)
		if planner.IsVolatile(e) || decorrelate.HasSubquery(e) || typecheck.HasSet(e) {
			return b.refuse("a subquery, a set or a random value in TRY", "Compute that part in a subquery in FROM.")
		}
		return &planner.Call{Func: planner.OrNullFunc, Args: []planner.Expr{e}, DataType: e.Type(), Null: true}
	})
}
