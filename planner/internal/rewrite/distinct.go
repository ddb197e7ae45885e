package rewrite

import (
	"slices"

	"skein/internal/aggregate"
	"skein/planner/internal/logical"
)

// splitDistinct replaces aggregates over distinct values by two levels of plain
// ones, which can be computed from partial states: rows are grouped by the value
// too, then the groups are folded. It applies when all distinct calls are over
// one column and the others have phases.
func splitDistinct(root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		if a, ok := n.(*logical.Aggregate); ok {
			return twoLevels(a)
		}
		return n
	})
}

func isDistinct(c logical.AggCall) bool {
	return c.Distinct && !aggregate.Get(c.Func).IgnoresDuplicates
}

// twoLevels returns the two-level form of an aggregate, or the aggregate if it has none.
func twoLevels(a *logical.Aggregate) logical.Node {
	value := -1
	for _, c := range a.Calls {
		if !isDistinct(c) {
			continue
		}
		if len(c.Args) > 0 || len(c.OrderBy) > 0 || value >= 0 && value != c.Arg || aggregate.Get(c.Func).Holistic != nil {
			return a
		}
		value = c.Arg
	}
	if value < 0 {
		return a
	}
	others := &logical.Aggregate{
		Input: a.Input, GroupBy: append(slices.Clone(a.GroupBy), value), Calls: slices.DeleteFunc(slices.Clone(a.Calls), isDistinct),
	}
	inner, merges := others.InPhases()
	if inner == nil {
		return a
	}
	outer := &logical.Aggregate{Input: inner}
	for g := range a.GroupBy {
		outer.GroupBy = append(outer.GroupBy, g)
	}
	for _, c := range a.Calls {
		if isDistinct(c) {
			outer.Calls = append(outer.Calls, logical.AggCall{Func: c.Func, Arg: len(a.GroupBy), DataType: c.DataType, Name: c.Name})
		} else {
			outer.Calls, merges = append(outer.Calls, merges[0]), merges[1:]
		}
	}
	return outer
}
