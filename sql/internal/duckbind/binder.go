// Package duckbind gives calls, operators and casts DuckDB's meaning where a text has skein.dialect = duckdb. It lowers
// each form to functions that exist in every dialect, so plans need nothing new.
//
// Call, Operator, Cast and TryCast take bound operands. They return nil if the ordinary rules apply.
package duckbind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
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

// internal is call for a function that SQL text cannot name.
func (b *Binder) internal(name string, args ...planner.Expr) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.CallInternal(name, args, b.location) })
}

func (b *Binder) compare(operator string, left, right planner.Expr) planner.Expr {
	return b.step(func() (planner.Expr, error) { return b.types.Operators.Compare(operator, left, right, b.location) })
}

func (b *Binder) isNull(e planner.Expr) planner.Expr {
	return &planner.Call{Func: "is null", Args: []planner.Expr{e}, DataType: catalog.Boolean}
}

// choose is a CASE with two values of one type.
func (b *Binder) choose(condition, then, otherwise planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: condition, Then: then}}, Else: otherwise, DataType: otherwise.Type()}
}

// ifNegative chooses by the sign of n.
func (b *Binder) ifNegative(n, then, otherwise planner.Expr) planner.Expr {
	return b.choose(b.compare("<", n, integer(0)), then, otherwise)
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

// constants returns the values of a list of string constants.
func (b *Binder) constants(list planner.Expr) (texts []string, ok bool) {
	elements, ok := typecheck.Elements(list)
	for i := 0; i < len(elements) && ok; i++ {
		texts = append(texts, "")
		texts[i], ok = b.constant(elements[i])
	}
	return texts, ok
}

// isNewFunction reports whether the text has the functions that the dialect of release 0.5 lacks. A user's function of the
// same name takes precedence over them.
func (b *Binder) isNewFunction() bool {
	if !b.report.FollowsDuckDB() {
		return false
	}
	b.report.NoteNewForm()
	return true
}

func integer(n int) planner.Expr { return typecheck.IntegerLiteral(n) }

func double(x float64) planner.Expr { return &planner.Literal{Value: x, DataType: catalog.Double} }

func quoted(text string) planner.Expr { return typecheck.UntypedString(text) }

func isText(e planner.Expr) bool { return sqltype.IsText(e.Type()) || typecheck.IsUntyped(e) }

func isInteger(e planner.Expr) bool {
	return sqltype.IsInteger(e.Type()) || typecheck.IsUntypedParam(e)
}
