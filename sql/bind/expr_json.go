package bind

import (
	"regexp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

var jsonAggregateName = regexp.MustCompile(`^(jsonb?(_object)?_agg)(_unique)?(_strict)?$`)

// jsonCall binds the JSON functions that are not plain calls of the registry. It returns
// nil for all other functions.
func (b *exprBinder) jsonCall(name string, f *pgquery.FuncCall, c *exprContext) (planner.Expr, error) {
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
		return b.types.Call(m[1]+"_final", append([]planner.Expr{input}, flagLiterals(flags...)...), f.Location)
	}
	if strings.HasPrefix(name, "jsonb_path_") {
		return nil, b.Unsupported(f.Location, "the jsonpath function %s", name)
	}
	if name == "jsonb_populate_record_valid" || strings.HasSuffix(name, "_to_tsvector") {
		return nil, b.Unsupported(f.Location, "function %s", name)
	}
	return nil, nil
}

// collect binds a JSON aggregate's input as array_agg with the same clauses. A key and a
// value are collected as one row.
func (b *exprBinder) collect(f *pgquery.FuncCall, c *exprContext) (planner.Expr, error) {
	arg := f.Args[0]
	if len(f.Args) > 1 {
		arg = &pgquery.Node{Node: &pgquery.Node_RowExpr{RowExpr: &pgquery.RowExpr{Args: f.Args, Location: f.Location}}}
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
func (b *exprBinder) jsonOperator(name string, left, right planner.Expr, location int32) (planner.Expr, error) {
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
