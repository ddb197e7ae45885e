package pathscan

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// This file builds and inspects plain expressions.

func call(function string, result arrow.DataType, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: function, Args: args, DataType: result, Null: true}
}

func boolean(function string, args ...planner.Expr) planner.Expr {
	return call(function, catalog.Boolean, args...)
}

func notNull(e planner.Expr) planner.Expr { return boolean("is not null", e) }

func literal(value any, dt arrow.DataType) planner.Expr {
	return &planner.Literal{Value: value, DataType: dt}
}

func castTo(dt arrow.DataType, e planner.Expr) planner.Expr {
	if arrow.TypeEqual(dt, e.Type()) {
		return e
	}
	return &planner.Cast{Arg: e, DataType: dt}
}

func coalesce(values ...planner.Expr) planner.Expr {
	if len(values) == 1 {
		return values[0]
	}
	return call("coalesce", values[0].Type(), values...)
}

// unless returns a value that some cases override.
func unless(usual planner.Expr, cases ...planner.When) planner.Expr {
	if len(cases) == 0 {
		return usual
	}
	return &planner.Case{Whens: cases, Else: usual, DataType: usual.Type()}
}

// rebuilt returns a copy of e with its operands replaced.
func rebuilt(e planner.Expr, replace func(planner.Expr) planner.Expr) planner.Expr {
	e, _ = planner.RebuildExpr(e, func(operand planner.Expr) (planner.Expr, error) { return replace(operand), nil })
	return e
}

// withOperand returns a copy of a call or a cast with another first operand, which it converts to the type of the old one.
func withOperand(e, operand planner.Expr) planner.Expr {
	if c, ok := e.(*planner.Cast); ok {
		return &planner.Cast{Arg: castTo(c.Arg.Type(), operand), DataType: c.DataType}
	}
	c := e.(*planner.Call)
	args := slices.Clone(c.Args)
	args[0] = castTo(args[0].Type(), operand)
	return call(c.Func, c.DataType, args...)
}

// constant returns the value of a literal that is not NULL.
func constant[T any](e planner.Expr) (value T, ok bool) {
	if l, isLiteral := e.(*planner.Literal); isLiteral {
		value, ok = l.Value.(T)
	}
	return value, ok
}
