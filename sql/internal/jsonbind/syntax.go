package jsonbind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// Syntax binds the SQL standard's JSON syntax. It refuses every other node.
func (b *Binder) Syntax(n *pgquery.Node) (planner.Expr, error) {
	switch e := n.GetNode().(type) {
	case *pgquery.Node_JsonIsPredicate:
		return b.isJSON(e.JsonIsPredicate)
	case *pgquery.Node_JsonParseExpr:
		x := e.JsonParseExpr
		value, err := b.jsonInput(x.Expr.RawExpr, catalog.JSON)
		if err == nil && !x.UniqueKeys && b.Statement().WordAt(x.Location) == "json" && b.RunsAsDuckDB() { // DuckDB's json() removes white space.
			return b.types.CallInternal(jsonfn.DuckDBPrefix+"to_json", []planner.Expr{value}, x.Location)
		}
		if err != nil || !x.UniqueKeys {
			return value, err
		}
		return b.types.CallInternal("json_unique_keys", []planner.Expr{value}, x.Location)
	case *pgquery.Node_JsonScalarExpr:
		value, err := b.operands.Expr(e.JsonScalarExpr.Expr)
		if err != nil {
			return nil, err
		}
		return b.types.Call("to_json", []planner.Expr{value}, e.JsonScalarExpr.Location)
	case *pgquery.Node_JsonSerializeExpr:
		x := e.JsonSerializeExpr
		value, err := b.jsonInput(x.Expr.RawExpr, catalog.JSON)
		if err != nil {
			return nil, err
		}
		return b.jsonReturning(value, x.Output, catalog.Text, x.Location)
	case *pgquery.Node_JsonArrayConstructor:
		x := e.JsonArrayConstructor
		if len(x.Exprs) > 0 && x.Output == nil && !b.saysAbsent(x.Location) && b.RunsAsDuckDB() {
			return b.arrayAsDuckDB(x)
		}
		return b.jsonConstructor("_array_constructor", x.Exprs, x.Output, x.Location, x.AbsentOnNull)
	case *pgquery.Node_JsonObjectConstructor:
		x := e.JsonObjectConstructor
		return b.jsonConstructor("_object_constructor", x.Exprs, x.Output, x.Location, x.AbsentOnNull, x.Unique)
	case *pgquery.Node_JsonArrayAgg:
		x := e.JsonArrayAgg
		return b.aggregate("_agg_final", x.Constructor, []*pgquery.Node{jsonValue(x.Arg)}, x.AbsentOnNull)
	case *pgquery.Node_JsonObjectAgg:
		x := e.JsonObjectAgg
		return b.aggregate("_object_agg_final", x.Constructor, []*pgquery.Node{x.Arg.Key, jsonValue(x.Arg.Value)}, x.AbsentOnNull, x.Unique)
	case *pgquery.Node_JsonArrayQueryConstructor:
		return b.jsonArrayQuery(e.JsonArrayQueryConstructor)
	case *pgquery.Node_JsonFuncExpr:
		return b.queryFunction(e.JsonFuncExpr)
	}
	return nil, b.UnsupportedNode(n, "")
}

// jsonInput binds an operand that holds JSON text, and converts it to dt.
func (b *Binder) jsonInput(n *pgquery.Node, dt arrow.DataType) (planner.Expr, error) {
	e, err := b.operands.Expr(n)
	switch {
	case err != nil:
		return nil, err
	case e.Type().ID() == arrow.BINARY:
		return nil, b.Unsupported(syntax.Location(n), "bytea as JSON text").WithHint("Use convert_from(value, 'UTF8').")
	case !typecheck.IsUntyped(e) && !coltype.IsUTF8(e.Type()):
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, syntax.Location(n), "JSON text must be of type text, json or jsonb, not %s", catalog.TypeName(e.Type()))
	}
	return b.types.Convert(e, dt)
}

func (b *Binder) isJSON(p *pgquery.JsonIsPredicate) (planner.Expr, error) {
	text, err := b.jsonInput(p.Expr, catalog.Text)
	if err != nil {
		return nil, err
	}
	kind := &planner.Literal{Value: strings.ToLower(strings.TrimPrefix(p.ItemType.String(), "JS_TYPE_")), DataType: catalog.Text}
	return b.types.CallInternal("is_json", append([]planner.Expr{text, kind}, flagLiterals(p.UniqueKeys)...), p.Location)
}

// jsonValue returns a constructor's argument, with JSON(value) for value FORMAT JSON.
func jsonValue(v *pgquery.JsonValueExpr) *pgquery.Node {
	if v.Format.GetFormatType() != pgquery.JsonFormatType_JS_FORMAT_JSON {
		return v.RawExpr
	}
	return &pgquery.Node{Node: &pgquery.Node_JsonParseExpr{JsonParseExpr: &pgquery.JsonParseExpr{Expr: v, Location: v.Format.Location}}}
}

func (b *Binder) jsonConstructor(suffix string, items []*pgquery.Node, output *pgquery.JsonOutput, location int32, flags ...bool) (planner.Expr, error) {
	var nodes []*pgquery.Node
	for _, n := range items {
		if member := n.GetJsonKeyValue(); member != nil {
			nodes = append(nodes, member.Key, jsonValue(member.Value))
		} else {
			nodes = append(nodes, jsonValue(n.GetJsonValueExpr()))
		}
	}
	args, err := b.operands.Exprs(nodes)
	if err != nil {
		return nil, err
	}
	binary := slices.ContainsFunc(args, func(e planner.Expr) bool { return e.Type() == catalog.JSONB })
	return b.buildJSON(suffix, append(flagLiterals(flags...), args...), binary, output, location)
}

func (b *Binder) aggregate(suffix string, a *pgquery.JsonAggConstructor, args []*pgquery.Node, flags ...bool) (planner.Expr, error) {
	input, err := b.collect(&pgquery.FuncCall{Args: args, AggOrder: a.AggOrder, AggFilter: a.AggFilter, Over: a.Over, Location: a.Location})
	if err != nil {
		return nil, err
	}
	value := input.Type().(*arrow.ListType).Elem()
	if len(args) == 2 {
		value = value.(*arrow.StructType).Field(1).Type
	}
	return b.buildJSON(suffix, append([]planner.Expr{input}, flagLiterals(flags...)...), value == catalog.JSONB, a.Output, a.Location)
}

// jsonArrayQuery binds JSON_ARRAY(query) through ARRAY(query).
func (b *Binder) jsonArrayQuery(q *pgquery.JsonArrayQueryConstructor) (planner.Expr, error) {
	input, err := b.operands.Expr(&pgquery.Node{Node: &pgquery.Node_SubLink{SubLink: &pgquery.SubLink{
		SubLinkType: pgquery.SubLinkType_ARRAY_SUBLINK, Subselect: q.Query, Location: q.Location,
	}}})
	if err == nil && q.Format.GetFormatType() == pgquery.JsonFormatType_JS_FORMAT_JSON {
		input, err = b.types.ExplicitCast(input, sqltype.Type{DataType: arrow.ListOf(catalog.JSON)}, q.Location)
	}
	if err != nil {
		return nil, err
	}
	binary := input.Type().(*arrow.ListType).Elem() == catalog.JSONB
	return b.buildJSON("_agg_final", append([]planner.Expr{input}, flagLiterals(q.AbsentOnNull)...), binary, q.Output, q.Location)
}

// buildJSON calls the json or jsonb variant of a function. binary says that a value is
// jsonb, which makes jsonb the default result type.
func (b *Binder) buildJSON(suffix string, args []planner.Expr, binary bool, output *pgquery.JsonOutput, location int32) (planner.Expr, error) {
	dt := catalog.JSON
	if binary && output == nil || slices.Contains(syntax.Strings(output.GetTypeName().GetNames()), "jsonb") {
		dt = catalog.JSONB
	}
	e, err := b.types.CallInternal(dt.String()+suffix, args, location)
	if err != nil {
		return nil, err
	}
	return b.jsonReturning(e, output, dt, location)
}

// jsonReturning converts e to the type of a RETURNING clause, or to dt if there is none.
func (b *Binder) jsonReturning(e planner.Expr, output *pgquery.JsonOutput, dt arrow.DataType, location int32) (planner.Expr, error) {
	if output == nil {
		return b.types.Convert(e, dt)
	}
	t, err := sqltype.Resolve(b.Reporter, output.TypeName)
	if err != nil {
		return nil, err
	}
	if !coltype.IsUTF8(t.DataType) || t.MaxLength > 0 {
		return nil, b.Unsupported(location, "a JSON constructor RETURNING a type other than json, jsonb or text")
	}
	return b.types.Convert(e, t.DataType)
}
