package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// groupingRef is GROUPING(...) until its group is known.
type groupingRef struct{ args []planner.Expr }

func (g *groupingRef) Type() arrow.DataType { return catalog.Integer }

func (g *groupingRef) Nullable() bool { return false }

func (g *groupingRef) String() string { return "grouping" }

func (g *groupingRef) Equal(other planner.Expr) bool {
	y, ok := other.(*groupingRef)
	return ok && slices.EqualFunc(g.args, y.args, planner.EqualExpr)
}

func (g *groupingRef) Rebuild(replace func(planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	args, err := ir.RebuildList(g.args, replace)
	return &groupingRef{args}, err
}

// groupingValue returns the value of GROUPING: a bit for each argument that a row's grouping set lacks.
func (g *grouping) groupingValue(r *groupingRef) (planner.Expr, error) {
	keys := make([]int, len(r.args))
	for i, a := range r.args {
		keys[i] = g.keyOf(a)
		if keys[i] < 0 {
			keys[i] = slices.IndexFunc(g.keys, func(k planner.Expr) bool { return holdsConstant(k, a) })
		}
		if keys[i] < 0 {
			return nil, g.b.ErrorAt(sqlstate.GroupingError, g.b.LocationOf(a), "arguments of GROUPING must be expressions of GROUP BY")
		}
	}
	if g.sets == nil {
		return integer(0), nil
	}
	var sum planner.Expr
	for i, k := range keys {
		bit := g.ifGrouped(k, g.setColumn(len(g.keys)), integer(0), integer(1<<(len(keys)-1-i)))
		if sum == nil {
			sum = bit
		} else {
			sum = &planner.Call{Func: "+", Args: []planner.Expr{sum, bit}, DataType: catalog.Integer}
		}
	}
	return sum, nil
}

func integer(i int) *planner.Literal {
	return &planner.Literal{Value: int64(i), DataType: catalog.Integer}
}

func (g *grouping) setColumn(at int) *planner.Column {
	return &planner.Column{Index: at, Name: "grouping_set", DataType: catalog.Integer}
}

// ifGrouped returns an expression that chooses between two values by whether a row's grouping set has a key. The column
// set holds the number of the row's set. The cost per row does not depend on the number of sets.
func (g *grouping) ifGrouped(key int, set *planner.Column, then, otherwise planner.Expr) planner.Expr {
	if g.setsOf == nil {
		g.setsOf = make([][]*planner.Literal, len(g.keys))
		for i, keys := range g.sets {
			number := integer(i)
			for _, k := range keys {
				g.setsOf[k] = append(g.setsOf[k], number)
			}
		}
	}
	in := &planner.InList{Arg: set, List: g.setsOf[key]}
	return &planner.Case{Whens: []planner.When{{Cond: in, Then: then}}, Else: otherwise, DataType: then.Type()}
}

// firstCall is where the aggregates' results begin in the grouped node.
func (g *grouping) firstCall() int {
	if g.sets != nil {
		return len(g.keys) + 1
	}
	return len(g.keys)
}

// setsNode aggregates by all grouping sets. Every input row is repeated for each set, with NULL in the keys that the
// set lacks, and with the set's number as an extra key. If one set has all keys, its groups are repeated instead of the
// rows. Otherwise each empty set, which has a group even without rows, is a separate aggregate. a reads the columns of
// p.
func (g *grouping) setsNode(a *planner.Aggregate, p *planner.Project) planner.Node {
	if len(p.Exprs) == 0 {
		p.Exprs, p.Names = []planner.Expr{planner.BoolLiteral(true)}, []string{"one"}
	}
	var filled, empty []int
	for i, set := range g.sets {
		if len(set) > 0 {
			filled = append(filled, i)
		} else {
			empty = append(empty, i)
		}
	}
	a.Input = p
	if finest, merges := a.InPhases(); finest != nil && rules.From(g.b.Ctx).On(rules.SetsFromFinest) && len(g.sets) > 1 && len(filled) > 0 &&
		slices.ContainsFunc(g.sets, func(set []int) bool { return len(set) == len(g.keys) }) {
		return g.inLevels(a, finest, merges, empty)
	}
	switch {
	case len(empty) == 0:
		return g.expanded(a, p, setNumbers(filled))
	case len(filled) == 0:
		return g.totals(a, p, empty)
	}
	p.Input = g.b.Decorrelator.Share(p.Input)
	return &planner.Union{Branches: []planner.Node{g.expanded(a, p, setNumbers(filled)), g.totals(a, p, empty)}}
}

// The finest sets of a ROLLUP, which have the most keys, also have by far the most groups. So it is cheaper not to
// repeat their groups for all other sets.
const (
	maxSeparateSets = 2
	minRepeatedSets = 4 // with fewer sets, another level does not pay
)

// inLevels aggregates each of the finest sets from the previous one, and derives the remaining sets from the last of
// them. finest is the partial phase of a, and merges are its final phase.
func (g *grouping) inLevels(a, finest *planner.Aggregate, merges []planner.AggCall, empty []int) planner.Node {
	sets, keys := make([]int, len(g.sets)), make([]int, len(g.keys))
	for i := range sets {
		sets[i] = i
	}
	for i := range keys {
		keys[i] = i
	}
	var branches []planner.Node
	calls, set := a.Calls, g.covering(sets)
	for len(branches) < maxSeparateSets && len(sets) > minRepeatedSets && decorrelate.Shareable(finest) && rules.From(g.b.Ctx).On(rules.RollupLevels) {
		rest := slices.DeleteFunc(slices.Clone(sets), func(s int) bool { return s == set })
		next := g.covering(rest)
		if next < 0 || len(g.sets[next]) == 0 {
			break
		}
		// The shared groups have the states, and then the results.
		both := &planner.Aggregate{Input: finest.Input, GroupBy: finest.GroupBy, Calls: slices.Concat(finest.Calls, calls)}
		shared := g.b.Build.NewCTE("", both)
		results := g.withAllKeys(shared.Scan(), keys, len(keys)+len(finest.Calls))
		results.Exprs = slices.Insert(results.Exprs, len(g.keys), planner.Expr(integer(set)))
		results.Names = slices.Insert(results.Names, len(g.keys), "grouping_set")
		coarser := &planner.Aggregate{Input: shared.Scan(), Calls: merges}
		for _, k := range g.sets[next] {
			coarser.GroupBy = append(coarser.GroupBy, slices.Index(keys, k))
		}
		branches, sets, set, keys, calls = append(branches, results), rest, next, g.sets[next], merges
		finest, merges = coarser.InPhases()
	}
	out := g.fromFinest(g.withAllKeys(finest, keys, len(keys)), shiftedCalls(merges, len(g.keys)-len(keys)), sets, empty)
	if branches == nil {
		return out
	}
	return &planner.Union{Branches: append(branches, out)}
}

// covering returns one of sets that has the keys of all others, or -1.
func (g *grouping) covering(sets []int) int {
	widest := slices.MaxFunc(sets, func(a, b int) int { return len(g.sets[a]) - len(g.sets[b]) })
	if slices.ContainsFunc(sets, func(s int) bool { return len(union(g.sets[s], g.sets[widest])) > len(g.sets[widest]) }) {
		return -1
	}
	return widest
}

// withAllKeys widens groups that have only some keys to all keys, with NULL for the missing ones. Their columns from
// first on follow the keys.
func (g *grouping) withAllKeys(groups planner.Node, keys []int, first int) *planner.Project {
	out, schema := &planner.Project{Input: groups}, groups.Schema()
	for k, key := range g.keys {
		var e planner.Expr = &planner.Literal{DataType: key.Type()}
		if at := slices.Index(keys, k); at >= 0 {
			e = planner.ColumnOf(schema, at)
		}
		out.Exprs, out.Names = append(out.Exprs, e), append(out.Names, g.names[k])
	}
	for c := first; c < schema.NumFields(); c++ {
		out.Exprs, out.Names = append(out.Exprs, planner.ColumnOf(schema, c)), append(out.Names, schema.Field(c).Name)
	}
	return out
}

// fromFinest derives sets from the states of the finest one. Each empty set also gets
// a row of NULLs, which makes its group exist and changes no result.
func (g *grouping) fromFinest(groups *planner.Project, merges []planner.AggCall, sets, empty []int) planner.Node {
	upper := &planner.Aggregate{Calls: merges}
	for i := range g.keys {
		upper.GroupBy = append(upper.GroupBy, i)
	}
	out := g.expanded(upper, groups, setNumbers(sets))
	if len(empty) == 0 {
		return out
	}
	nulls := &planner.Project{Input: setNumbers(empty)}
	for _, f := range out.Input.Schema().Fields() {
		nulls.Exprs, nulls.Names = append(nulls.Exprs, &planner.Literal{DataType: f.Type}), append(nulls.Names, f.Name)
	}
	nulls.Exprs[len(g.keys)] = g.setColumn(0)
	out.Input = &planner.Union{Branches: []planner.Node{out.Input, nulls}}
	return out
}

// setNumbers is a table of the numbers of grouping sets.
func setNumbers(sets []int) *planner.Values {
	values := &planner.Values{Fields: arrow.NewSchema([]arrow.Field{{Name: "grouping_set", Type: catalog.Integer}}, nil)}
	for _, i := range sets {
		values.Rows = append(values.Rows, []planner.Expr{integer(i)})
	}
	return values
}

// totals aggregates all of p's rows once and repeats the result for each empty set.
func (g *grouping) totals(a *planner.Aggregate, p *planner.Project, sets []int) planner.Node {
	out := &planner.Project{Input: &planner.Aggregate{Input: p, Calls: a.Calls}}
	var number planner.Expr = integer(sets[0])
	if len(sets) > 1 {
		out.Input = &planner.Join{Kind: planner.CrossJoin, Left: out.Input, Right: setNumbers(sets)}
		number = g.setColumn(len(a.Calls))
	}
	for k, key := range g.keys {
		out.Exprs, out.Names = append(out.Exprs, &planner.Literal{DataType: key.Type()}), append(out.Names, g.names[k])
	}
	out.Exprs, out.Names = append(out.Exprs, number), append(out.Names, "grouping_set")
	schema := out.Input.Schema()
	for c := range a.Calls {
		out.Exprs, out.Names = append(out.Exprs, planner.ColumnOf(schema, c)), append(out.Names, a.Calls[c].Name)
	}
	return out
}

// expanded aggregates p's rows once per set that values lists.
func (g *grouping) expanded(a *planner.Aggregate, p *planner.Project, values *planner.Values) *planner.Aggregate {
	crossed := &planner.Join{Kind: planner.CrossJoin, Left: p, Right: values}
	schema := crossed.Schema()
	width := len(p.Exprs)
	out := &planner.Project{Input: crossed}
	for i, at := range a.GroupBy {
		key := planner.ColumnOf(schema, at)
		e := g.ifGrouped(i, g.setColumn(width), key, &planner.Literal{DataType: key.DataType})
		out.Exprs, out.Names = append(out.Exprs, e), append(out.Names, g.names[i])
	}
	out.Exprs, out.Names = append(out.Exprs, g.setColumn(width)), append(out.Names, "grouping_set")
	keys := len(out.Exprs)
	for i := range width {
		out.Exprs, out.Names = append(out.Exprs, planner.ColumnOf(schema, i)), append(out.Names, p.Names[i])
	}
	grouped := &planner.Aggregate{Input: out}
	for i := range keys {
		grouped.GroupBy = append(grouped.GroupBy, i)
	}
	grouped.Calls = shiftedCalls(a.Calls, keys)
	return grouped
}

// shiftedCalls returns calls whose columns lie further to the right.
func shiftedCalls(calls []planner.AggCall, by int) []planner.AggCall {
	var out []planner.AggCall
	for _, c := range calls {
		if c.Arg >= 0 {
			c.Arg += by
		}
		c.Args = slices.Clone(c.Args)
		for i := range c.Args {
			c.Args[i] += by
		}
		c.OrderBy = slices.Clone(c.OrderBy)
		for i := range c.OrderBy {
			c.OrderBy[i].Column += by
		}
		out = append(out, c)
	}
	return out
}
