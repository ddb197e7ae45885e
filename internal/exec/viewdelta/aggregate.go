package viewdelta

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
)

// grouping maintains an aggregate without the old rows of its groups.
type grouping struct {
	sums     *sums
	extremes *extremes // nil if there are none
	// stored has the aggregate's own calls, and then the hidden ones of both parts.
	stored *planner.Aggregate
	// sumsAt and extremesAt have the column of stored for each column of that part.
	sumsAt, extremesAt []int
}

// groupingOf returns nil if a call of n needs the rows of its group.
func groupingOf(n *planner.Aggregate) *grouping {
	keys := len(n.GroupBy)
	g := &grouping{stored: withCalls(n, slices.Clone(n.Calls)), sumsAt: span(0, keys), extremesAt: span(0, keys)}
	var additive, chosen []planner.AggCall
	for i, c := range n.Calls {
		if isExtreme(c) {
			chosen, g.extremesAt = append(chosen, c), append(g.extremesAt, keys+i)
		} else {
			additive, g.sumsAt = append(additive, c), append(g.sumsAt, keys+i)
		}
	}
	g.sums = sumsOf(withCalls(n, additive))
	if g.sums == nil {
		return nil
	}
	g.sumsAt = append(g.sumsAt, g.hide(g.sums.stored.Calls[len(additive):])...)
	if chosen != nil {
		g.extremes = extremesOf(withCalls(n, chosen))
		g.extremes.countTies(len(chosen), readsMetadata(n))
		for i, at := range g.extremesAt[keys:] {
			g.stored.Calls[at-keys] = g.extremes.stored.Calls[i]
		}
		g.extremesAt = append(g.extremesAt, g.hide(g.extremes.stored.Calls[len(chosen):])...)
	}
	return g
}

// hide stores further calls, and returns their columns.
func (g *grouping) hide(calls []planner.AggCall) []int {
	first := len(g.stored.GroupBy) + len(g.stored.Calls)
	g.stored.Calls = append(g.stored.Calls, calls...)
	return span(first, first+len(calls))
}

func withCalls(n *planner.Aggregate, calls []planner.AggCall) *planner.Aggregate {
	return &planner.Aggregate{Input: n.Input, GroupBy: n.GroupBy, Calls: calls}
}

// addAggregate returns the stage that has the output of n.
func (a *analyzer) addAggregate(n *planner.Aggregate) *stage {
	if sumsOf(n) == nil {
		if a.asRelease05 || groupingOf(withCalls(n, withoutDistinct(n.Calls))) == nil {
			return a.view.addGroups(n, nil)
		}
		n = a.splitDistinct(withPlainExtremes(n))
	}
	in, g := columns(n.Input), groupingOf(n)
	further := append(variants(pick(in, n.GroupBy)), g.sums.classes(in)...)
	if further == nil {
		return a.view.addGroups(n, g)
	}
	// A group must not keep the key 1.0 when only rows with 1.00 are left. So each variant and class is counted apart first.
	lower, merges := inPhases(&planner.Aggregate{
		Input: project(n.Input, in, further), GroupBy: slices.Concat(n.GroupBy, span(len(in), len(in)+len(further))), Calls: n.Calls,
	})
	a.view.addGroups(lower, groupingOf(lower)).inner = true
	return a.view.addGroups(&planner.Aggregate{Input: lower, GroupBy: span(0, len(n.GroupBy)), Calls: merges}, nil)
}

func (v *View) addGroups(n *planner.Aggregate, g *grouping) *stage {
	s := &stage{node: n, stored: n, keys: span(0, len(n.GroupBy)), inputKeys: n.GroupBy, grouping: g}
	if g != nil {
		s.stored = g.stored
	}
	return v.addStage(s)
}

// inPhases splits an aggregate of sums and extremes into one that computes partial results, and the calls that merge them.
func inPhases(n *planner.Aggregate) (*planner.Aggregate, []planner.AggCall) {
	lower, merges := withCalls(n, slices.DeleteFunc(slices.Clone(n.Calls), isExtreme)).InPhases()
	g := groupingOf(n)
	if g.extremes == nil {
		return lower, merges
	}
	keys := len(n.GroupBy)
	x := extremesOf(withCalls(n, slices.DeleteFunc(slices.Clone(n.Calls), func(c planner.AggCall) bool { return !isExtreme(c) })))
	for i, merge := range x.merges[:len(n.Calls)-len(merges)] {
		merges = slices.Insert(merges, g.extremesAt[keys+i]-keys, mapArguments(merge, func(c int) int { return c + len(lower.Calls) }))
	}
	return withCalls(lower, slices.Concat(lower.Calls, x.stored.Calls)), merges
}

// differences returns a row for each group that a delta touches: its keys, and by how much each of its totals changes.
// It leaves out the groups that are sure to stay as they are.
func (g *grouping) differences(delta planner.Node) planner.Node {
	groups, keys := g.sums.ofDelta(delta), len(g.stored.GroupBy)
	if g.extremes != nil { // A minimum can change while all totals stay the same.
		return groups
	}
	var differs []planner.Expr
	for _, total := range columns(groups)[keys:] {
		if total.Type().ID() == arrow.STRUCT { // a total of wide decimals
			return groups
		}
		differs = append(differs, compare("<>", total, &planner.Cast{Arg: integer(0), DataType: total.Type()}))
	}
	return filter(groups, planner.Or(differs...))
}

// updateGroups returns the new stored rows of the touched groups.
func (p *plan) updateGroups(s *stage, c *stageChange, delta, differences planner.Node) planner.Node {
	g, old := s.grouping, columns(c.removed)
	totals := g.sums.add(project(c.removed, pick(old, g.sumsAt)), differences)
	if g.extremes == nil {
		return totals
	}
	chosen := project(c.removed, pick(old, g.extremesAt))
	if c.grows {
		return g.combine(totals, g.extremes.merge(chosen, unweighted(delta)))
	}
	if g.extremes.uncounted != nil && !p.isNetted(s.input()) { // A row that is inserted and deleted must not become an extreme.
		delta = p.share(net(delta))
	}
	chosen = union(chosen, g.extremes.deletedTies(delta))
	merged := p.once(g.combine(totals, g.extremes.merge(chosen, unweighted(filter(delta, positive(columns(delta)[0]))))))
	c.rescanned = p.share(g.extremes.lost(project(merged, pick(columns(merged), g.extremesAt)), delta))
	again := s.compute(p.rescan(s, c.rescanned))
	if len(s.keys) == 0 { // Such an aggregate has a row even without input.
		again = joinGroups(planner.SemiJoin, again, nil, c.rescanned)
	}
	return union(without(merged, s.keys, c.rescanned), again)
}

// combine makes stored rows of those of the two parts. A group that has lost all its rows has no totals, and ends.
func (g *grouping) combine(totals, chosen planner.Node) planner.Node {
	joined := joinGroups(planner.InnerJoin, totals, span(0, len(g.stored.GroupBy)), chosen)
	all, out := columns(joined), make([]planner.Expr, width(g.stored))
	for i, at := range slices.Concat(g.sumsAt, g.extremesAt) {
		out[at] = all[i]
	}
	return project(joined, out)
}
