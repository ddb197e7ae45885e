package viewdelta

import (
	"slices"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
)

// tieCounters has the function that finds each kind of extreme together with the number of its rows.
var tieCounters = map[aggregate.Extremum]planner.AggFunc{aggregate.Minimum: aggregate.MinTies, aggregate.Maximum: aggregate.MaxTies}

// tie has the stored columns of an extreme and of the number of rows that have it.
type tie struct{ value, count int }

// countTies makes the minima and maxima among the first calls count their rows, if their types allow it. Those that come
// from metadata are found again sooner than their rows are counted.
func (x *extremes) countTies(own int, fromMetadata bool) {
	keys, in := len(x.stored.GroupBy), planner.OutputFields(x.stored.Input)
	for i, c := range x.stored.Calls {
		switch counter := tieCounters[aggregate.Get(whole(c.Func)).Extremum]; {
		case counter != "" && i >= own: // The key of an arg_max stays as long as its row.
		case counter == "" || fromMetadata || !aggregate.HasCountableTies(in[c.Arg].Type):
			x.uncounted = append(x.uncounted, i)
		default:
			t := tie{value: keys + i, count: keys + len(x.stored.Calls)}
			x.stored.Calls[i].Func, x.stored.Calls[i].Distinct = counter+".state1", false
			x.stored.Calls = append(x.stored.Calls, planner.AggCall{Func: counter + ".state2", Arg: c.Arg, DataType: catalog.BigInt, Name: "ties"})
			x.merges[i] = planner.AggCall{Func: counter + ".merge.state1", Arg: t.value, Args: []int{t.count}, DataType: c.DataType, Name: c.Name}
			x.merges = append(x.merges, planner.AggCall{Func: counter + ".merge.state2", Arg: t.value, Args: []int{t.count}, DataType: catalog.BigInt, Name: "ties"})
			x.ties = append(x.ties, t)
		}
	}
}

// readsMetadata reports whether segments can answer n without their rows.
func readsMetadata(n *planner.Aggregate) bool {
	input := n.Input
	if p, ok := input.(*planner.Project); ok && !slices.ContainsFunc(p.Exprs, func(e planner.Expr) bool { return !isColumn(e) }) {
		input = p.Input
	}
	scan, ok := input.(*planner.Scan)
	return ok && scan.Filter == nil && len(n.GroupBy) == 0 && !slices.ContainsFunc(n.Calls, func(c planner.AggCall) bool {
		return c.Distinct || c.Func != planner.Count && c.Func != planner.Min && c.Func != planner.Max
	})
}

// deletedTies returns stored rows that take the deleted rows of a delta out of the counts, or nil if nothing is counted.
func (x *extremes) deletedTies(delta planner.Node) planner.Node {
	if x.ties == nil {
		return nil
	}
	deleted := over(x.stored, unweighted(filter(delta, not(positive(columns(delta)[0])))))
	all, values := columns(deleted), nulls(planner.OutputFields(deleted))
	copy(values, all[:len(x.stored.GroupBy)])
	for _, t := range x.ties {
		values[t.value], values[t.count] = all[t.value], negated(all[t.count])
	}
	return project(deleted, values)
}

// exhausted returns the merged groups with an extreme that no row has any longer.
func (x *extremes) exhausted(merged planner.Node) planner.Node {
	all := columns(merged)
	var conditions []planner.Expr
	for _, t := range x.ties {
		conditions = append(conditions, planner.And(not(isNull(all[t.value])), not(positive(all[t.count]))))
	}
	return filter(merged, planner.Or(conditions...))
}
