package viewdelta

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/internal/types/coltype"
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

// finishers has the functions that differences can maintain, each with the one that computes it from totals. The phases
// among them come from grouping sets.
var finishers = map[planner.AggFunc]planner.AggFunc{
	planner.Count: mergeCounts, "count.state1": mergeCounts, "avg.state2": mergeCounts,
	planner.Sum: "sum.merge", partialSum: addPartialSums, "avg.state1": addPartialSums,
	planner.Avg: mergeAverages,
}

// sums maintains an aggregate of counts, exact sums and averages by differences.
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
		dt := in[c.Arg].Type
		if !arrow.IsInteger(dt.ID()) && dt.ID() != arrow.DECIMAL128 && !coltype.IsNumeric(dt) {
			return nil
		}
		s.need(partialSum, c.Arg, aggregate.Get(partialSum).Result([]arrow.DataType{dt}))
	}
	return s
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

// addUp groups rows of keys and totals. sum is the function for the totals that are no counts.
func (s *sums) addUp(rows planner.Node, sum planner.AggFunc) planner.Node {
	keys := len(s.stored.GroupBy)
	out := &planner.Aggregate{Input: rows, GroupBy: span(0, keys)}
	for i, c := range pick(s.stored.Calls, s.totals) {
		if c.Func == planner.Count {
			out.Calls = append(out.Calls, addCounts(keys+i))
		} else {
			out.Calls = append(out.Calls, planner.AggCall{Func: sum, Arg: keys + i, DataType: c.DataType, Name: "sum"})
		}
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
		default:
			v := negatable(in[c.Arg])
			values = append(values, ifElse(positive(weight), v, opposite(v)))
		}
	}
	return s.addUp(project(delta, values), partialSum)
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
	totals := s.addUp(union(project(old, stored[:keys], pick(stored[keys:], s.totals)), differences), addPartialSums)
	values := columns(totals)
	if keys > 0 { // A group ends when its first total, the number of rows, is 0. Without GROUP BY, the only row stays.
		totals = filter(totals, positive(values[keys]))
	}
	for i, c := range pick(s.stored.Calls, s.totals) {
		if c.Func == partialSum { // The sum of no values is NULL, not 0.
			values[keys+i] = ifElse(positive(values[s.column(planner.Count, s.counted(c.Arg))]), values[keys+i], null(c.DataType))
		}
	}
	// Each group has one row by now. This aggregate only computes the stored calls from its totals.
	out := &planner.Aggregate{Input: project(totals, values), GroupBy: span(0, keys)}
	for _, c := range s.stored.Calls {
		count := s.column(planner.Count, s.counted(c.Arg))
		finish := planner.AggCall{Func: finishers[c.Func], Arg: count, DataType: c.DataType, Name: c.Name}
		if finish.Func != mergeCounts {
			finish.Arg = s.column(partialSum, c.Arg)
		}
		if finish.Func == mergeAverages {
			finish.Args = []int{count}
		}
		out.Calls = append(out.Calls, finish)
	}
	return out
}
