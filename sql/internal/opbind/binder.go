package opbind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Operands binds the operands of an operator, in the context of the operator.
type Operands interface {
	// Expr binds an expression. The result may be untyped.
	Expr(*pgquery.Node) (planner.Expr, error)
	// Exprs binds a list of expressions, in order.
	Exprs([]*pgquery.Node) ([]planner.Expr, error)
	// SubLink binds a subquery, or a comparison with its rows.
	SubLink(*pgquery.SubLink) (planner.Expr, error)
}

// Binder binds the operators in one place of a statement.
type Binder struct {
	*syntax.Reporter
	types    *typecheck.Checker
	build    *ir.Builder
	operands Operands
}

// New returns a Binder that uses the reporter, checker and builder of a statement.
func New(report *syntax.Reporter, types *typecheck.Checker, build *ir.Builder, operands Operands) *Binder {
	return &Binder{Reporter: report, types: types, build: build, operands: operands}
}
