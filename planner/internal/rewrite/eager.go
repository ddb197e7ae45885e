package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
)

// Eager aggregation, as in Yan and Larson, "Eager Aggregation and Lazy Aggregation" (VLDB
// 1995): an aggregate over a join first computes partial states on the input that has its
// arguments. The join and the aggregate then see one row per group of that input.
const (
	// The joined rows must exceed the groups by one of these factors. The lower one applies
	// if the join adds text to the group keys, which is costly to copy and to compare.
	eagerReduction     = 16
	eagerTextReduction = 3
)

// aggregateEagerly applies eager aggregation where the estimates favour it, to windows and
// to aggregates.
func aggregateEagerly(e *estimates, root logical.Node) logical.Node {
	return logical.MapNodes(aggregatePartitions(e, root), func(n logical.Node) logical.Node {
		if a, ok := n.(*logical.Aggregate); ok {
			return eager(e, a)
		}
		return n
	})
}

func eager(e *estimates, a *logical.Aggregate) logical.Node {
	in, inputs := underProjection(a.Input)
	join, ok := in.(*logical.Join)
	if !ok || join.Kind != logical.InnerJoin || len(join.On) == 0 || len(a.GroupBy) == 0 ||
		slices.ContainsFunc(slices.Concat(logical.NodeExprs(a.Input), logical.NodeExprs(join)), logical.IsVolatile) {
		return a
	}
	joined := e.rows(join)
	if joined < minRewrittenRows {
		return a
	}
	for side := range 2 {
		lower, finish := belowJoin(a, inputs, join, side)
		if lower == nil {
			continue
		}
		reduction := uint64(eagerReduction)
		if addsText(a, inputs, join, side) {
			reduction = eagerTextReduction
		}
		if e.rows(lower) <= min(joined, e.rows(lower.Input))/reduction {
			return finish(eager(e, lower))
		}
	}
	return a
}

// sideColumns returns the range of a join's output that comes from input 0 or 1.
func sideColumns(join *logical.Join, side int) (low, high int) {
	low = side * logical.OutputWidth(join.Left)
	return low, low + logical.OutputWidth(join.Inputs()[side])
}

// addsText reports whether a group key is text that needs the other input of the join.
func addsText(a *logical.Aggregate, inputs []logical.Expr, join *logical.Join, side int) bool {
	low, high := sideColumns(join, side)
	return slices.ContainsFunc(a.GroupBy, func(g int) bool {
		return inputs[g].Type().ID() == arrow.STRING && !logical.ColumnsWithin(inputs[g], low, high)
	})
}

// belowJoin returns the aggregate of states over one side of the join, or nil if that
// would change the result. finish puts the join and the rest of a on top of it. inputs
// are the input columns of a, over the output of the join.
func belowJoin(a *logical.Aggregate, inputs []logical.Expr, join *logical.Join, side int) (lower *logical.Aggregate, finish func(logical.Node) logical.Node) {
	low, high := sideColumns(join, side)
	fields := logical.OutputFields(join)
	needed := make([]bool, len(fields)) // above the lower aggregate
	logical.MarkColumns(join.Residual, needed)
	for _, k := range join.On {
		needed[low+[]int{k.Left, k.Right}[side]] = true
	}
	for _, g := range a.GroupBy {
		logical.MarkColumns(inputs[g], needed)
	}
	var exprs []logical.Expr // the input of the lower aggregate: keys, then arguments
	var names []string
	whole := &logical.Aggregate{}
	position := make([]int, len(fields)) // of a needed column in the new join
	for c := low; c < high; c++ {
		if !needed[c] {
			continue
		}
		if !logical.IdenticalIfEqual(fields[c].Type) {
			return nil, nil
		}
		position[c], whole.GroupBy = low+len(exprs), append(whole.GroupBy, len(exprs))
		exprs, names = append(exprs, logical.ColumnAt(logical.OutputFields(join.Inputs()[side]), c-low)), append(names, fields[c].Name)
	}
	argument, above := make([]int, len(inputs)), logical.OutputFields(a.Input)
	for _, call := range a.Calls {
		for _, c := range callColumns(&call) {
			// The argument is now also computed for rows that the join drops.
			if !logical.ColumnsWithin(inputs[c], low, high) || logical.CanFail(inputs[c]) {
				return nil, nil
			}
			if argument[c] == 0 {
				argument[c] = len(exprs)
				exprs, names = append(exprs, shiftedColumns(inputs[c], -low)), append(names, above[c].Name)
			}
		}
		whole.Calls = append(whole.Calls, remapCall(call, argument))
	}
	whole.Input = logical.NewProject(join.Inputs()[side], exprs, names)
	lower, merges := whole.InPhases()
	if lower == nil {
		return nil, nil
	}
	return lower, func(replacement logical.Node) logical.Node {
		for c := range fields {
			if c < low {
				position[c] = c
			} else if c >= high {
				position[c] = c - high + logical.OutputWidth(lower)
			}
		}
		sides, width := join.Inputs(), logical.OutputWidth(join.Left)
		sides[side] = replacement
		rejoined := &logical.Join{Kind: join.Kind, Left: sides[0], Right: sides[1], Residual: logical.Remap(join.Residual, position)}
		for _, k := range join.On {
			k.Left, k.Right = position[k.Left], position[width+k.Right]-logical.OutputWidth(sides[0])
			rejoined.On = append(rejoined.On, k)
		}
		upper := &logical.Aggregate{}
		var exprs []logical.Expr
		var names []string
		for i, g := range a.GroupBy {
			upper.GroupBy = append(upper.GroupBy, i)
			exprs, names = append(exprs, logical.Remap(inputs[g], position)), append(names, above[g].Name)
		}
		states, moved := logical.OutputFields(rejoined), make([]int, logical.OutputWidth(lower))
		for c := len(lower.GroupBy); c < len(moved); c++ {
			moved[c] = len(exprs)
			exprs, names = append(exprs, logical.ColumnAt(states, low+c)), append(names, states[low+c].Name)
		}
		for _, call := range merges {
			upper.Calls = append(upper.Calls, remapCall(call, moved))
		}
		upper.Input = logical.NewProject(rejoined, exprs, names)
		return upper
	}
}
