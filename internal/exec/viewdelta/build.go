package viewdelta

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// This file has the constructors of nodes and expressions.

func width(n planner.Node) int { return len(planner.OutputFields(n)) }

// span returns the ordinals in [low, high).
func span(low, high int) []int {
	out := make([]int, high-low)
	for i := range out {
		out[i] = low + i
	}
	return out
}

func pick[T any](items []T, at []int) []T {
	out := make([]T, len(at))
	for i, c := range at {
		out[i] = items[c]
	}
	return out
}

// columns returns a reference to each column of some nodes, numbered in one sequence.
func columns(nodes ...planner.Node) (out []planner.Expr) {
	for _, n := range nodes {
		for _, f := range planner.OutputFields(n) {
			out = append(out, &planner.Column{Index: len(out), Name: f.Name, DataType: f.Type, Null: f.Nullable})
		}
	}
	return out
}

// substitute replaces column i by values[i] in e, which may be nil. It derives the nullability again, which matters
// because all columns of changes and of the state are nullable.
func substitute(e planner.Expr, values []planner.Expr) planner.Expr {
	if e == nil {
		return nil
	}
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr { return values[c.Index] })
}

func substituteAll(exprs, values []planner.Expr) []planner.Expr {
	out := make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		out[i] = substitute(e, values)
	}
	return out
}

// over returns a copy of a node with one input that reads another input.
func over(n, input planner.Node) planner.Node {
	return planner.Rebuild(n, []planner.Node{input}, substituteAll(planner.NodeExprs(n), columns(input)))
}

func project(n planner.Node, exprs ...[]planner.Expr) planner.Node {
	out := &planner.Project{Input: n, Exprs: slices.Concat(exprs...)}
	for i, e := range out.Exprs {
		name := "column" + strconv.Itoa(i+1)
		if c, ok := e.(*planner.Column); ok {
			name = c.Name
		}
		out.Names = append(out.Names, name)
	}
	return out
}

func list(exprs ...planner.Expr) []planner.Expr { return exprs }

func firstColumns(n planner.Node, count int) planner.Node {
	if all := columns(n); len(all) > count {
		return project(n, all[:count])
	}
	return n
}

func filter(n planner.Node, condition planner.Expr) planner.Node {
	return &planner.Filter{Input: n, Predicate: condition}
}

// union leaves out nil branches, and returns nil if none remains.
func union(branches ...planner.Node) planner.Node {
	branches = slices.DeleteFunc(slices.Clone(branches), func(n planner.Node) bool { return n == nil })
	switch len(branches) {
	case 0:
		return nil
	case 1:
		return branches[0]
	}
	return &planner.Union{Branches: branches}
}

// scanWithIDs reads some columns of a table, followed by the tablet and the row id.
func scanWithIDs(t *catalog.Table, ordinals []int) planner.Node {
	return &planner.Scan{Table: t, Alias: t.Name, Projection: append(slices.Clip(ordinals), planner.TabletColumn, planner.RowIDColumn)}
}

func integer(n int) planner.Expr { return &planner.Literal{Value: int64(n), DataType: catalog.Integer} }

func bigint(n int64) planner.Expr { return &planner.Literal{Value: n, DataType: catalog.BigInt} }

func null(dt arrow.DataType) planner.Expr { return &planner.Literal{DataType: dt} }

func nulls(fields []arrow.Field) (out []planner.Expr) {
	for _, f := range fields {
		out = append(out, null(f.Type))
	}
	return out
}

// call calls a function that returns NULL only for a NULL argument.
func call(function string, result arrow.DataType, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: function, Args: args, DataType: result, Null: slices.ContainsFunc(args, planner.Expr.Nullable)}
}

func compare(op string, a, b planner.Expr) planner.Expr { return call(op, catalog.Boolean, a, b) }

func positive(e planner.Expr) planner.Expr { return compare(">", e, bigint(0)) }

func negated(e planner.Expr) planner.Expr { return call("-", e.Type(), e) }

func isNull(e planner.Expr) planner.Expr {
	return &planner.Call{Func: "is null", Args: list(e), DataType: catalog.Boolean}
}

func ifElse(condition, then, otherwise planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: condition, Then: then}}, Else: otherwise, DataType: then.Type()}
}

func not(e planner.Expr) planner.Expr { return call("not", catalog.Boolean, e) }

func notDistinct(a, b planner.Expr) planner.Expr {
	return &planner.Call{Func: "is not distinct from", Args: list(a, b), DataType: catalog.Boolean}
}

// joinGroups matches some columns of rows with the first columns of groups, as GROUP BY does.
func joinGroups(kind planner.JoinKind, rows planner.Node, keys []int, groups planner.Node) planner.Node {
	if kind == planner.InnerJoin && len(keys) == 0 {
		kind = planner.CrossJoin
	}
	out := &planner.Join{Kind: kind, Left: rows, Right: groups}
	for i, k := range keys {
		out.On = append(out.On, planner.JoinKey{Left: k, Right: i, NullSafe: true})
	}
	return out
}

// without drops the rows of some groups.
func without(rows planner.Node, keys []int, groups planner.Node) planner.Node {
	return joinGroups(planner.AntiJoin, rows, keys, groups)
}

// counts counts the values of some columns, or the rows for -1.
func counts(n planner.Node, args ...int) planner.Node {
	out := &planner.Aggregate{Input: n}
	for _, arg := range args {
		out.Calls = append(out.Calls, planner.AggCall{Func: planner.Count, Arg: arg, DataType: catalog.BigInt, Name: "count"})
	}
	return out
}
