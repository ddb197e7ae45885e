package funcbind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// NamedArguments binds the arguments of a call as they are written. A positional one has the name "".
func (b *Binder) NamedArguments(f *pgquery.FuncCall) (args []planner.Expr, names []string, err error) {
	args, names = make([]planner.Expr, len(f.Args)), make([]string, len(f.Args))
	for i, n := range f.Args {
		if named := n.GetNamedArgExpr(); named != nil {
			if slices.Contains(names[:i], named.Name) {
				return nil, nil, b.ErrorAt(sqlstate.SyntaxError, named.Location, "argument name %q is used more than once", named.Name)
			}
			names[i], n = named.Name, named.Arg
		} else if i > 0 && names[i-1] != "" {
			return nil, nil, b.ErrorAt(sqlstate.SyntaxError, syntax.Location(n), "a positional argument cannot follow a named argument")
		}
		args[i], err = b.operands.Expr(n)
		if err != nil {
			return nil, nil, err
		}
	}
	return args, names, nil
}

// Arguments binds the arguments of a scalar function in the order of its parameters. It
// resolves named arguments and supplies defaults.
func (b *Binder) Arguments(function string, f *pgquery.FuncCall) ([]planner.Expr, error) {
	args, names, err := b.NamedArguments(f)
	if err != nil {
		return nil, err
	}
	types := make([]arrow.DataType, len(args))
	for i := range args {
		types[i] = args[i].Type()
	}
	sources, err := scalar.Arrange(function, names, types)
	if err != nil {
		return nil, b.WithLocation(err, f.Location)
	}
	if sources == nil {
		return args, nil
	}
	ordered := make([]planner.Expr, len(sources))
	for i, source := range sources {
		if source.Index < 0 {
			ordered[i] = b.At(typecheck.UntypedString(source.Default), f.Location)
		} else {
			ordered[i] = args[source.Index]
		}
	}
	return ordered, nil
}

// SpreadVariadic rewrites f(a, VARIADIC ARRAY[b, c]) as f(a, b) for a variadic function.
// It returns other calls unchanged.
func SpreadVariadic(function string, f *pgquery.FuncCall) *pgquery.FuncCall {
	fn := scalar.Lookup(function)
	if !f.FuncVariadic || fn == nil || !slices.ContainsFunc(fn.Overloads, func(o scalar.Overload) bool { return o.Variadic }) {
		return f
	}
	last := len(f.Args) - 1
	elements := f.Args[last].GetAArrayExpr().GetElements()
	if len(elements) == 0 || elements[0].GetAArrayExpr() != nil {
		return f
	}
	spread := proto.CloneOf(f)
	spread.Args, spread.FuncVariadic = slices.Concat(f.Args[:last], elements), false
	return spread
}
