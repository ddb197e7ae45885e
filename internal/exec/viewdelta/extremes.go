package viewdelta

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
)

// extremes maintains the calls whose result comes from one row of the group, such as max and arg_max.
type extremes struct {
	// stored has those calls, and further ones for the values by which their rows were chosen.
	stored *planner.Aggregate
	// merges compute the same calls from several output rows of stored.
	merges []planner.AggCall
	// ties has the extremes whose rows are counted, and uncounted the other calls that can lose their row. See countTies.
	ties      []tie
	uncounted []int
}

// byKey has the functions that choose a row by their second argument, each with the one that returns that argument.
var byKey = map[planner.AggFunc]planner.AggFunc{"arg_min": planner.Min, "arg_max": planner.Max}

// whole returns the function of which f is a phase, or else f.
func whole(f planner.AggFunc) planner.AggFunc {
	name, phase, _ := strings.Cut(string(f), ".")
	if "."+phase == aggregate.TopSuffix {
		return f
	}
	return planner.AggFunc(name)
}

func choosesByOrder(c planner.AggCall) bool { return c.Func == "first" || c.Func == "last" }

func isExtreme(c planner.AggCall) bool {
	byValue := aggregate.Get(whole(c.Func)).Extremum != aggregate.NoExtremum
	byOrder := choosesByOrder(c) && len(c.OrderBy) > 0
	return c.Decomposable() && (byValue || byKey[c.Func] != "" || byOrder)
}

// withPlainExtremes restates the calls of n in the forms that extremesOf takes. The key of arg_min and arg_max is NULL
// in each row that they skip, and they have no ORDER BY. first and last have a filter, which shows whether they have a row.
func withPlainExtremes(n *planner.Aggregate) *planner.Aggregate {
	in, calls := columns(n.Input), slices.Clone(n.Calls)
	add := func(e planner.Expr) []int {
		in = append(in, e)
		return []int{len(in) - 1}
	}
	for i := range calls {
		switch c := &calls[i]; {
		case choosesByOrder(*c) && len(c.Args) == 0:
			c.Args = add(planner.BoolLiteral(true))
		case byKey[c.Func] == "":
		case len(c.OrderBy) > 0 || !aggregate.Get(planner.Max).Params[0].Accepts(in[c.Args[0]].Type()):
			c.OrderBy = append([]planner.SortKey{{Column: c.Args[0], Descending: byKey[c.Func] == planner.Max}}, c.OrderBy...)
			c.Func, c.Args = "first", add(not(planner.Or(isNull(in[c.Arg]), isNull(in[c.Args[0]]))))
		case in[c.Arg].Nullable():
			c.Args = add(maskedKey(in[c.Arg], in[c.Args[0]]))
		}
	}
	if len(in) == width(n.Input) {
		return n
	}
	return &planner.Aggregate{Input: project(n.Input, in), GroupBy: n.GroupBy, Calls: calls}
}

func maskedKey(value, key planner.Expr) planner.Expr {
	return ifElse(isNull(value), null(key.Type()), key)
}

// withBareKeys gives arg_min and arg_max their keys without the masks of withPlainExtremes. Their results are the same,
// but a scan can return the winning rows of a stored column first.
func withBareKeys(n *planner.Aggregate) *planner.Aggregate {
	in, projects := n.Input.(*planner.Project)
	calls := slices.Clone(n.Calls)
	for i, c := range calls {
		if !projects || byKey[c.Func] == "" {
			continue
		}
		isBare := func(key planner.Expr) bool {
			return planner.EqualExpr(maskedKey(in.Exprs[c.Arg], key), in.Exprs[c.Args[0]])
		}
		if at := slices.IndexFunc(in.Exprs, isBare); at >= 0 {
			calls[i].Args = []int{at}
		}
	}
	return withCalls(n, calls)
}

// extremesOf takes an aggregate that has only such calls. They stay the first ones of stored.
func extremesOf(n *planner.Aggregate) *extremes {
	x := &extremes{stored: &planner.Aggregate{Input: n.Input, GroupBy: n.GroupBy, Calls: slices.Clone(n.Calls)}}
	for i := 0; i < len(x.stored.Calls); i++ { // column appends calls.
		c := x.stored.Calls[i]
		merge := mapArguments(c, func(input int) int { return x.column(c, input) })
		merge.Func = whole(c.Func)
		x.merges = append(x.merges, merge)
	}
	return x
}

// column returns the output column with an input column's value in the row that c chooses. It adds a call if there is none.
func (x *extremes) column(c planner.AggCall, input int) int {
	if input != c.Arg {
		if f := byKey[c.Func]; f != "" {
			c.Func, c.Args = f, nil
		}
		c.Arg, c.DataType = input, planner.OutputFields(x.stored.Input)[input].Type
	}
	at := slices.IndexFunc(x.stored.Calls, func(other planner.AggCall) bool {
		return other.Func == c.Func && other.Arg == c.Arg && slices.Equal(other.Args, c.Args) && slices.Equal(other.OrderBy, c.OrderBy)
	})
	if at < 0 {
		at, x.stored.Calls = len(x.stored.Calls), append(x.stored.Calls, c)
	}
	return len(x.stored.GroupBy) + at
}

// arguments returns the input columns that a call reads.
func arguments(c planner.AggCall) []int {
	out := append([]int{c.Arg}, c.Args...)
	for _, k := range c.OrderBy {
		out = append(out, k.Column)
	}
	return out
}

// mapArguments returns a call that reads other columns.
func mapArguments(c planner.AggCall, move func(int) int) planner.AggCall {
	c.Arg, c.Args, c.OrderBy = move(c.Arg), slices.Clone(c.Args), slices.Clone(c.OrderBy)
	for i, column := range c.Args {
		c.Args[i] = move(column)
	}
	for i, k := range c.OrderBy {
		c.OrderBy[i].Column = move(k.Column)
	}
	return c
}

// merge returns the extremes of stored rows and inserted input rows.
func (x *extremes) merge(old, inserted planner.Node) planner.Node {
	return &planner.Aggregate{Input: union(old, over(x.stored, inserted)), GroupBy: span(0, len(x.stored.GroupBy)), Calls: x.merges}
}

// lost returns the keys of the merged groups that must be read again, and a constant. A group may occur twice.
func (x *extremes) lost(merged, delta planner.Node) planner.Node {
	var groups []planner.Node
	if x.ties != nil {
		groups = append(groups, x.exhausted(merged))
	}
	if x.uncounted != nil {
		groups = append(groups, x.withDeletedRow(merged, delta))
	}
	for i, g := range groups {
		groups[i] = project(g, columns(g)[:len(x.stored.GroupBy)], list(integer(1)))
	}
	return union(groups...)
}

// withDeletedRow returns the merged groups that have an uncounted result from a row which a netted delta deletes, unless
// it also inserts a row that is the same to that call.
func (x *extremes) withDeletedRow(merged, delta planner.Node) planner.Node {
	keys := len(x.stored.GroupBy)
	joined := joinGroups(planner.InnerJoin, delta, pick(span(1, width(delta)), x.stored.GroupBy), merged)
	all := columns(joined)
	weight, row, group := all[0], all[1:width(delta)], all[width(delta):]
	values, groups := slices.Clone(group[:keys]), &planner.Aggregate{GroupBy: span(0, keys)}
	for _, i := range x.uncounted {
		c := x.stored.Calls[i]
		own, chosen := pick(row, arguments(c)), pick(group, arguments(x.merges[i]))
		matches := planner.And(allNotDistinct(own, chosen), planner.Or(not(positive(weight)), allNotDistinct(variants(own), variants(chosen))))
		if !choosesByOrder(c) {
			matches = planner.And(not(isNull(own[0])), matches)
		}
		values = append(values, ifElse(matches, weight, null(catalog.BigInt)))
		groups.Calls = append(groups.Calls, planner.AggCall{Func: planner.Max, Arg: len(values) - 1, DataType: catalog.BigInt, Name: "weight"})
	}
	groups.Input = project(joined, values)
	var onlyDeleted []planner.Expr
	for _, greatest := range columns(groups)[keys:] {
		onlyDeleted = append(onlyDeleted, compare("<", greatest, bigint(0)))
	}
	return filter(groups, planner.Or(onlyDeleted...))
}

func allNotDistinct(a, b []planner.Expr) planner.Expr {
	all := list(planner.BoolLiteral(true))
	for i := range a {
		all = append(all, notDistinct(a[i], b[i]))
	}
	return planner.And(all...)
}
