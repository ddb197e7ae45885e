package funcbind

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/numformat"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// loweredCall binds the functions that the registry alone cannot resolve. They become
// other expressions, or their types depend on the values of constants. It returns nil
// for all other calls.
func (b *Binder) loweredCall(name string, args []planner.Expr, location int32) (_ planner.Expr, err error) {
	switch n := len(args); {
	case (name == "ifnull" || name == "nvl") && n == 2:
		if args, _, err = b.types.UnifyBranches(name, args); err != nil {
			return nil, err
		}
		return b.types.Call("coalesce", args, location)
	case (name == "list_aggregate" || name == "list_aggr") && n > 1:
		return b.listAggregate(args, location)
	case (name == "array_aggregate" || name == "array_aggr" || name == "aggregate") && n > 1 && b.FollowsDuckDB():
		if err := syntax.AdmitForm(b.Reporter, location, "the function "+name); err != nil {
			return nil, err
		}
		return b.listAggregate(args, location)
	case name == "if" && n == 3:
		return b.ifCall(args, location)
	case name == "pg_typeof" && n == 1:
		_, err = b.types.DefaultToText(args[0]) // a parameter needs a type
		return b.At(&planner.Literal{Value: postgresTypeName(args[0].Type()), DataType: catalog.Text}, location), err
	case name == "enum_first", name == "enum_last", name == "enum_range":
		return b.enumCall(name, args, location)
	case name == "pg_client_encoding" && n == 0:
		return b.At(&planner.Literal{Value: "UTF8", DataType: catalog.Text}, location), nil
	case (name == "inet" || name == "cidr" || name == "timetz") && n == 1:
		t, err := sqltype.Resolve(b.Reporter, &pgquery.TypeName{
			Names: []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode(name)}, Location: location,
		})
		if err != nil {
			return nil, err
		}
		return b.types.ExplicitCast(args[0], t, location)
	case name == "text" && n == 1 && coltype.IsNetwork(args[0].Type()):
		return b.types.Convert(args[0], catalog.Text)
	case name == "uuid" && n == 0:
		return b.types.Call("gen_random_uuid", nil, location)
	case (name == "substring" || name == "substr") && n > 1:
		return b.substring(name, args, location)
	case name == "to_number" && n == 2:
		return b.toNumber(args, location)
	case name == "trim_scale" && n == 1:
		return b.trimScale(args, location)
	}
	return nil, nil
}

func (b *Binder) ifCall(args []planner.Expr, location int32) (planner.Expr, error) {
	cond, err := b.types.ToBoolean(args[0], "if")
	if err != nil {
		return nil, err
	}
	results, common, err := b.types.UnifyBranches("if", args[1:])
	if err != nil {
		return nil, err
	}
	return b.At(&planner.Case{Whens: []planner.When{{Cond: cond, Then: results[0]}}, Else: results[1], DataType: common}, location), nil
}

// postgresTypeName names a type without its parameters.
func postgresTypeName(dt arrow.DataType) string {
	switch scalar.KindOf(dt) {
	case scalar.Decimal, scalar.Numeric:
		return "numeric"
	case scalar.Time:
		return "time without time zone"
	case scalar.TimeTZ:
		return "time with time zone"
	case scalar.Timestamp:
		return "timestamp without time zone"
	case scalar.TimestampTZ:
		return "timestamp with time zone"
	case scalar.Struct:
		return "record"
	case scalar.List:
		return strings.TrimSuffix(postgresTypeName(dt.(*arrow.ListType).Elem()), "[]") + "[]"
	}
	return catalog.TypeName(dt)
}

// substring decides whether an argument is a position or a pattern. substr has no patterns. A parameter without a cast
// is a position, unless an escape character follows it.
func (b *Binder) substring(name string, args []planner.Expr, location int32) (_ planner.Expr, err error) {
	if name == "substr" && sqltype.IsText(args[1].Type()) {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, location, "function substr does not take a pattern").WithHint("Use substring, or cast the position to integer.")
	}
	last := args[len(args)-1]
	escaped := len(args) == 3 && (sqltype.IsText(last.Type()) || typecheck.IsUntyped(last) && !last.Nullable() && !strings.ContainsAny(last.String(), "0123456789"))
	if name == "substr" && typecheck.IsUntyped(args[1]) || typecheck.IsUntypedParam(args[1]) && !escaped {
		args[1], err = b.types.Convert(args[1], catalog.Integer)
		if err != nil {
			return nil, err
		}
	}
	return b.types.Call(name, args, location)
}

// toNumber gives the result the scale of a constant template.
func (b *Binder) toNumber(args []planner.Expr, location int32) (_ planner.Expr, err error) {
	for i := range args {
		args[i], err = b.types.DefaultToText(args[i])
		if err != nil {
			return nil, err
		}
	}
	literal, constant := args[1].(*planner.Literal)
	if b.types.Decimals.OwnScales() || !constant || !sqltype.IsText(args[0].Type()) || !sqltype.IsText(literal.DataType) {
		return b.types.Call("to_number", args, location)
	}
	text, _ := literal.Value.(string)
	template, err := numformat.Compile(text)
	if err != nil {
		return nil, b.WithLocation(err, b.LocationOf(literal))
	}
	dt := catalog.Decimal(catalog.MaxDecimalPrecision, min(template.Scale(), catalog.MaxDecimalPrecision))
	return b.build.FoldConstant(b.At(&planner.Call{Func: "to_number", Args: args, DataType: dt, Null: true}, location))
}

// trimScale gives a constant its least scale.
func (b *Binder) trimScale(args []planner.Expr, location int32) (planner.Expr, error) {
	e, err := b.types.Call("trim_scale", args, location)
	if err != nil || coltype.IsNumeric(e.Type()) {
		return e, err
	}
	places, err := b.types.Call("min_scale", []planner.Expr{e}, location)
	if err != nil {
		return nil, err
	}
	return b.toPlaces(e, []planner.Expr{e, places}), nil
}

// TryCast binds try_cast(CAST(x AS t)), into which the parser rewrites TRY_CAST(x AS t).
func (b *Binder) TryCast(f *pgquery.FuncCall) (planner.Expr, error) {
	if len(f.Args) != 1 || f.Args[0].GetTypeCast() == nil {
		return nil, b.ErrorAt(sqlstate.SyntaxError, f.Location, "TRY_CAST must have the form TRY_CAST(value AS type)")
	}
	cast := f.Args[0].GetTypeCast()
	target, err := sqltype.Resolve(b.Reporter, cast.TypeName)
	if err != nil {
		return nil, err
	}
	arg, err := b.operands.Expr(cast.Arg)
	if err != nil {
		return nil, err
	}
	if e, err := duckbind.At(b.Reporter, b.types, f.Location).TryCast(arg, target); e != nil || err != nil {
		return e, err
	}
	return b.types.TryCast(arg, target, f.Location)
}
