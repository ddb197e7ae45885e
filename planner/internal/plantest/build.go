package plantest

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// Col returns the first column of n with the given name.
func Col(n logical.Node, name string) *logical.Column {
	fields := logical.OutputFields(n)
	for i, f := range fields {
		if f.Name == name {
			return logical.ColumnAt(fields, i)
		}
	}
	panic(fmt.Sprintf("no column %q in %v", name, fields))
}

// Ordinal returns the ordinal of Col(n, name).
func Ordinal(n logical.Node, name string) int { return Col(n, name).Index }

// Lit returns the literal for an int, a string, a bool or nil.
func Lit(v any) *logical.Literal {
	switch v := v.(type) {
	case int:
		return &logical.Literal{Value: int64(v), DataType: catalog.BigInt}
	case string:
		return &logical.Literal{Value: v, DataType: catalog.Text}
	case bool:
		return logical.BoolLiteral(v)
	case nil:
		return &logical.Literal{DataType: catalog.BigInt}
	}
	panic(fmt.Sprintf("no literal for %T", v))
}

// Call returns a call with a boolean result.
func Call(op string, args ...logical.Expr) *logical.Call {
	return TypedCall(catalog.Boolean, op, args...)
}

// TypedCall returns a call with result type dt.
func TypedCall(dt arrow.DataType, op string, args ...logical.Expr) *logical.Call {
	null := false
	for _, a := range args {
		null = null || a.Nullable()
	}
	if op == "is null" || op == "is not null" {
		null = false
	}
	return &logical.Call{Func: op, Args: args, DataType: dt, Null: null}
}

// In returns an IN list.
func In(arg logical.Expr, values ...any) *logical.InList {
	e := &logical.InList{Arg: arg}
	for _, v := range values {
		e.List = append(e.List, Lit(v))
	}
	return e
}

// Eq compares two named columns of n.
func Eq(n logical.Node, a, b string) logical.Expr { return Call("=", Col(n, a), Col(n, b)) }

// Keys returns join keys for pairs of column names.
func Keys(left, right logical.Node, pairs ...string) []logical.JoinKey {
	var on []logical.JoinKey
	for i := 0; i < len(pairs); i += 2 {
		on = append(on, logical.JoinKey{Left: Ordinal(left, pairs[i]), Right: Ordinal(right, pairs[i+1])})
	}
	return on
}

// Join returns an inner join on pairs of column names.
func Join(left, right logical.Node, pairs ...string) *logical.Join {
	return &logical.Join{Kind: logical.InnerJoin, Left: left, Right: right, On: Keys(left, right, pairs...)}
}

// CrossJoin returns the left-deep cross join of nodes.
func CrossJoin(nodes ...logical.Node) logical.Node {
	n := nodes[0]
	for _, next := range nodes[1:] {
		n = &logical.Join{Kind: logical.CrossJoin, Left: n, Right: next}
	}
	return n
}

// Where filters n by all of conds.
func Where(n logical.Node, conds ...logical.Expr) logical.Node {
	return &logical.Filter{Input: n, Predicate: logical.And(conds...)}
}

// WithFilter returns a scan with a pushed-down filter.
func WithFilter(n *logical.Scan, filter logical.Expr) *logical.Scan {
	return &logical.Scan{Table: n.Table, Projection: n.Projection, Filter: filter}
}

// Compute projects the named columns, followed by e.
func Compute(in logical.Node, as string, e logical.Expr, columns ...string) logical.Node {
	p := &logical.Project{Input: in}
	for _, c := range columns {
		p.Exprs, p.Names = append(p.Exprs, Col(in, c)), append(p.Names, c)
	}
	p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, as)
	return p
}

// Ordinals returns the ordinals of the named columns.
func Ordinals(in logical.Node, columns ...string) []int {
	var out []int
	for _, c := range columns {
		out = append(out, Ordinal(in, c))
	}
	return out
}

// CountStar returns count(*).
func CountStar() logical.AggCall {
	return logical.AggCall{Func: logical.Count, Arg: -1, DataType: catalog.BigInt, Name: "count"}
}

// Sum returns the BIGINT sum of a named column.
func Sum(n logical.Node, name string) logical.AggCall {
	return logical.AggCall{Func: logical.Sum, Arg: Ordinal(n, name), DataType: catalog.BigInt, Name: "sum_" + name}
}
