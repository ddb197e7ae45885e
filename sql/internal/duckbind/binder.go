// Package duckbind gives calls, operators and casts DuckDB's meaning where a text has skein.dialect = duckdb. It lowers
// each form to functions that exist in every dialect, so plans need nothing new.
//
// Call, Operator, Cast and TryCast take bound operands. They return nil if the ordinary rules apply.
package duckbind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Binder builds one expression. After its first error, each step does nothing and returns NULL.
type Binder struct {
	report   *syntax.Reporter
	types    *typecheck.Checker
	location int32
	err      error
}

// At returns a Binder for the expression at a location.
func At(report *syntax.Reporter, types *typecheck.Checker, location int32) *Binder {
	return &Binder{report: report, types: types, location: location}
}

// lower builds a form if the text has DuckDB's dialect. A definition stores its dialect only if some form applies.
func (b *Binder) lower(form func() planner.Expr) (planner.Expr, error) {
	if !b.report.Semantics.Has(semantics.DuckDBFunctions) {
		return nil, nil
	}
	if e := form(); b.err == nil && e != nil && b.report.Follows(semantics.DuckDBFunctions) {
		return b.report.At(e, b.location), nil
	}
	return nil, b.err
}

func (b *Binder) step(build func() (planner.Expr, error)) (e planner.Expr) {
	if b.err == nil {
		e, b.err = build()
	}
	if b.err != nil {
		return typecheck.UntypedNull()
	}
	return e
}

func (b *Binder) refuse(construct, hint string) planner.Expr {
	return b.step(func() (planner.Expr, error) {
		return nil, b.report.Unsupported(b.location, "%s", construct).WithHint("%s", hint)
	})
}

func (b *Binder) call(name string, args ...planner.Expr) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.Call(name, args, b.location) })
}

func (b *Binder) add(x, y planner.Expr) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.Operators.Arithmetic("+", x, y, b.location) })
}

func (b *Binder) cast(e planner.Expr, dt arrow.DataType) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.ExplicitCast(e, sqltype.Type{DataType: dt}, b.location) })
}

func (b *Binder) tryCast(e planner.Expr, dt arrow.DataType) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.TryCast(e, sqltype.Type{DataType: dt}, b.location) })
}

func (b *Binder) typed(e planner.Expr) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.DefaultToText(e) })
}

// ifNegative chooses between two values of one type by the sign of n.
func (b *Binder) ifNegative(n, then, otherwise planner.Expr) planner.Expr {
	negative := b.step(func() (planner.Expr, error) { return b.types.Operators.Compare("<", n, integer(0), b.location) })
	return &planner.Case{Whens: []planner.When{{Cond: negative, Then: then}}, Else: otherwise, DataType: otherwise.Type()}
}

// constant returns the value of a string constant.
func (b *Binder) constant(e planner.Expr) (text string, ok bool) {
	if typecheck.IsUntypedParam(e) {
		return "", false
	}
	if l, literal := b.typed(e).(*planner.Literal); literal && sqltype.IsText(l.DataType) {
		text, ok = l.Value.(string)
	}
	return text, ok
}

func integer(n int) planner.Expr { return typecheck.IntegerLiteral(n) }

func quoted(text string) planner.Expr { return typecheck.UntypedString(text) }

func isText(e planner.Expr) bool { return sqltype.IsText(e.Type()) || typecheck.IsUntyped(e) }

func isInteger(e planner.Expr) bool {
	return sqltype.IsInteger(e.Type()) || typecheck.IsUntypedParam(e)
}
