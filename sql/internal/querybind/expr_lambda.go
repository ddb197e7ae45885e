package querybind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/dialect"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// lambdaParameter is a name that the body of a lambda sees before any column.
type lambdaParameter struct {
	name  string
	value planner.Expr
	// aliasDepth is the length of aliasUses at the lambda. The expression behind an alias is not part of the body.
	aliasDepth int
}

// lambdaBinder binds the functions that take a lambda, and list comprehensions.
type lambdaBinder struct {
	scalar  *ExprBinder
	context *ExprContext
}

// listOperation is duckbind's Filter or Transform.
type listOperation = func(*duckbind.Binder, planner.Expr, duckbind.Lambda) (planner.Expr, error)

// call returns nil for another function.
func (l lambdaBinder) call(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	b, operation := l.scalar, (*duckbind.Binder).Transform
	isGated := name == "filter" || name == "apply" || strings.HasSuffix(name, "reduce")
	if isGated && (len(f.Args) < 2 || !isLambda(f.Args[1])) { // A user may have a function of this name.
		return nil, nil
	}
	switch name {
	case "list_filter", "array_filter", "filter":
		operation = (*duckbind.Binder).Filter
	case "list_transform", "array_transform", "list_apply", "array_apply", "apply", dialect.Comprehension:
	case "list_reduce", "array_reduce", "reduce":
	case dialect.Lambda:
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "only list_transform, list_filter, list_reduce and COLUMNS take a lambda")
	default:
		return nil, nil
	}
	if !b.Follows(semantics.DuckDBFunctions) {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "lambdas and list comprehensions need DuckDB's dialect").WithHint("Run SET skein.dialect = duckdb.")
	}
	if err := b.OnlyFields(f, "funcname", "args"); err != nil {
		return nil, err
	}
	if isGated {
		if err := syntax.AdmitForm(b.Reporter, f.Location, "the function "+name); err != nil {
			return nil, err
		}
	}
	if strings.HasSuffix(name, "reduce") {
		return l.reduce(name, f)
	}
	if name == dialect.Comprehension {
		return l.comprehension(f)
	}
	if len(f.Args) != 2 || !isLambda(f.Args[1]) {
		return nil, b.ErrorAt(sqlstate.SyntaxError, f.Location, "%s takes a list and a lambda", name).WithHint("Write %s(list, lambda x: x > 0).", name)
	}
	parameters, body := lambdaParts(f.Args[1])
	if len(parameters) != 1 && (len(parameters) != 2 || !b.FollowsDuckDB()) {
		return nil, b.Unsupported(f.Location, "a lambda with these parameters").WithHint(duckbind.SubqueryHint)
	}
	list, err := b.Expr(f.Args[0], l.context)
	if err != nil {
		return nil, err
	}
	return l.apply(operation, list, parameters, body, f.Location)
}

func isLambda(n *pgquery.Node) bool {
	return n.GetFuncCall() != nil && lastName(n.GetFuncCall().Funcname) == dialect.Lambda
}

// lambdaParts returns no parameters for an argument that is not a lambda.
func lambdaParts(n *pgquery.Node) (parameters []*pgquery.Node, body *pgquery.Node) {
	parts := n.GetFuncCall().GetArgs()
	if !isLambda(n) || len(parts) == 0 {
		return nil, nil
	}
	return parts[:len(parts)-1], parts[len(parts)-1]
}

func (l lambdaBinder) comprehension(f *pgquery.FuncCall) (planner.Expr, error) {
	if len(f.Args) != 3 && len(f.Args) != 4 {
		return nil, l.scalar.ErrorAt(sqlstate.SyntaxError, f.Location, "a list comprehension has the form [value FOR x IN list IF condition]")
	}
	list, err := l.scalar.Expr(f.Args[2], l.context)
	if err == nil && len(f.Args) == 4 {
		list, err = l.apply((*duckbind.Binder).Filter, list, f.Args[1:2], f.Args[3], f.Location)
	}
	if err != nil {
		return nil, err
	}
	return l.apply((*duckbind.Binder).Transform, list, f.Args[1:2], f.Args[0], f.Location)
}

// apply binds a lambda whose parameters are an element and, optionally, its position.
func (l lambdaBinder) apply(operation listOperation, list planner.Expr, parameters []*pgquery.Node, body *pgquery.Node,
	location int32,
) (planner.Expr, error) {
	element, err := l.elementType(list, location)
	if err != nil {
		return nil, err
	}
	f, err := l.bind(parameters, body, element, parameterType{dt: catalog.BigInt})
	if err != nil {
		return nil, err
	}
	b := l.scalar
	e, err := operation(duckbind.At(b.Reporter, b.types, location), list, f)
	if shape := b.types.Shapes.Of(f.Body); err == nil && shape.Has(arrowtype.Shape.IsMap) {
		b.types.Shapes.Set(e, arrowtype.ListOf(shape))
	}
	return e, cmp.Or(err, b.step(planner.ExprSize(f.Body)))
}

// parameterType is the type of a lambda's parameter, with the maps in it.
type parameterType struct {
	dt    arrow.DataType
	shape arrowtype.Shape
}

func (l lambdaBinder) elementType(list planner.Expr, location int32) (parameterType, error) {
	dt, ok := list.Type().(*arrow.ListType)
	if !ok {
		return parameterType{}, l.scalar.ErrorAt(sqlstate.DatatypeMismatch, location, "a lambda needs a list, not a value of type %s", catalog.TypeName(list.Type())).
			WithHint("Cast the value, as in $1::integer[].")
	}
	return parameterType{dt.Elem(), l.scalar.types.Shapes.Of(list).Part(0)}, nil
}

// bind binds the body of a lambda. types has a type for each parameter that it may have.
func (l lambdaBinder) bind(parameters []*pgquery.Node, body *pgquery.Node, types ...parameterType) (f duckbind.Lambda, err error) {
	b, inner := l.scalar, *l.context
	for i, parameter := range parameters {
		name := parameter.GetAConst().GetSval().GetSval()
		value := decorrelate.OutputColumn(len(inner.lambdas), arrow.Field{Name: name, Type: types[i].dt, Nullable: true})
		b.types.Shapes.Set(value, types[i].shape)
		f.Parameters, inner.lambdas = append(f.Parameters, value), append(slices.Clip(inner.lambdas), lambdaParameter{name, value, len(b.aliasUses)})
	}
	inner.Clause, inner.aggregates, inner.windows, inner.Subqueries, inner.Sets = "a lambda", nil, false, false, false
	f.Body, err = b.Expr(body, &inner)
	return f, err
}

// parameter binds a name that begins with a lambda's parameter. It returns nil for another name.
func (l lambdaBinder) parameter(ref *pgquery.ColumnRef) (planner.Expr, error) {
	for _, p := range slices.Backward(l.context.lambdas) {
		if p.name == ref.Fields[0].GetString_().GetSval() && p.aliasDepth == len(l.scalar.aliasUses) {
			return l.scalar.path(p.value, ref.Fields[1:], l.context, ref.Location)
		}
	}
	return nil, nil
}
