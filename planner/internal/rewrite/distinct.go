package rewrite

import (
	"fmt"

	"skein/catalog"
	"skein/internal/aggregate"
	"skein/planner/internal/logical"
)

// splitDistinct replaces aggregates over distinct values by two levels of plain
// ones, which can be computed from partial states: rows are grouped by the value
// too, then the groups are folded. It applies when all distinct calls are over
// one column and the others can be folded twice.
func splitDistinct(n logical.Node) logical.Node {
	inputs := n.Inputs()
	rebuilt := make([]logical.Node, len(inputs))
	same := true
	for i, in := range inputs {
		rebuilt[i] = splitDistinct(in)
		same = same && rebuilt[i] == in
	}
	if !same {
		n = logical.WithInputs(n, rebuilt)
	}
	a, ok := n.(*logical.Aggregate)
	if !ok {
		return n
	}
	if split := twoLevels(a); split != nil {
		return split
	}
	return n
}

// twoLevels is the two-level form of an aggregate, nil if it has none.
func twoLevels(a *logical.Aggregate) logical.Node {
	value := -1
	for i := range a.Calls {
		c := &a.Calls[i]
		if !c.Distinct || aggregate.Get(c.Func).IgnoresDuplicates {
			if !refoldable(c) {
				return nil
			}
			continue
		}
		if len(c.Args) > 0 || len(c.OrderBy) > 0 || value >= 0 && value != c.Arg {
			return nil
		}
		if aggregate.Get(c.Func).Holistic != nil {
			return nil
		}
		value = c.Arg
	}
	if value < 0 {
		return nil
	}
	groups := len(a.GroupBy)
	inner := &logical.Aggregate{Input: a.Input, GroupBy: append(append([]int(nil), a.GroupBy...), value)}
	outer := &logical.Aggregate{}
	for g := range groups {
		outer.GroupBy = append(outer.GroupBy, g)
	}
	for _, c := range a.Calls {
		out := logical.AggCall{Func: c.Func, Arg: groups, DataType: c.DataType, Name: c.Name}
		if !c.Distinct || aggregate.Get(c.Func).IgnoresDuplicates {
			out.Arg = groups + 1 + len(inner.Calls)
			inner.Calls = append(inner.Calls, logical.AggCall{
				Func: c.Func, Arg: c.Arg, DataType: c.DataType, Name: fmt.Sprintf("__distinct_%d", len(inner.Calls)),
			})
			out.Func = logical.AggFunc(aggregate.Get(c.Func).Reaggregate)
		}
		outer.Calls = append(outer.Calls, out)
	}
	outer.Input = inner
	return zeroCounts(a, outer)
}

// refoldable reports whether the results over parts of a group can be folded to the
// result over all of it.
func refoldable(c *logical.AggCall) bool {
	if len(c.Args) > 0 || len(c.OrderBy) > 0 {
		return false
	}
	return aggregate.Get(c.Func).Reaggregate != ""
}

// zeroCounts makes the counts that have become sums counts again: 0 over no
// rows, and never NULL.
func zeroCounts(before, after *logical.Aggregate) logical.Node {
	fields := logical.OutputFields(after)
	wanted := logical.OutputFields(before)
	exprs, names := make([]logical.Expr, len(fields)), make([]string, len(fields))
	changed := false
	for i := range fields {
		exprs[i], names[i] = logical.ColumnAt(fields, i), wanted[i].Name
		if fields[i].Nullable && !wanted[i].Nullable {
			exprs[i] = &logical.Call{
				Func: "coalesce", Args: []logical.Expr{exprs[i], &logical.Literal{Value: int64(0), DataType: catalog.BigInt}},
				DataType: catalog.BigInt,
			}
			changed = true
		}
	}
	if !changed {
		return after
	}
	return logical.NewProject(after, exprs, names)
}
