package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// Eager aggregation, as in Yan and Larson, "Eager Aggregation and Lazy Aggregation" (VLDB
// 1995): an aggregate over a join first computes partial states on the input that has its
// arguments. The join and the aggregate then see one row per group of that input.

// aggregateEagerly applies eager aggregation where the estimates favour it: to
// aggregates, and to the right input of a join that only asks for a match.
func aggregateEagerly(e *estimates, root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		switch n := n.(type) {
		case *logical.Aggregate:
			if e.on(rules.RedundantDistinct) && len(n.Calls) == 0 && len(n.GroupBy) > 0 && distinctIn(n.Input, n.GroupBy) {
				return logical.SelectColumns(n.Input, n.GroupBy)
			}
			return eager(e, n)
		case *logical.Join:
			return withFewerKeys(e, n)
		}
		return n
	})
}

// withFewerKeys removes duplicates within the right input of a semi, anti or mark join.
func withFewerKeys(e *estimates, j *logical.Join) logical.Node {
	if !isExistenceJoin(j.Kind) || j.Residual != nil {
		return j
	}
	keys := &logical.Aggregate{Input: j.Right}
	for _, k := range j.On {
		keys.GroupBy = append(keys.GroupBy, k.Right)
	}
	fewer := eager(e, keys)
	if fewer == keys {
		return j
	}
	out := &logical.Join{Kind: j.Kind, Left: j.Left, Right: fewer.Input, On: slices.Clone(j.On)}
	for i := range out.On {
		out.On[i].Right = fewer.GroupBy[i]
	}
	return out
}

func eager(e *estimates, a *logical.Aggregate) *logical.Aggregate {
	in, inputs := underProjection(a.Input)
	join, ok := in.(*logical.Join)
	if !ok || !e.on(rules.EagerAggregation) || join.Kind != logical.InnerJoin && join.Kind != logical.CrossJoin && join.Kind != logical.LeftJoin ||
		slices.ContainsFunc(slices.Concat(logical.NodeExprs(a.Input), logical.NodeExprs(join)), logical.IsVolatile) {
		return a
	}
	joined := e.rows(join)
	if !large(joined) {
		return a
	}
	out := a
	for side := range 2 {
		s := splitAtJoin(a, inputs, join, side)
		if s == nil {
			continue
		}
		text, rows, reduction := addsText(a, inputs, s), e.rows(s.lower.Input), threshold.EagerReduction
		if text || s.groupsByJoinKey() {
			reduction = threshold.EagerTextReduction
		}
		groups := e.rows(s.lower)
		// A join that multiplies rows costs more than grouping its input, even if no text is involved.
		pairs := cost.ToCount(float64(joined) * float64(groups) / float64(max(rows, 1)))
		multiplies := reduces(joined, cost.SaturatingAdd(rows, pairs), threshold.EagerTextReduction)
		states := groups
		// Each worker may send a state of each group. That is not worth avoiding text with few values, which has codes.
		if workers := workersOf(s.lower.Input, e.cluster.workers()); workers > 1 && !s.groupsByJoinKey() &&
			(!text || e.rows(join.Inputs()[1-side]) <= threshold.DictionaryEntries.Uint()) {
			states, reduction = cost.SaturatingMul(groups, uint64(workers)), threshold.EagerReduction
		}
		if !multiplies && s.outgrowsCaches(e, groups) {
			continue
		}
		if multiplies || len(a.GroupBy) > 0 && reduces(min(joined, rows), states, reduction) {
			return s.finish(eager(e, s.lower))
		}
		// Estimates do not see that keys are correlated. A partial aggregate costs little if
		// it finds no duplicates, because it then stops grouping.
		if text && len(s.lower.Calls) == 0 && rows >= joined/2 && rows/2 <= joined && rows > e.rows(join.Inputs()[1-side]) && hasFixedKeys(s.lower) {
			s.lower.Partial = true
			out = s.finish(s.lower)
		}
	}
	return out
}

// sketchWeight is about how many plain states take the memory of one sketch.
const sketchWeight = 256

// outgrowsCaches reports whether only the lower aggregate would have a table too large for the CPU's caches, and for the query
// cache. A lookup in the small other input and then in the few final groups is faster than one in such a table.
func (s *joinSplit) outgrowsCaches(e *estimates, groups uint64) bool {
	size := groups
	if slices.ContainsFunc(s.whole.Calls, func(c logical.AggCall) bool { return c.Func == "approx_count_distinct" }) {
		size = cost.SaturatingMul(groups, sketchWeight)
	}
	otherIsSmall := e.rows(s.join.Inputs()[1-s.side]) <= threshold.EagerSmallInput.Uint()
	return size > threshold.EagerGroups.Uint() && otherIsSmall && reduces(groups, e.rows(s.whole), threshold.EagerReduction)
}

// addsText reports whether a group key is text that needs the other input of the join.
func addsText(a *logical.Aggregate, inputs []logical.Expr, s *joinSplit) bool {
	return slices.ContainsFunc(a.GroupBy, func(g int) bool {
		return inputs[g].Type().ID() == arrow.STRING && !logical.ColumnsWithin(inputs[g], s.low, s.high)
	})
}

// groupsByJoinKey reports whether the only group key is the only key of the join. The lower
// aggregate then does the work of the whole one, and the join sees a row per group.
func (s *joinSplit) groupsByJoinKey() bool {
	if len(s.whole.GroupBy) != 1 || len(s.join.On) != 1 || len(s.keys) != 1 {
		return false
	}
	c, ok := s.inputs[s.whole.GroupBy[0]].(*logical.Column)
	return ok && (c.Index == s.join.On[0].Left || c.Index == logical.OutputWidth(s.join.Left)+s.join.On[0].Right)
}

func hasFixedKeys(a *logical.Aggregate) bool {
	return !slices.ContainsFunc(logical.OutputFields(a)[:len(a.GroupBy)], func(f arrow.Field) bool {
		_, fixed := f.Type.(arrow.FixedWidthDataType)
		return !fixed
	})
}

// joinSplit is an aggregate divided into one below a join and one above it.
type joinSplit struct {
	whole     *logical.Aggregate
	inputs    []logical.Expr // the input columns of whole, over the output of the join
	join      *logical.Join
	side      int
	low, high int // the join's columns that come from side
	keys      []int
	lower     *logical.Aggregate
	// sources has, for each call of whole, the calls of merges that stand for it: one, one for
	// each result of its CASE, or none if it stays above the join. -1 is a result of NULL.
	sources [][]int
	choices []*logical.Case // of each call; nil if its arguments are computed below the join
	merges  []logical.AggCall
}

// computes reports whether e may move below the join, where it also meets rows without a match.
func (s *joinSplit) computes(e logical.Expr) bool {
	if _, column := e.(*logical.Column); s.nullExtends() && !column { // only a column is sure to be NULL in a NULL-extended row
		return false
	}
	return logical.ColumnsWithin(e, s.low, s.high) && !logical.CanFail(e)
}

// nullExtends reports whether the join may extend the side with NULLs. Such a row has no state, so the calls must skip
// it.
func (s *joinSplit) nullExtends() bool { return s.join.Kind == logical.LeftJoin && s.side == 1 }

func skipsNulls(c logical.AggCall) bool {
	return c.Arg >= 0 && slices.Contains([]logical.AggFunc{logical.Count, logical.Sum, logical.Avg, logical.Min, logical.Max}, c.Func)
}

// results lists the values among which a CASE chooses.
func results(c *logical.Case) []logical.Expr {
	var out []logical.Expr
	for _, w := range c.Whens {
		out = append(out, w.Then)
	}
	return append(out, c.Else)
}

func isNull(e logical.Expr) bool {
	l, ok := e.(*logical.Literal)
	return ok && l.Value == nil
}

// choice returns e if it is a CASE whose results can all be aggregated below the join.
func (s *joinSplit) choice(e logical.Expr) *logical.Case {
	c, ok := e.(*logical.Case)
	if !ok || !slices.ContainsFunc(results(c), func(r logical.Expr) bool { return !isNull(r) }) ||
		slices.ContainsFunc(results(c), func(r logical.Expr) bool { return !s.computes(r) || !arrow.TypeEqual(r.Type(), c.DataType) }) {
		return nil
	}
	return c
}

// splitAtJoin divides a at one input of the join. It returns nil if that would change the result.
func splitAtJoin(a *logical.Aggregate, inputs []logical.Expr, join *logical.Join, side int) *joinSplit {
	bounds := sidesOf(join)
	s := &joinSplit{whole: a, inputs: inputs, join: join, side: side, low: bounds[side], high: bounds[side+1]}
	fields, above := logical.OutputFields(join), logical.OutputFields(a.Input)
	needed := make([]bool, len(fields)) // above the lower aggregate
	logical.MarkColumns(join.Residual, needed)
	for _, k := range join.On {
		needed[s.low+[]int{k.Left, k.Right}[side]] = true
	}
	for _, g := range a.GroupBy {
		logical.MarkColumns(inputs[g], needed)
	}
	var args []logical.Expr
	var argNames []string
	argument := func(e logical.Expr, name string) int {
		at := indexOf(args, e)
		if at < 0 {
			at, args, argNames = len(args), append(args, e), append(argNames, name)
		}
		return at
	}
	var calls []logical.AggCall // over args
	for _, call := range a.Calls {
		if s.nullExtends() && !skipsNulls(call) {
			return nil
		}
		var sources []int
		var choice *logical.Case
		if columns := logical.CallColumns(&call); !slices.ContainsFunc(columns, func(c int) bool { return !s.computes(inputs[c]) }) {
			moved := make([]int, len(inputs))
			for _, c := range columns {
				moved[c] = argument(inputs[c], above[c].Name)
			}
			sources, calls = []int{len(calls)}, append(calls, logical.RemapCall(call, moved))
		} else if choice = s.choice(inputs[call.Arg]); choice != nil && len(columns) == 1 {
			for _, w := range choice.Whens {
				logical.MarkColumns(w.Cond, needed)
			}
			for _, r := range results(choice) {
				if isNull(r) {
					sources = append(sources, -1)
					continue
				}
				part := call
				part.Arg = argument(r, above[call.Arg].Name)
				sources, calls = append(sources, len(calls)), append(calls, part)
			}
		} else if aggregate.Get(call.Func).IgnoresDuplicates && len(columns) == 1 {
			logical.MarkColumns(inputs[call.Arg], needed)
		} else {
			return nil
		}
		s.sources, s.choices = append(s.sources, sources), append(s.choices, choice)
	}
	var exprs []logical.Expr // the input of the lower aggregate: keys, then arguments
	var names []string
	own := logical.OutputFields(join.Inputs()[side])
	for c := s.low; c < s.high; c++ {
		if needed[c] {
			if !logical.IdenticalIfEqual(fields[c].Type) {
				return nil
			}
			s.keys, exprs, names = append(s.keys, c), append(exprs, logical.ColumnAt(own, c-s.low)), append(names, fields[c].Name)
		}
	}
	if s.keys == nil { // without keys, there is a group even for no rows
		return nil
	}
	for _, e := range args {
		exprs = append(exprs, logical.ShiftColumns(e, -s.low))
	}
	below := &logical.Aggregate{Input: logical.NewProject(join.Inputs()[side], exprs, append(names, argNames...)), GroupBy: sequence(0, len(s.keys))}
	for _, call := range calls {
		below.Calls = append(below.Calls, logical.RemapCall(call, sequence(len(s.keys), len(args))))
	}
	s.lower, s.merges = below.InPhases()
	if s.lower == nil {
		return nil
	}
	return s
}

// finish puts the join and the upper aggregate on a node with the output of s.lower.
func (s *joinSplit) finish(lower logical.Node) *logical.Aggregate {
	position := sequence(0, logical.OutputWidth(s.join)) // of a needed column in the new join
	for c := s.high; c < len(position); c++ {
		position[c] += s.low + logical.OutputWidth(lower) - s.high
	}
	for i, c := range s.keys {
		position[c] = s.low + i
	}
	inputs, width := s.join.Inputs(), logical.OutputWidth(s.join.Left)
	inputs[s.side] = lower
	rejoined := &logical.Join{Kind: s.join.Kind, Left: inputs[0], Right: inputs[1], Residual: logical.Remap(s.join.Residual, position)}
	for _, k := range s.join.On {
		k.Left, k.Right = position[k.Left], position[width+k.Right]-logical.OutputWidth(inputs[0])
		rejoined.On = append(rejoined.On, k)
	}
	var exprs []logical.Expr
	var names []string
	add := func(e logical.Expr, name string) int {
		exprs, names = append(exprs, e), append(names, name)
		return len(exprs) - 1
	}
	upper, above, joined := &logical.Aggregate{}, logical.OutputFields(s.whole.Input), logical.OutputFields(rejoined)
	for _, g := range s.whole.GroupBy {
		upper.GroupBy = append(upper.GroupBy, add(logical.Remap(s.inputs[g], position), above[g].Name))
	}
	// state returns the nth state column of a merge.
	state := func(merge, nth int) *logical.Column {
		return logical.ColumnAt(joined, s.low+logical.CallColumns(&s.merges[merge])[nth])
	}
	moved := make([]int, logical.OutputWidth(lower))
	for c := len(s.keys); c < len(moved); c++ {
		moved[c] = add(logical.ColumnAt(joined, s.low+c), joined[s.low+c].Name)
	}
	for i, call := range s.whole.Calls {
		switch sources, choice := s.sources[i], s.choices[i]; {
		case sources == nil:
			call.Arg = add(logical.Remap(s.inputs[call.Arg], position), above[call.Arg].Name)
		case choice == nil:
			call = logical.RemapCall(s.merges[sources[0]], moved)
		default: // the CASE now chooses among states
			first, chosen := slices.Max(sources), make([]int, len(moved))
			for nth, c := range logical.CallColumns(&s.merges[first]) {
				null := &logical.Literal{DataType: state(first, nth).DataType}
				states := &logical.Case{DataType: null.DataType}
				for r, source := range sources {
					states.Else = null
					if source >= 0 {
						states.Else = state(source, nth)
					}
					if r < len(choice.Whens) {
						states.Whens = append(states.Whens, logical.When{Cond: logical.Remap(choice.Whens[r].Cond, position), Then: states.Else})
					}
				}
				chosen[c] = add(states, above[call.Arg].Name)
			}
			call = logical.RemapCall(s.merges[first], chosen)
		}
		upper.Calls = append(upper.Calls, call)
	}
	upper.Input = logical.NewProject(rejoined, exprs, names)
	return upper
}
