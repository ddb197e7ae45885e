package rewrite

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// sortedShare is the most rows for each kept value at which a radix sort of all rows beats the heaps.
const sortedShare = 8

// sortTopValues computes min(x, n) and its relatives as slices of sorted arrays, if n is large and
// much of each group would remain.
func sortTopValues(e *estimates, root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		a, ok := n.(*logical.Aggregate)
		if !ok || a.Partial || !slices.ContainsFunc(a.Calls, func(c logical.AggCall) bool { return keptValues(a, c) > 0 }) {
			return n
		}
		input, exprs := underProjection(a.Input)
		in, groups := e.of(input), uint64(1)
		if e.err != nil || !large(in.Rows) {
			return n
		}
		for _, key := range a.GroupBy {
			groups = pairsOf(groups, keyValues(exprs[key], &in), in.Rows)
		}
		out, fields := *a, logical.OutputFields(a)
		results := columnExprs(fields)
		out.Calls = slices.Clone(a.Calls)
		for i, c := range a.Calls {
			if kept := keptValues(a, c); uint64(kept) > in.Rows/groups/sortedShare {
				out.Input, out.Calls[i] = sortedValues(out.Input, c)
				all := &results[len(a.GroupBy)+i]
				*all = &logical.Call{Func: "list_slice", DataType: c.DataType, Null: true, Args: []logical.Expr{
					*all, &logical.Literal{Value: int64(1), DataType: catalog.BigInt}, &logical.Literal{Value: kept, DataType: catalog.BigInt},
				}}
			}
		}
		if out.Input == a.Input {
			return n
		}
		return logical.NewProject(&out, results, fieldNames(fields))
	})
}

// independentRows is the fewest rows for each pair of values at which two keys are assumed to be independent.
const independentRows = 32

// pairsOf estimates the distinct pairs of two keys with a and b values. Too many groups would be the costlier error,
// so a product that comes near the number of rows does not count.
func pairsOf(a, b, rows uint64) uint64 {
	if pairs := cost.SaturatingMul(a, b); pairs <= rows/independentRows {
		return pairs
	}
	return max(a, b)
}

// keyValues estimates the distinct values of a key. It is 1 if they are unknown.
func keyValues(key logical.Expr, in *cost.Estimate) uint64 {
	switch key := key.(type) {
	case *logical.Column:
		return max(in.Columns[key.Index].Distinct, 1)
	case *logical.Cast:
		if arrow.IsInteger(key.Arg.Type().ID()) && key.DataType.ID() != arrow.BOOL {
			return keyValues(key.Arg, in)
		}
	case *logical.Call:
		if len(key.Args) != 2 {
			break
		}
		var divisor int64
		if constant, ok := key.Args[1].(*logical.Literal); ok && arrow.IsInteger(key.DataType.ID()) {
			divisor, _ = constant.Value.(int64)
		}
		switch left := keyValues(key.Args[0], in); {
		case key.Func == "/" && divisor > 0:
			return cost.CeilDiv(left, uint64(divisor))
		case key.Func == "%" && divisor > 0:
			return min(left, uint64(divisor))
		case key.Func == "+", key.Func == "*", key.Func == "||", key.Func == "-" && !logical.HasColumns(key.Args[1]):
			return pairsOf(left, keyValues(key.Args[1], in), in.Rows)
		}
	}
	return 1
}

// keptValues returns the n of such a call if it is a large constant, and otherwise 0.
func keptValues(a *logical.Aggregate, c logical.AggCall) int64 {
	if !strings.HasSuffix(string(c.Func), aggregate.TopSuffix) || c.Distinct {
		return 0
	}
	_, inputs := underProjection(a.Input)
	if constant, ok := inputs[c.Args[len(c.Args)-1]].(*logical.Literal); ok {
		if n, _ := constant.Value.(int64); n >= int64(threshold.SortedTopValues.Int()) {
			return n
		}
	}
	return 0
}

// sortedValues returns a call that lists all values in the order of such a call, and its input.
func sortedValues(input logical.Node, c logical.AggCall) (logical.Node, logical.AggCall) {
	by, fields := aggregate.Get(c.Func).Slide.Key, logical.OutputFields(input)
	key := logical.SortKey{Column: append([]int{c.Arg}, c.Args...)[by.Column], Descending: by.Descending}
	var known []logical.Expr
	for _, column := range slices.Compact([]int{c.Arg, key.Column}) {
		value := logical.ColumnAt(fields, column)
		known = append(known, &logical.Call{Func: "is not null", Args: []logical.Expr{value}, DataType: catalog.Boolean})
	}
	input, c.Args = extended(input, "known", []logical.Expr{logical.And(known...)})
	c.Func, c.OrderBy = logical.ArrayAgg, append([]logical.SortKey{key}, c.OrderBy...)
	return input, c
}
