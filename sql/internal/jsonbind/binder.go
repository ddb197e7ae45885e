package jsonbind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Operands binds the arguments of a JSON construct, in the context of the construct.
type Operands interface {
	// Expr binds an expression. The result may be untyped.
	Expr(*pgquery.Node) (planner.Expr, error)
	// Exprs binds a list of expressions, in order.
	Exprs([]*pgquery.Node) ([]planner.Expr, error)
	// FuncCall binds a call, which may be that of an aggregate or a window function.
	FuncCall(*pgquery.FuncCall) (planner.Expr, error)
	// SetOf returns the set of a list's elements, or an error where set-returning functions are not allowed.
	SetOf(list planner.Expr, location int32) (planner.Expr, error)
	// RecordType is the column definition list of a function in FROM, or nil.
	RecordType() *arrow.StructType
	// HasCatalog reports whether RowType may be called.
	HasCatalog() bool
	// NullRow returns a NULL of the type of a relation's rows.
	NullRow(table *pgquery.Node, location int32) (planner.Expr, error)
	// FitRecord applies the precisions and domains of the fields of like to a row.
	FitRecord(row, like planner.Expr, location int32) (planner.Expr, error)
}

// Binder binds the JSON constructs in one place of a statement.
type Binder struct {
	*syntax.Reporter
	types    *typecheck.Checker
	operands Operands
}

// New returns a Binder that uses the reporter and checker of a statement.
func New(report *syntax.Reporter, types *typecheck.Checker, operands Operands) *Binder {
	return &Binder{Reporter: report, types: types, operands: operands}
}
