package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// operand is a bound part of the expression that is being bound.
type operand struct {
	node *pgquery.Node
	expr planner.Expr
}

// Traits returns those of an output column.
func (o *Output) Traits(column int) typecheck.Traits {
	if column < len(o.traits) {
		return o.traits[column]
	}
	return typecheck.Traits{}
}

// eitherTraits returns the traits of the columns of a set operation.
func eitherTraits(left, right *Output) []typecheck.Traits {
	traits := make([]typecheck.Traits, min(len(left.Fields), len(right.Fields)))
	for i := range traits {
		traits[i] = typecheck.Either(left.Traits(i), left.Fields[i].Type, right.Traits(i), right.Fields[i].Type)
	}
	return traits
}

// traitRules derives the traits of an expression from its syntax and its operands. The bound expression alone is not
// enough, because constants are folded and some casts are removed.
type traitRules struct {
	known    typecheck.TraitTable
	operands []operand // in the order in which they were bound
}

// derive records the traits of e, to which n is bound. Columns, subscripts and subqueries have theirs already.
func (r traitRules) derive(n *pgquery.Node, e planner.Expr) {
	if cast := n.GetTypeCast(); (cast != nil || n.GetAIndirection() != nil || n.GetSubLink().GetSubLinkType() == pgquery.SubLinkType_ARRAY_SUBLINK) && r.known[e].Domain != nil {
		if cast != nil && r.known[e].Domain.Name == lastName(cast.TypeName.Names) {
			return // See castToDomain.
		}
		base := r.known[e]
		base.Domain = nil
		r.known.Set(e, base)
	}
	leaf, _ := coltype.Leaf(e.Type())
	if !sqltype.IsNumber(leaf) && leaf.ID() != arrow.STRUCT && (!sqltype.IsText(leaf) || n.GetTypeCast() == nil) {
		return
	}
	t := typecheck.Traits{Plain: true}
	switch x := n.Node.(type) {
	case *pgquery.Node_ColumnRef, *pgquery.Node_AIndirection, *pgquery.Node_SubLink, *pgquery.Node_MultiAssignRef:
		return
	case *pgquery.Node_ParamRef:
		t.Exact = true
	case *pgquery.Node_AConst:
		t.Exact = true
		if !strings.ContainsAny(x.AConst.GetFval().GetFval(), ".eE") {
			t.Number = typecheck.Integer
		}
		t.Exponent = sqltype.IsDecimal(leaf) && hasExponent(x.AConst.GetFval().GetFval())
	case *pgquery.Node_TypeCast:
		t = r.cast(x.TypeCast, leaf)
	case *pgquery.Node_AExpr:
		t = r.operator(x.AExpr)
		_, isConstant := e.(*planner.Literal)
		t.Exponent = t.Exponent && isConstant
	case *pgquery.Node_FuncCall:
		if len(r.operands) == 0 && x.FuncCall.Over == nil && !x.FuncCall.AggStar && r.known[e] != (typecheck.Traits{}) {
			return // COLUMNS
		}
		t = r.call(x.FuncCall, e)
	case *pgquery.Node_CaseExpr:
		t = r.caseResults(x.CaseExpr)
		t.Plain = t.Plain || x.CaseExpr.Defresult == nil
	case *pgquery.Node_CoalesceExpr, *pgquery.Node_MinMaxExpr, *pgquery.Node_AArrayExpr:
		t = r.known.OneOf(r.all()...)
	case *pgquery.Node_RowExpr:
		t = r.row(e)
	}
	t.Domain, t.Seconds, t.Trimmed = nil, typecheck.Seconds{}, false
	r.known.Set(e, t.Resolved(e.Type()))
}

// hasExponent reports whether a number has an exponent. The E of a hexadecimal number is a digit.
func hasExponent(number string) bool {
	return strings.ContainsAny(number, "eE") && !strings.ContainsAny(number, "xX")
}

func (r traitRules) caseResults(x *pgquery.CaseExpr) typecheck.Traits {
	return r.known.OneOf(r.caseValues(x)...)
}

func (r traitRules) caseValues(x *pgquery.CaseExpr) []planner.Expr {
	var results []*pgquery.Node
	for _, when := range x.Args {
		results = append(results, when.GetCaseWhen().Result)
	}
	return r.find(append(results, x.Defresult)...)
}

// find returns the bound expressions of those nodes that are among the operands. The nodes must be in the order in
// which they were bound.
func (r traitRules) find(nodes ...*pgquery.Node) (exprs []planner.Expr) {
	rest := r.operands
	for _, n := range nodes {
		if at := slices.IndexFunc(rest, func(o operand) bool { return o.node == n }); at >= 0 {
			exprs, rest = append(exprs, rest[at].expr), rest[at+1:]
		}
	}
	return exprs
}

func (r traitRules) all() []planner.Expr {
	exprs := make([]planner.Expr, len(r.operands))
	for i, o := range r.operands {
		exprs[i] = o.expr
	}
	return exprs
}

func (r traitRules) row(e planner.Expr) typecheck.Traits {
	if len(coltype.Parts(e.Type())) != len(r.operands) {
		return typecheck.Traits{}
	}
	fields := make([]typecheck.Traits, len(r.operands))
	for i, o := range r.operands {
		fields[i] = r.known.Of(o.expr)
	}
	return typecheck.Traits{Fields: &fields}
}

func (r traitRules) cast(c *pgquery.TypeCast, to arrow.DataType) typecheck.Traits {
	modifiers := c.TypeName.Typmods
	t := typecheck.Traits{Plain: len(modifiers) == 0, Exact: true}
	if sqltype.IsDecimal(to) && t.Plain {
		t.Exact = !slices.ContainsFunc(r.operands, func(o operand) bool {
			from, _ := coltype.Leaf(o.expr.Type())
			return sqltype.IsFloat(from) || sqltype.IsDecimal(from) && !r.known.Of(o.expr).Exact
		})
	}
	if sqltype.IsDecimal(to) && sqltype.IsWideInteger(lastName(c.TypeName.Names)) {
		t.Number = typecheck.Integer
	}
	switch lastName(c.TypeName.Names) {
	case "varchar":
		t.Text = catalog.Varchar
	case "bpchar":
		t.Text = catalog.Char
	}
	if t.Text != "" && !t.Plain {
		t.Length = int(modifiers[0].GetAConst().GetIval().GetIval())
	}
	return t
}

func (r traitRules) operator(x *pgquery.A_Expr) typecheck.Traits {
	if x.Kind == pgquery.A_Expr_Kind_AEXPR_NULLIF {
		return r.known.OneOf(r.find(x.Lexpr)...)
	}
	t := r.known.OneOf(r.find(x.Lexpr, x.Rexpr)...)
	switch t.Plain = true; lastName(x.Name) {
	case "+", "-", "%", "@", "||":
	case "*", "//":
		t.Exact = false
	case "/":
		return typecheck.Traits{Plain: true, Float: t.Float}
	default:
		return typecheck.Traits{Plain: true}
	}
	if slices.ContainsFunc(r.operands, func(o operand) bool {
		leaf, _ := coltype.Leaf(o.expr.Type())
		return !sqltype.IsNumber(leaf) && !typecheck.IsUntyped(o.expr) && leaf.ID() != arrow.STRUCT
	}) { // as in the difference of two dates
		t.Number = typecheck.AsTyped
	}
	return t
}

// valueArguments has the functions whose result has the kind of number of some arguments, with the
// positions of those. nil stands for all.
var valueArguments = func() map[string][]int {
	all := map[string][]int{
		"if": {1, 2}, "lag": {0, 2}, "lead": {0, 2}, "list_resize": {0, 2}, "array_replace": {0, 2},
	}
	for _, name := range strings.Fields(`abs round trunc trim_scale sum min max any_value first last mode arg_min argmin min_by arg_max argmax max_by
		array_agg list quantile quantile_disc percentile_disc approx_quantile first_value last_value nth_value unnest flatten
		list_extract list_element array_extract list_slice array_slice list_sum list_min list_max list_first list_last list_any_value list_mode
		list_sort array_sort list_reverse_sort array_reverse_sort list_reverse array_reverse list_distinct array_distinct list_select array_select
		list_where array_where list_intersect array_intersect array_pop_back array_pop_front array_remove trim_array array_fill`) {
		all[name] = []int{0}
	}
	for _, name := range strings.Fields(`ifnull nvl mod gcd lcm generate_series list_value list_pack list_append array_append array_push_back
		list_prepend array_prepend array_push_front list_concat list_cat array_concat array_cat`) {
		all[name] = nil
	}
	return all
}()

func (r traitRules) call(f *pgquery.FuncCall, e planner.Expr) typecheck.Traits {
	if n := len(r.operands); n > 0 && r.operands[n-1].expr == e && r.operands[n-1].node.GetFuncCall() != nil { // a short form
		return r.known.Of(e)
	}
	names := syntax.Strings(f.Funcname)
	name, args := names[len(names)-1], r.find(f.Args...)
	switch {
	case f.AggWithinGroup:
		args = r.find(f.AggOrder[0].GetSortBy().Node)
	case len(names) > 1 && names[0] != "pg_catalog": // x.f(), where x is bound twice
		if len(r.operands) < 2 || r.operands[0].node != r.operands[1].node {
			return typecheck.Traits{Plain: true}
		}
		args = r.all()[1:]
	case len(args) < len(f.Args): // The call was rewritten.
		args = r.all()
	}
	t := typecheck.Traits{}
	switch positions, passes := valueArguments[name]; {
	case name == "try_cast":
		leaf, _ := coltype.Leaf(e.Type())
		return r.cast(f.Args[0].GetTypeCast(), leaf)
	case name == "struct_pack", name == "row":
		return r.row(e)
	case strings.Contains(name, "_populate_record"): // See fitRecord.
		t.Fields = r.known[e].Fields
	case len(args) == 0:
	case name == "struct_extract" && len(args) == 2:
		if fields, ok := args[0].Type().(*arrow.StructType); ok {
			at := slices.IndexFunc(fields.Fields(), func(field arrow.Field) bool { return strings.EqualFold(field.Name, typecheck.Keyword(args[1])) })
			t = r.known.Of(args[0]).Field(max(at, 0))
		}
	case name == "sign", name == "factorial", name == "div":
		t.Number = typecheck.Integer
	case name == "extract", name == "date_part", name == "datepart":
		t.Number = fieldKind(typecheck.Keyword(args[0]))
	case (name == "list_aggregate" || name == "list_aggr") && len(args) > 1:
		if _, passes := valueArguments[typecheck.Keyword(args[1])]; passes {
			t = r.known.OneOf(args[0])
		}
	case passes:
		if positions != nil {
			all := args
			args = nil
			for _, at := range positions {
				if at < len(all) {
					args = append(args, all[at])
				}
			}
		}
		if t = r.known.OneOf(args...); args[0].Type().ID() == arrow.BOOL {
			t.Number = typecheck.AsTyped
		}
	}
	if strings.HasSuffix(name, "sum") || strings.HasPrefix(name, "list_aggr") { // DuckDB adds FLOATs up as a DOUBLE.
		t.Float = typecheck.AsFloatTyped
	}
	t.Plain = true
	return t
}

// fieldKind says whether DuckDB returns a field of a date as an integer. field is "" if it is not a constant.
func fieldKind(field string) typecheck.NumberKind {
	switch field {
	case "":
		return typecheck.AsTyped
	case "epoch", "julian", "jd", "j":
		return typecheck.NonInteger
	}
	return typecheck.Integer
}

// roundsOperands reports whether n rounds its operand to fewer places than a plain NUMERIC has.
func roundsOperands(n *pgquery.Node) bool {
	const mostPlaces = 18
	few := func(places []*pgquery.Node) bool {
		return len(places) == 1 || len(places) == 2 && places[1].GetAConst().GetIval().GetIval() <= mostPlaces
	}
	switch x := n.GetNode().(type) {
	case *pgquery.Node_FuncCall:
		switch lastName(x.FuncCall.Funcname) {
		case "round", "trunc":
			return few(x.FuncCall.Args)
		}
	case *pgquery.Node_TypeCast:
		switch name := x.TypeCast.TypeName; lastName(name.Names) {
		case "int2", "int4", "int8":
			return true
		case "numeric":
			return few(name.Typmods)
		}
	}
	return false
}
