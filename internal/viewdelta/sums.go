package viewdelta

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/aggregate"
	"skein/internal/base/coltype"
	"skein/planner"
)

// The phases of aggregates; see aggregate.Phases. Results come from the same accumulators as in an ordinary query, so
// they round and overflow alike.
const (
	partialSum     planner.AggFunc = "sum.state1"
	addPartialSums planner.AggFunc = "sum.merge.state1"
	mergeCounts    planner.AggFunc = "count.merge"
	mergeAverages  planner.AggFunc = "avg.merge"
)

// The total of floats is exact, so that it does not drift. Each result is rounded from it.
const (
	floatTotal       planner.AggFunc = aggregate.ReversibleSum + ".state1"
	floatDifference  planner.AggFunc = aggregate.SignedSum + ".state1"
	addFloatTotals   planner.AggFunc = aggregate.ReversibleSum + ".merge.state1"
	roundFloatTotals planner.AggFunc = aggregate.ReversibleSum + ".merge"
)

// finishers has the functions that differences can maintain, each with the one that computes it from totals. The phases
// among them come from grouping sets.
var finishers = map[planner.AggFunc]planner.AggFunc{
	planner.Count: mergeCounts, "count.state1": mergeCounts, "avg.state2": mergeCounts,
	planner.Sum: "sum.merge", partialSum: addPartialSums, "avg.state1": addPartialSums,
	planner.Avg: mergeAverages, floatTotal: addFloatTotals,
}

// sums maintains an aggregate of counts, sums and averages by differences.
type sums struct {
	// stored is the aggregate with further calls for those totals that it lacks.
	stored *planner.Aggregate
	// totals are the calls from which all others follow: counts and partial sums. The first counts the rows.
	totals []int
}

// sumsOf returns nil if a call of n needs the rows of its group.
func sumsOf(n *planner.Aggregate) *sums {
	s := &sums{stored: &planner.Aggregate{Input: n.Input, GroupBy: n.GroupBy, Calls: slices.Clone(n.Calls)}}
	s.need(planner.Count, -1, catalog.BigInt)
	in := planner.OutputFields(n.Input)
	for _, c := range n.Calls {
		if finishers[c.Func] == "" || !c.Decomposable() {
			return nil
		}
		s.need(planner.Count, s.counted(c.Arg), catalog.BigInt)
		if finishers[c.Func] == mergeCounts {
			continue
		}
		switch dt := in[c.Arg].Type; {
		case arrow.IsFloating(dt.ID()):
			s.need(floatTotal, c.Arg, catalog.Bytea)
		case arrow.IsInteger(dt.ID()), dt.ID() == arrow.DECIMAL128, coltype.IsNumeric(dt):
			s.need(partialSum, c.Arg, aggregate.Get(partialSum).Result([]arrow.DataType{dt}))
		default:
			return nil
		}
	}
	return s
}

func (s *sums) hasFloats() bool {
	return slices.ContainsFunc(s.stored.Calls, func(c planner.AggCall) bool { return c.Func == floatTotal })
}

// counted returns the argument of the count of a column's values, which is -1 if each row has one.
func (s *sums) counted(arg int) int {
	if arg >= 0 && planner.OutputFields(s.stored.Input)[arg].Nullable {
		return arg
	}
	return -1
}

func (s *sums) find(f planner.AggFunc, arg int) int {
	return slices.IndexFunc(s.stored.Calls, func(c planner.AggCall) bool { return c.Func == f && c.Arg == arg })
}

func (s *sums) need(f planner.AggFunc, arg int, result arrow.DataType) {
	if s.find(f, arg) < 0 {
		s.stored.Calls = append(s.stored.Calls, planner.AggCall{Func: f, Arg: arg, DataType: result, Name: string(f)})
	}
	if at := s.find(f, arg); !slices.Contains(s.totals, at) {
		s.totals = append(s.totals, at)
	}
}

// column returns the position of a total in a row of keys and totals.
func (s *sums) column(f planner.AggFunc, arg int) int {
	return len(s.stored.GroupBy) + slices.Index(s.totals, s.find(f, arg))
}

// addCounts sums a BIGINT column. Unlike sum, it is never NULL.
func addCounts(column int) planner.AggCall {
	return planner.AggCall{Func: mergeCounts, Arg: column, DataType: catalog.BigInt, Name: "count"}
}

// addUp groups rows of keys and totals. sum is the function for the exact numbers, and floats that for the floats.
func (s *sums) addUp(rows planner.Node, sum, floats planner.AggFunc) *planner.Aggregate {
	keys := len(s.stored.GroupBy)
	out := &planner.Aggregate{Input: rows, GroupBy: span(0, keys)}
	for i, c := range pick(s.stored.Calls, s.totals) {
		total := planner.AggCall{Func: sum, Arg: keys + i, DataType: c.DataType, Name: "sum"}
		switch c.Func {
		case planner.Count:
			total = addCounts(keys + i)
		case floatTotal:
			if total.Func = floats; floats == floatDifference {
				total.Args = []int{keys} // the weight
			}
		}
		out.Calls = append(out.Calls, total)
	}
	return out
}

// ofDelta returns the keys of the groups that a delta of the input touches, and the differences of their totals.
func (s *sums) ofDelta(delta planner.Node) planner.Node {
	all := columns(delta)
	weight, in := all[0], all[1:]
	values := pick(in, s.stored.GroupBy)
	for _, c := range pick(s.stored.Calls, s.totals) {
		switch {
		case c.Arg < 0:
			values = append(values, weight)
		case c.Func == planner.Count:
			values = append(values, ifElse(isNull(in[c.Arg]), bigint(0), weight))
		case c.Func == floatTotal:
			values = append(values, in[c.Arg])
		default:
			v := negatable(in[c.Arg])
			values = append(values, ifElse(positive(weight), v, opposite(v)))
		}
	}
	return s.addUp(project(delta, values), partialSum, floatDifference)
}

// classes returns the further keys by which the numerics that are summed must be grouped. A sum has the greatest scale of
// its values, and nothing can be subtracted from NaN or an infinity. So each scale and each special value is a group,
// which ends with its last row.
func (s *sums) classes(in []planner.Expr) (keys []planner.Expr) {
	for _, c := range pick(s.stored.Calls, s.totals) {
		if c.Func == partialSum && coltype.IsNumeric(in[c.Arg].Type()) {
			v := in[c.Arg]
			class := ifElse(isNull(scaleOf(v)), negatable(v), &planner.Cast{Arg: scaleOf(v), DataType: coltype.Numeric})
			keys = append(keys, class)
		}
	}
	return keys
}

// scaleOf returns the scale of a numeric, which is NULL for NaN and the infinities.
func scaleOf(v planner.Expr) planner.Expr {
	return &planner.Call{Func: "scale", Args: list(negatable(v)), DataType: catalog.Integer, Null: true}
}

// opposite returns what takes a value out of a sum. A sum of infinities of one sign stays as it is.
func opposite(v planner.Expr) planner.Expr {
	if coltype.IsNumeric(v.Type()) {
		return ifElse(isNull(scaleOf(v)), v, negated(v))
	}
	return negated(v)
}

// negatable widens an integer, whose smallest value has no opposite. Its partial sum keeps its type.
// A numeric loses its declared precision.
func negatable(v planner.Expr) planner.Expr {
	if t, ok := v.Type().(*coltype.NumericType); ok && t.Precision > 0 {
		return &planner.Cast{Arg: v, DataType: coltype.Numeric}
	}
	switch v.Type().ID() {
	case arrow.INT16, arrow.INT32:
		return &planner.Cast{Arg: v, DataType: catalog.BigInt}
	case arrow.INT64:
		return &planner.Cast{Arg: v, DataType: catalog.Decimal(19, 0)}
	}
	return v
}

// add returns the new stored rows of some groups, given their old ones and the result of ofDelta.
func (s *sums) add(old, differences planner.Node) planner.Node {
	keys, stored := len(s.stored.GroupBy), columns(old)
	added := s.addUp(union(project(old, stored[:keys], pick(stored[keys:], s.totals)), differences), addPartialSums, addFloatTotals)
	sumOf := map[int]int{} // the column of added with the partial sum of each argument
	for i, c := range pick(s.stored.Calls, s.totals) {
		switch c.Func {
		case partialSum:
			sumOf[c.Arg] = keys + i
		case floatTotal:
			sumOf[c.Arg] = keys + len(added.Calls)
			added.Calls = append(added.Calls, planner.AggCall{Func: roundFloatTotals, Arg: keys + i, DataType: catalog.Double, Name: "sum"})
		}
	}
	totals, values := planner.Node(added), columns(added)
	if keys > 0 {
		totals = filter(totals, positive(values[keys]))
	}
	for arg, at := range sumOf { // The sum of no values is NULL, not 0.
		values[at] = ifElse(positive(values[s.column(planner.Count, s.counted(arg))]), values[at], null(values[at].Type()))
	}
	return s.finish(project(totals, values), sumOf)
}

// finish computes the stored calls from one row of totals for each group.
func (s *sums) finish(totals planner.Node, sumOf map[int]int) planner.Node {
	out := &planner.Aggregate{Input: totals, GroupBy: span(0, len(s.stored.GroupBy))}
	for _, c := range s.stored.Calls {
		count := s.column(planner.Count, s.counted(c.Arg))
		finish := planner.AggCall{Func: finishers[c.Func], Arg: sumOf[c.Arg], DataType: c.DataType, Name: c.Name}
		switch finish.Func {
		case mergeCounts:
			finish.Arg = count
		case mergeAverages:
			finish.Args = []int{count}
		case addFloatTotals:
			finish.Arg = s.column(floatTotal, c.Arg)
		}
		out.Calls = append(out.Calls, finish)
	}
	return out
}
