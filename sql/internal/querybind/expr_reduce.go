package querybind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// reduce binds list_reduce(list, lambda [, initial]).
func (l lambdaBinder) reduce(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	b := l.scalar
	var parameters []*pgquery.Node
	var body *pgquery.Node
	if len(f.Args) == 2 || len(f.Args) == 3 {
		parameters, body = lambdaParts(f.Args[1])
	}
	if len(parameters) != 2 && len(parameters) != 3 {
		return nil, b.ErrorAt(sqlstate.SyntaxError, f.Location, "%s takes a list, a lambda with two or three parameters, and an optional initial value", name).
			WithHint("Write %s(list, lambda total, x: total + x).", name)
	}
	list, err := b.Expr(f.Args[0], l.context)
	if err != nil {
		return nil, err
	}
	element, err := l.elementType(list, f.Location)
	if err != nil {
		return nil, err
	}
	result, position := element, parameterType{dt: catalog.BigInt}
	var initial planner.Expr
	if len(f.Args) == 3 {
		if initial, err = b.Expr(f.Args[2], l.context); err != nil {
			return nil, err
		}
		if !typecheck.IsUntyped(initial) {
			result = parameterType{initial.Type(), b.types.Shapes.Of(initial)}
		} else if !initial.Nullable() { // a string
			result = parameterType{dt: catalog.Text}
		}
	}
	lambda, err := l.bind(parameters, body, result, element, position)
	if err == nil && !typecheck.IsUntyped(lambda.Body) && !arrow.TypeEqual(lambda.Body.Type(), result.dt) {
		var wider arrow.DataType
		if wider, err = widerResult(result.dt, lambda.Body.Type()); err != nil {
			return nil, b.WithLocation(err, f.Location)
		}
		lambda, err = l.bind(parameters, body, parameterType{dt: wider}, element, position)
	}
	if err != nil {
		return nil, err
	}
	e, err := duckbind.At(b.Reporter, b.types, f.Location).Reduce(list, initial, lambda)
	return e, cmp.Or(err, b.step(planner.ExprSize(lambda.Body)))
}

// widerResult returns the type of a reduction that starts with one type, and whose first step has another. A decimal gets
// all digits, because each further step may need more.
func widerResult(start, step arrow.DataType) (arrow.DataType, error) {
	common, err := scalar.CommonType(start, step)
	if err != nil {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "the lambda returns %s, but the reduction starts with %s", catalog.TypeName(step), catalog.TypeName(start)).
			WithHint("Pass an initial value of the result's type as the third argument.")
	}
	if decimal, ok := common.(*arrow.Decimal128Type); ok {
		return catalog.Decimal(catalog.MaxDecimalPrecision, int(decimal.Scale)), nil
	}
	return common, nil
}
