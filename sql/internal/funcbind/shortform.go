package funcbind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// FullForm rewrites count() as count(*), and string_agg(x) as string_agg(x::text, ','). It returns
// other calls unchanged.
func FullForm(function string, f *pgquery.FuncCall) *pgquery.FuncCall {
	switch {
	case function == "count" && len(f.Args) == 0 && !f.AggStar:
		f = proto.CloneOf(f)
		f.AggStar = true
	case function == "string_agg" && len(f.Args) == 1:
		f = with(f, function, castTo("text", f.Args[0], f.Location), pgquery.MakeAConstStrNode(",", f.Location))
	}
	return f
}

// synonyms has Skein's name for aggregates and window functions of DuckDB.
var synonyms = map[string]string{
	"mean": "avg", "arbitrary": "first", "group_concat": "string_agg", "listagg": "string_agg", "count_star": "count", "rank_dense": "dense_rank",
	"reservoir_quantile": "approx_quantile",
}

// overFloats maps each of these names to the aggregate that it applies to floats.
var overFloats = map[string]string{"favg": "avg", "fsum": "sum", "kahan_sum": "sum", "sumkahan": "sum"}

// extrema says, for each of these aggregates, whether it looks for the greatest key.
var extrema = map[string]bool{
	"min": false, "arg_min": false, "argmin": false, "min_by": false, "arg_min_null": false,
	"max": true, "arg_max": true, "argmax": true, "max_by": true, "arg_max_null": true,
}

// Expand returns the expression that an aggregate of DuckDB stands for, or nil for another call.
// The aggregates in it have the FILTER and the window of the call.
func Expand(function string, f *pgquery.FuncCall) *pgquery.Node {
	at, args := f.Location, f.Args
	greatest, isExtremum := extrema[function]
	switch plain := function == "min" || function == "max"; {
	case synonyms[function] != "":
		f = with(f, synonyms[function], args...)
		f.AggWithinGroup = f.AggWithinGroup && function != "listagg"
		return call(f)
	case overFloats[function] != "" && len(args) == 1:
		return call(with(f, overFloats[function], castTo("float8", args[0], at)))
	case (function == "weighted_avg" || function == "wavg") && len(args) == 2 && !f.AggDistinct:
		value, weight := castTo("float8", args[0], at), castTo("float8", args[1], at)
		weights := call(onlyKnown(with(f, "sum", weight), value))
		divisor := pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_NULLIF, []*pgquery.Node{pgquery.MakeStrNode("=")}, weights, pgquery.MakeAConstIntNode(0, at), at)
		return operation("/", call(with(f, "sum", operation("*", value, weight, at))), divisor, at)
	case !isExtremum || f.AggWithinGroup:
	case function == "arg_min_null" || function == "arg_max_null":
		if len(args) == 2 {
			return call(byKey(with(f, "first", args[0]), args[1], greatest))
		}
	case plain && len(args) == 2, !plain && len(args) == 3:
		key, n := args[len(args)-2], args[len(args)-1]
		all := byKey(onlyKnown(with(f, "array_agg", args[0]), args[0]), key, greatest)
		return call(with(&pgquery.FuncCall{Location: at}, "list_slice", call(all), pgquery.MakeAConstIntNode(1, at), n))
	}
	return nil
}

// GuardKeys returns a call such as arg_min(x, key, n) with a FILTER for the rows that it skips, if it has
// computed sort keys. These must not fail in such rows.
func GuardKeys(function string, f *pgquery.FuncCall) *pgquery.FuncCall {
	keyed := len(f.Args) == 3
	if len(f.AggOrder) > 0 || keyed && f.Args[1].GetColumnRef() == nil {
		f = onlyKnown(with(f, function, f.Args...), f.Args[0])
	}
	if len(f.AggOrder) > 0 && keyed {
		f = onlyKnown(f, f.Args[1])
	}
	return f
}

// Collected returns the aggregate that lists the values of a call's first argument, with the clauses of that call.
func Collected(f *pgquery.FuncCall) *pgquery.Node { return call(with(f, "array_agg", f.Args[0])) }

// AsAggregate returns the aggregate first or last for a call of first_value or last_value with an order of its own.
func AsAggregate(function string, f *pgquery.FuncCall) *pgquery.Node {
	return call(with(f, strings.TrimSuffix(function, "_value"), f.Args...))
}

// with returns a call of a built-in function with the clauses of f. It shares their nodes.
func with(f *pgquery.FuncCall, function string, args ...*pgquery.Node) *pgquery.FuncCall {
	return &pgquery.FuncCall{
		Funcname: []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), pgquery.MakeStrNode(function)}, Args: args,
		AggOrder: f.AggOrder, AggFilter: f.AggFilter, Over: f.Over, AggWithinGroup: f.AggWithinGroup, AggStar: f.AggStar, AggDistinct: f.AggDistinct,
		FuncVariadic: f.FuncVariadic, Funcformat: f.Funcformat, Location: f.Location,
	}
}

// onlyKnown restricts a new call to the rows where a value is not NULL.
func onlyKnown(f *pgquery.FuncCall, value *pgquery.Node) *pgquery.FuncCall {
	null := &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true, Location: f.Location}}}
	known := pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_DISTINCT, []*pgquery.Node{pgquery.MakeStrNode("=")}, value, null, f.Location)
	if f.AggFilter != nil {
		known = pgquery.MakeBoolExprNode(pgquery.BoolExprType_AND_EXPR, []*pgquery.Node{f.AggFilter, known}, f.Location)
	}
	f.AggFilter = known
	return f
}

// byKey makes a new call aggregate only the rows whose key is not NULL, sorted by that key.
func byKey(f *pgquery.FuncCall, key *pgquery.Node, descending bool) *pgquery.FuncCall {
	direction := pgquery.SortByDir_SORTBY_ASC
	if descending {
		direction = pgquery.SortByDir_SORTBY_DESC
	}
	f.AggOrder = slices.Concat([]*pgquery.Node{pgquery.MakeSortByNode(key, direction, pgquery.SortByNulls_SORTBY_NULLS_DEFAULT, f.Location)}, f.AggOrder)
	return onlyKnown(f, key)
}

func call(f *pgquery.FuncCall) *pgquery.Node {
	return &pgquery.Node{Node: &pgquery.Node_FuncCall{FuncCall: f}}
}

func operation(op string, left, right *pgquery.Node, location int32) *pgquery.Node {
	return pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_OP, []*pgquery.Node{pgquery.MakeStrNode(op)}, left, right, location)
}

func castTo(name string, n *pgquery.Node, location int32) *pgquery.Node {
	to := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode(name)}, Typemod: -1, Location: location}
	return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: n, TypeName: to, Location: location}}}
}
