package viewdelta

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

// sumsDistinct reports whether c is a count, sum or average of distinct values.
func sumsDistinct(c planner.AggCall) bool { return c.Distinct && finishers[c.Func] != "" }

func withoutDistinct(calls []planner.AggCall) []planner.AggCall {
	calls = slices.Clone(calls)
	for i, c := range calls {
		calls[i].Distinct = c.Distinct && !sumsDistinct(c)
	}
	return calls
}

// splitDistinct adds a stage for each argument of DISTINCT, which counts the rows of each value in each group. It returns
// an aggregate of the union of those stages and the input. Each call reads columns that are NULL in the other branches.
func (a *analyzer) splitDistinct(n *planner.Aggregate) *planner.Aggregate {
	if !slices.ContainsFunc(n.Calls, sumsDistinct) {
		return n
	}
	in, keys, calls := columns(n.Input), len(n.GroupBy), withoutDistinct(n.Calls)
	type source struct {
		column   int // -1 for count(*)
		distinct bool
	}
	var sources []source
	for i, c := range n.Calls {
		calls[i] = mapArguments(calls[i], func(column int) int {
			s := source{column, sumsDistinct(c)}
			if !slices.Contains(sources, s) {
				sources = append(sources, s)
			}
			return keys + slices.Index(sources, s)
		})
	}
	var blank, plain []planner.Expr
	for _, s := range sources {
		if s.column < 0 {
			blank, plain = append(blank, null(catalog.Boolean)), append(plain, planner.BoolLiteral(true))
		} else {
			blank, plain = append(blank, null(in[s.column].Type())), append(plain, in[s.column])
		}
	}
	var branches []planner.Node
	for i, s := range sources {
		if s.distinct {
			values := a.addAggregate(&planner.Aggregate{Input: project(n.Input, pick(in, n.GroupBy), plain[i:i+1]), GroupBy: span(0, keys+1)})
			values.inner, plain[i] = true, blank[i]
			own := columns(values.node)
			branches = append(branches, project(values.node, own[:keys], blank[:i], own[keys:], blank[i+1:]))
		}
	}
	if len(branches) < len(sources) {
		branches = append(branches, project(n.Input, pick(in, n.GroupBy), plain))
	}
	return &planner.Aggregate{Input: union(branches...), GroupBy: span(0, keys), Calls: calls}
}
