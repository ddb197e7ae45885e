package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sqlstate"
)

// hypotheticalFuncs are the window functions that are also hypothetical-set aggregates.
var hypotheticalFuncs = []string{"rank", "dense_rank", "percent_rank", "cume_dist"}

// hypothetical binds name(values) WITHIN GROUP (ORDER BY keys). The result is computed from
// a count of the rows that sort before the values, so no row is sorted.
func (b *aggregateBinder) hypothetical(name string, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	if err := b.OnlyFields(f, "funcname", "args", "agg_filter", "agg_order", "agg_within_group"); err != nil {
		return nil, err
	}
	if len(f.Args) != len(f.AggOrder) {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "%s has %d argument(s) for %d sort key(s)", name, len(f.Args), len(f.AggOrder)).
			WithHint("Give one argument for each key of WITHIN GROUP (ORDER BY ...).")
	}
	var before, all *aggregateCall
	return b.columns.inOwningQuery(name, f.Location, c, func(c *ExprContext) (_ []planner.Expr, err error) {
		if before, all, err = b.hypotheticalCounts(name, f, c); err != nil {
			return nil, err
		}
		return before.operands, nil
	}, func(a *aggregates) (planner.Expr, error) {
		plusOne := func(e planner.Expr) planner.Expr {
			one := &planner.Literal{Value: int64(1), DataType: catalog.BigInt}
			return &planner.Call{Func: "+", Args: []planner.Expr{e, one}, DataType: catalog.BigInt}
		}
		ratio := func(x, y planner.Expr) planner.Expr {
			args := []planner.Expr{&planner.Cast{Arg: x, DataType: catalog.Double}, &planner.Cast{Arg: y, DataType: catalog.Double}}
			return &planner.Call{Func: "/", Args: args, DataType: catalog.Double}
		}
		switch count := a.add(before); name {
		case "cume_dist":
			return ratio(plusOne(count), plusOne(a.add(all))), nil
		case "percent_rank":
			rows, err := b.types.Call("greatest", []planner.Expr{a.add(all), integer(1)}, f.Location)
			return ratio(count, rows), err
		default:
			return plusOne(count), nil
		}
	})
}

// hypotheticalCounts returns the counts of the rows before the hypothetical one, and of all.
func (b *aggregateBinder) hypotheticalCounts(name string, f *pgquery.FuncCall, c *ExprContext) (before, all *aggregateCall, err error) {
	count := aggregate.Get(planner.Count)
	before, all = &aggregateCall{fn: count, dt: catalog.BigInt}, &aggregateCall{fn: count, dt: catalog.BigInt}
	before.direct, err = b.operands.exprs(f.Args, inAggregate(c))
	if err != nil {
		return nil, nil, err
	}
	order, err := b.sortEntries(f.AggOrder, inAggregate(c))
	if err != nil {
		return nil, nil, err
	}
	precedes := &planner.Case{Else: planner.BoolLiteral(name == "cume_dist"), DataType: catalog.Boolean}
	keys := &pgquery.RowExpr{Location: f.Location}
	for i, o := range order {
		whens, err := b.sortsBefore(o, before.direct[i], f.Location)
		if err != nil {
			return nil, nil, err
		}
		precedes.Whens = append(precedes.Whens, whens...)
		before.operands = append(before.operands, o.expr)
		keys.Args = append(keys.Args, f.AggOrder[i].GetSortBy().Node)
	}
	before.distinct = name == "dense_rank"
	if before.distinct {
		before.args, err = b.operands.exprs([]*pgquery.Node{{Node: &pgquery.Node_RowExpr{RowExpr: keys}}}, inAggregate(c))
		if err != nil {
			return nil, nil, err
		}
	}
	before.filter(precedes)
	return before, all, b.aggregateFilter(f, c, before, all)
}

// sortsBefore returns the CASE branches that tell whether a key sorts before a value. No
// branch applies if the two are peers.
func (b *aggregateBinder) sortsBefore(o aggregateOrder, value planner.Expr, location int32) ([]planner.When, error) {
	if planner.IsVolatile(o.expr) {
		return nil, b.Unsupported(location, "a volatile sort key in a hypothetical-set aggregate")
	}
	pair, _, err := b.types.Unify("WITHIN GROUP", []planner.Expr{o.expr, value})
	if err != nil {
		return nil, err
	}
	isNull := func(e planner.Expr) planner.Expr {
		return &planner.Call{Func: "is null", Args: []planner.Expr{e}, DataType: catalog.Boolean}
	}
	var whens []planner.When
	for _, op := range []string{"<", ">"} {
		values, err := b.types.Operators.Compare(op, pair[0], pair[1], location)
		if err != nil {
			return nil, err
		}
		nulls := &planner.Call{Func: op, Args: []planner.Expr{isNull(pair[0]), isNull(pair[1])}, DataType: catalog.Boolean}
		whens = append(whens,
			planner.When{Cond: values, Then: planner.BoolLiteral((op == ">") == o.key.Descending)},
			planner.When{Cond: nulls, Then: planner.BoolLiteral((op == ">") == o.key.NullsFirst)})
	}
	return whens, nil
}
