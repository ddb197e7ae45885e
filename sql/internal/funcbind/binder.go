package funcbind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Operands binds the arguments of a call, in the context of the call.
type Operands interface {
	// Expr binds an expression. The result may be untyped.
	Expr(*pgquery.Node) (planner.Expr, error)
	// Now returns the time of execution, and notes that the statement reads it.
	Now(location int32) planner.Expr
}

// Binder binds the calls of scalar functions in one place of a statement.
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

// Call applies a scalar function to the result of Arguments.
func (b *Binder) Call(name string, args []planner.Expr, location int32) (_ planner.Expr, err error) {
	if e, err := b.types.Aliases.FromZero(name, args, location, b.Call); e != nil || err != nil {
		return e, err
	}
	if e, err := b.loweredCall(name, args, location); e != nil || err != nil {
		return e, err
	}
	if e, err := b.nestedCall(name, args, location); e != nil || err != nil {
		return e, err
	}
	if e, err := b.datetimeCall(name, args, location); e != nil || err != nil {
		return e, err
	}
	if name == "concat" || name == "concat_ws" || name == "format" {
		if args, err = b.texts(args); err != nil {
			return nil, err
		}
	}
	e, err := b.types.Call(name, args, location)
	if err == nil && (name == "round" || name == "trunc") && len(args) == 2 {
		return b.toPlaces(e, args), nil
	}
	return e, err
}

// texts converts arguments that take any type to text.
func (b *Binder) texts(args []planner.Expr) ([]planner.Expr, error) {
	for i, a := range args {
		var err error
		boolean := a.Type().ID() == arrow.BOOL
		if a.Type() == coltype.Inet { // A single host has no mask, where SQL's cast gives one.
			a = b.At(typecheck.CastIfNeeded(a, catalog.Text), b.LocationOf(a))
		}
		args[i], err = b.types.Convert(typecheck.Padded(a), catalog.Text)
		if err != nil {
			return nil, err
		}
		if boolean { // t and f, where a cast gives true and false
			one := &planner.Literal{Value: int64(1), DataType: catalog.Integer}
			args[i], err = b.types.Call("left", []planner.Expr{args[i], one}, b.LocationOf(a))
			if err != nil {
				return nil, err
			}
		}
	}
	return args, nil
}

// toPlaces gives a decimal that was rounded to a constant number of places that scale, so that it prints as in
// PostgreSQL. The value fits, because it has no more digits than before.
func (b *Binder) toPlaces(e planner.Expr, args []planner.Expr) planner.Expr {
	places, ok := args[1].(*planner.Literal)
	if !ok {
		return e
	}
	n, ok := places.Value.(int64)
	dt, decimal := e.Type().(*arrow.Decimal128Type)
	if !ok || !decimal {
		return e
	}
	whole := int(dt.Precision - dt.Scale)
	scale := int(min(max(n, 0), int64(catalog.MaxDecimalPrecision-whole)))
	to := catalog.Decimal(max(whole+scale, 1), scale)
	if arrow.TypeEqual(to, e.Type()) {
		return e
	}
	cast := &planner.Cast{Arg: e, DataType: to}
	b.At(cast, b.LocationOf(e))
	if folded, err := b.build.FoldConstant(cast); err == nil {
		return folded
	}
	return cast
}
