package jsonbind

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

var jsonAggregateName = regexp.MustCompile(`^(jsonb?(_object)?_agg)(_unique)?(_strict)?$`)

var nestedArrayText = regexp.MustCompile(`^\s*\{\s*\{`)

// Call binds the JSON functions that are not plain calls of the registry. It returns
// nil for all other functions.
func (b *Binder) Call(name string, f *pgquery.FuncCall) (planner.Expr, error) {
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
		input, err := b.collect(f)
		if err != nil {
			return nil, err
		}
		return b.types.CallInternal(m[1]+"_final", append([]planner.Expr{input}, flagLiterals(flags...)...), f.Location)
	}
	if groupArguments[name] > 0 && groupArguments[name] == len(f.Args) && b.FollowsDuckDB() {
		return b.groupAsDuckDB(name, f)
	}
	switch rest := strings.TrimPrefix(name[len("json"):], "b"); {
	case jsonRecordName.MatchString(name):
		return b.jsonRecord(name, f)
	case rest == "_extract_path" && f.FuncVariadic:
		return b.jsonVariadicPath("#>", f)
	case rest == "_extract_path_text" && f.FuncVariadic:
		return b.jsonVariadicPath("#>>", f)
	case rest == "_object" && len(f.Args) == 1 && nestedArrayText.MatchString(f.Args[0].GetAConst().GetSval().GetSval()):
		return b.jsonObjectOfPairs(name, f)
	case rest == "_populate_record_valid", rest == "_to_tsvector":
		return nil, b.Unsupported(f.Location, "function %s", name)
	}
	return nil, nil
}

// collect binds a JSON aggregate's input as array_agg with the same clauses. A key and a
// value are collected as one row.
func (b *Binder) collect(f *pgquery.FuncCall) (planner.Expr, error) {
	arg := f.Args[0]
	if len(f.Args) > 1 {
		pair := slices.Clone(f.Args)
		for i, n := range f.Args {
			if syntax.EndsInStar(n) { // ROW would spread t.* over several fields
				pair[i] = &pgquery.Node{Node: &pgquery.Node_CoalesceExpr{CoalesceExpr: &pgquery.CoalesceExpr{Args: f.Args[i : i+1], Location: f.Location}}}
			}
		}
		arg = &pgquery.Node{Node: &pgquery.Node_RowExpr{RowExpr: &pgquery.RowExpr{Args: pair, Location: f.Location}}}
	}
	return b.operands.FuncCall(&pgquery.FuncCall{
		Funcname: []*pgquery.Node{pgquery.MakeStrNode("array_agg")}, Args: []*pgquery.Node{arg},
		AggOrder: f.AggOrder, AggFilter: f.AggFilter, AggDistinct: f.AggDistinct, AggWithinGroup: f.AggWithinGroup,
		Over: f.Over, FuncVariadic: f.FuncVariadic, Location: f.Location,
	})
}

func flagLiterals(flags ...bool) (out []planner.Expr) {
	for _, flag := range flags {
		out = append(out, &planner.Literal{Value: flag, DataType: catalog.Boolean})
	}
	return out
}

// jsonVariadicPath binds json_extract_path(doc, VARIADIC path) as doc #> path.
func (b *Binder) jsonVariadicPath(operator string, f *pgquery.FuncCall) (planner.Expr, error) {
	args, err := b.operands.Exprs(f.Args)
	if err = cmp.Or(err, b.OnlyFields(f, "funcname", "args", "func_variadic")); err != nil {
		return nil, err
	}
	return b.types.Call(operator, args, f.Location)
}

// jsonObjectOfPairs binds json_object('{{a,1},{b,2}}'), whose constant has two dimensions.
func (b *Binder) jsonObjectOfPairs(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	pairs, err := b.operands.Expr(f.Args[0])
	if err = cmp.Or(err, b.OnlyFields(f, "funcname", "args")); err == nil {
		pairs, err = b.types.Convert(pairs, arrow.ListOf(arrow.ListOf(catalog.Text)))
	}
	if err != nil {
		return nil, err
	}
	return b.types.Call(name, []planner.Expr{pairs}, f.Location)
}
