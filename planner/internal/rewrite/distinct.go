package rewrite

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
)

// splitDistinct replaces DISTINCT aggregates by two levels of plain ones, which have partial states. The lower level
// also groups by the value, and the upper level aggregates those groups. It applies if all DISTINCT calls read one
// column and the other calls can be split into phases. A mode of that column becomes the value of the largest group.
func splitDistinct(e *estimates, root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		if a, ok := n.(*logical.Aggregate); ok && !listsValues(e, a) {
			return twoLevels(a)
		}
		return n
	})
}

// listsValues reports whether one operator counts the distinct values faster than two levels. It lists
// the values of each group, which needs no table of all pairs. With very few groups most cores would wait.
func listsValues(e *estimates, a *logical.Aggregate) bool {
	at := slices.IndexFunc(a.Calls, readsGroups)
	other := func(c logical.AggCall) bool { return readsGroups(c) && c.Func != logical.Count }
	if at < 0 || len(a.GroupBy) == 0 || slices.ContainsFunc(a.Calls, other) || !e.on(rules.ListDistinct) {
		return false
	}
	value, in := a.Calls[at].Arg, e.of(a.Input)
	width := coltype.Of(catalog.PhysicalType(logical.OutputFields(a.Input)[value].Type)).Width
	if e.err != nil || width == 0 || width > 8 {
		return false
	}
	groups, pairs := in.KnownGroups(a.GroupBy), in.KnownGroups(append(slices.Clone(a.GroupBy), value))
	// With several workers, all rows move to the worker of their group. Two levels would move about as many if a worker
	// seldom sees a pair twice.
	if workers := uint64(e.cluster.workers()); workers > 1 && (pairs < in.Rows/workers/2 || groups/workers < 2*threshold.ListedGroups.Uint()) {
		return false
	}
	return groups >= threshold.ListedGroups.Uint() && pairs >= threshold.ListedPairs.Uint()
}

func isDistinct(c logical.AggCall) bool {
	return c.Distinct && !aggregate.Get(c.Func).IgnoresDuplicates
}

func isMode(c logical.AggCall) bool {
	return c.Func == "mode" && !c.Distinct && len(c.OrderBy) == 1 && c.OrderBy[0].Column == c.Arg
}

// readsGroups reports whether the upper level computes a call from the values of the groups.
func readsGroups(c logical.AggCall) bool { return isDistinct(c) || isMode(c) }

// hasTwoLevels reports whether a call becomes one with a partial state if its rows are first grouped by their value.
func hasTwoLevels(c logical.AggCall) bool {
	return isMode(c) || isDistinct(c) && len(c.Args) == 0 && len(c.OrderBy) == 0 && aggregate.Get(c.Func).Holistic == nil
}

// twoLevels returns the two-level form of an aggregate, or the aggregate if it has none.
func twoLevels(a *logical.Aggregate) logical.Node {
	value := -1
	for _, c := range a.Calls {
		if !readsGroups(c) {
			continue
		}
		if value >= 0 && value != c.Arg || !hasTwoLevels(c) {
			return a
		}
		value = c.Arg
	}
	if value < 0 {
		return a
	}
	others := &logical.Aggregate{
		Input: a.Input, GroupBy: append(slices.Clone(a.GroupBy), value), Calls: slices.DeleteFunc(slices.Clone(a.Calls), readsGroups),
	}
	inner, merges := others.InPhases()
	if inner == nil {
		return a
	}
	// The group of NULL has the count 0, so it is the mode only if it is alone.
	size := logical.SortKey{Column: logical.OutputWidth(inner), Descending: true}
	if slices.ContainsFunc(a.Calls, isMode) {
		inner.Calls = append(inner.Calls, logical.AggCall{Func: logical.Count, Arg: value, DataType: catalog.BigInt, Name: "frequency"})
	}
	outer := &logical.Aggregate{Input: inner}
	for g := range a.GroupBy {
		outer.GroupBy = append(outer.GroupBy, g)
	}
	for _, c := range a.Calls {
		if isMode(c) {
			tie := c.OrderBy[0]
			tie.Column = len(a.GroupBy)
			outer.Calls = append(outer.Calls, logical.AggCall{Func: "first", Arg: tie.Column, OrderBy: []logical.SortKey{size, tie}, DataType: c.DataType, Name: c.Name})
		} else if isDistinct(c) {
			outer.Calls = append(outer.Calls, logical.AggCall{Func: c.Func, Arg: len(a.GroupBy), DataType: c.DataType, Name: c.Name})
		} else {
			outer.Calls, merges = append(outer.Calls, merges[0]), merges[1:]
		}
	}
	return outer
}
