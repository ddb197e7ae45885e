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

	// Expand returns a list with the elements that the tree of a long statement lacks. Exprs does that itself.
	Expand([]*pgquery.Node) ([]*pgquery.Node, error)
	// PackedArray returns the array of a long list of constants, each bound by bind. It returns nil for another list.
	PackedArray(elements []*pgquery.Node, bind func(*pgquery.Node) (planner.Expr, error)) (planner.Expr, error)
	// InLongList returns the condition that subject is in a long list, given that condition for some elements.
	// It returns nil if the list must be bound as a whole.
	InLongList(subject planner.Expr, list []*pgquery.Node, location int32, test func(elements []planner.Expr) (planner.Expr, error)) (planner.Expr, error)
	// InLongConstant is InLongList for an array of one dimension, given the condition for one element.
	// It returns nil unless the array is a large constant of a long statement.
	InLongConstant(subject, array planner.Expr, location int32, test func(element planner.Expr) (planner.Expr, error)) (planner.Expr, error)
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
