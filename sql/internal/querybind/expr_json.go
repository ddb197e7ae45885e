package querybind

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

var jsonAggregateName = regexp.MustCompile(`^(jsonb?(_object)?_agg)(_unique)?(_strict)?$`)

var nestedArrayText = regexp.MustCompile(`^\s*\{\s*\{`)

// jsonCall binds the JSON functions that are not plain calls of the registry. It returns
// nil for all other functions.
func (b *ExprBinder) jsonCall(name string, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	if !strings.HasPrefix(name, "json") {
		return nil, nil
	}
	if m := jsonAggregateName.FindStringSubmatch(name); m != nil && (m[2] != "" || m[3] == "") {
		flags := []bool{m[4] != ""}
		if m[2] != "" {
			flags = append(flags, m[3] != "")
		}
		if len(f.Args) != len(flags) {
			return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args)).
				WithHint("It takes %d.", len(flags))
		}
		input, err := b.collect(f, c)
		if err != nil {
			return nil, err
		}
		return b.types.CallInternal(m[1]+"_final", append([]planner.Expr{input}, flagLiterals(flags...)...), f.Location)
	}
	switch rest := strings.TrimPrefix(name[len("json"):], "b"); {
	case jsonRecordName.MatchString(name):
		return b.jsonRecord(name, f, c)
	case rest == "_extract_path" && f.FuncVariadic:
		return b.jsonVariadicPath("#>", f, c)
	case rest == "_extract_path_text" && f.FuncVariadic:
		return b.jsonVariadicPath("#>>", f, c)
	case rest == "_object" && len(f.Args) == 1 && nestedArrayText.MatchString(f.Args[0].GetAConst().GetSval().GetSval()):
		return b.jsonObjectOfPairs(name, f, c)
	case strings.HasPrefix(rest, "_path_"):
		return nil, b.Unsupported(f.Location, "the jsonpath function %s", name)
	case rest == "_populate_record_valid", rest == "_to_tsvector":
		return nil, b.Unsupported(f.Location, "function %s", name)
	}
	return nil, nil
}

// collect binds a JSON aggregate's input as array_agg with the same clauses. A key and a
// value are collected as one row.
func (b *ExprBinder) collect(f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	arg := f.Args[0]
	if len(f.Args) > 1 {
		pair := slices.Clone(f.Args)
		for i, n := range f.Args {
			if endsInStar(n) { // ROW would spread t.* over several fields
				pair[i] = &pgquery.Node{Node: &pgquery.Node_CoalesceExpr{CoalesceExpr: &pgquery.CoalesceExpr{Args: f.Args[i : i+1], Location: f.Location}}}
			}
		}
		arg = &pgquery.Node{Node: &pgquery.Node_RowExpr{RowExpr: &pgquery.RowExpr{Args: pair, Location: f.Location}}}
	}
	return b.funcCall(&pgquery.FuncCall{
		Funcname: []*pgquery.Node{pgquery.MakeStrNode("array_agg")}, Args: []*pgquery.Node{arg},
		AggOrder: f.AggOrder, AggFilter: f.AggFilter, AggDistinct: f.AggDistinct, AggWithinGroup: f.AggWithinGroup,
		Over: f.Over, FuncVariadic: f.FuncVariadic, Location: f.Location,
	}, c)
}

func flagLiterals(flags ...bool) (out []planner.Expr) {
	for _, flag := range flags {
		out = append(out, &planner.Literal{Value: flag, DataType: catalog.Boolean})
	}
	return out
}

// jsonOperator binds the operators whose rules for JSON operands are special. It returns
// nil for all others.
func (b *ExprBinder) jsonOperator(name string, left, right planner.Expr, location int32) (planner.Expr, error) {
	switch {
	case left.Type() != catalog.JSONB && right.Type() != catalog.JSONB:
	case name == "@?" || name == "@@":
		return nil, b.Unsupported(location, "the jsonpath operator %s", name)
	case name == "||" && (typecheck.IsUntyped(left) || typecheck.IsUntyped(right)):
		left, right, err := b.types.InferOperands(left, right)
		if err != nil {
			return nil, err
		}
		return b.types.Call(name, []planner.Expr{left, right}, location)
	}
	return nil, nil
}

// jsonVariadicPath binds json_extract_path(doc, VARIADIC path) as doc #> path.
func (b *ExprBinder) jsonVariadicPath(operator string, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	args, err := b.exprs(f.Args, c)
	if err = cmp.Or(err, b.OnlyFields(f, "funcname", "args", "func_variadic")); err != nil {
		return nil, err
	}
	return b.types.Call(operator, args, f.Location)
}

// jsonObjectOfPairs binds json_object('{{a,1},{b,2}}'), whose constant has two dimensions.
func (b *ExprBinder) jsonObjectOfPairs(name string, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	pairs, err := b.Expr(f.Args[0], c)
	if err = cmp.Or(err, b.OnlyFields(f, "funcname", "args")); err == nil {
		pairs, err = b.types.Convert(pairs, arrow.ListOf(arrow.ListOf(catalog.Text)))
	}
	if err != nil {
		return nil, err
	}
	return b.types.Call(name, []planner.Expr{pairs}, f.Location)
}

// assignJSON returns the jsonb value old with val at the end of a path of subscripts.
func (b *ExprBinder) assignJSON(old planner.Expr, r *pgquery.ResTarget, steps []*pgquery.Node, val *pgquery.Node, bind valueBinder) (planner.Expr, error) {
	value, err := b.assignPart(old, r, nil, val, bind)
	if err != nil {
		return nil, err
	}
	empty := &planner.Literal{Value: "{}", DataType: catalog.JSONB} // replaces a NULL document
	args := []planner.Expr{old, value}
	for i, step := range steps {
		index := step.GetAIndices()
		if index == nil || index.IsSlice {
			return nil, b.ErrorAt(sqlstate.DatatypeMismatch, r.Location, "type jsonb has no slices or fields").WithHint("Use subscripts, as in doc['a'][0].")
		}
		key, err := bind(index.Uidx, catalog.Text)
		if err != nil {
			return nil, err
		}
		if i == 0 && sqltype.IsInteger(key.Type()) {
			empty.Value = "[]"
		}
		if key, err = b.types.JSONSubscript(key); err != nil {
			return nil, err
		}
		args = append(args, key)
	}
	if args[0], err = b.types.Call("coalesce", []planner.Expr{old, empty}, r.Location); err != nil {
		return nil, err
	}
	return b.types.CallInternal("jsonb_assign", args, r.Location)
}
