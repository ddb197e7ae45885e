package rewrite

import (
	"slices"

	"skein/planner/internal/logical"
)

// dependencies tracks the functional dependencies in a subtree. Each column gets a number, which it keeps as it passes
// through nodes. Columns that a join equates share a number.
type dependencies struct {
	same []int // union-find: for each number, a smaller equivalent one or itself
	fds  []dependency
}

// dependency says that rows which are equal in from are equal in to.
type dependency struct {
	from, to []int
	// notNull says that from is NOT NULL in its table, so an outer join's NULL-extended rows equal no stored row.
	notNull bool
}

func (d *dependencies) fresh() int {
	d.same = append(d.same, len(d.same))
	return len(d.same) - 1
}

func (d *dependencies) freshColumns(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = d.fresh()
	}
	return out
}

func (d *dependencies) find(c int) int {
	for d.same[c] != c {
		c = d.same[c]
	}
	return c
}

func (d *dependencies) equate(a, b int) {
	a, b = d.find(a), d.find(b)
	d.same[max(a, b)] = min(a, b)
}

// columns numbers the outputs of a subtree and notes what determines them.
func (d *dependencies) columns(n logical.Node) []int {
	switch n := n.(type) {
	case *logical.Scan:
		return d.scan(n)
	case *logical.Project:
		return d.project(n)
	case *logical.Aggregate:
		in := d.columns(n.Input)
		out := picks(in, n.GroupBy)
		calls := d.freshColumns(len(n.Calls))
		if len(n.GroupBy) > 0 {
			d.fds = append(d.fds, dependency{from: slices.Clone(out), to: calls})
		}
		return append(out, calls...)
	case *logical.Join:
		return d.join(n)
	}
	out := logical.PassedColumns(n)
	if len(n.Inputs()) != 1 {
		return d.freshColumns(len(out))
	}
	in := d.columns(n.Inputs()[0])
	for i, c := range out {
		if c == logical.Computed {
			out[i] = d.fresh()
		} else {
			out[i] = in[c]
		}
	}
	return out
}

func picks(list, at []int) []int {
	out := make([]int, len(at))
	for i, a := range at {
		out[i] = list[a]
	}
	return out
}

func (d *dependencies) scan(n *logical.Scan) []int {
	out := d.freshColumns(len(n.Projection))
	var key []int
	for _, ordinal := range n.Table.PrimaryKey {
		at := slices.Index(n.Projection, ordinal)
		if at < 0 {
			return out
		}
		key = append(key, out[at])
	}
	if len(key) > 0 {
		d.fds = append(d.fds, dependency{from: key, to: out, notNull: true})
	}
	return out
}

func (d *dependencies) project(n *logical.Project) []int {
	in := d.columns(n.Input)
	out := make([]int, len(n.Exprs))
	for i, e := range n.Exprs {
		if c, ok := e.(*logical.Column); ok {
			out[i] = in[c.Index]
			continue
		}
		out[i] = d.fresh()
		var from []int
		logical.Walk(e, func(x logical.Expr) {
			if c, ok := x.(*logical.Column); ok {
				from = append(from, in[c.Index])
			}
		})
		if len(from) > 0 && !logical.IsVolatile(e) && sameForEquals(e) {
			d.fds = append(d.fds, dependency{from: from, to: []int{out[i]}})
		}
	}
	return out
}

func (d *dependencies) join(n *logical.Join) []int {
	left := d.side(n.Left, n.Kind == logical.RightJoin || n.Kind == logical.FullJoin)
	right := d.side(n.Right, n.Kind == logical.LeftJoin || n.Kind == logical.FullJoin || n.Kind == logical.SingleJoin)
	switch n.Kind {
	case logical.SemiJoin, logical.AntiJoin:
		return left
	case logical.MarkJoin:
		return append(left, d.fresh())
	case logical.InnerJoin:
		for _, k := range n.On {
			d.equate(left[k.Left], right[k.Right])
		}
	}
	return append(slices.Clip(left), right...)
}

// side numbers an input of a join, which may be NULL-extended.
func (d *dependencies) side(n logical.Node, nullExtended bool) []int {
	before := len(d.fds)
	out := d.columns(n)
	if nullExtended {
		d.fds = append(d.fds[:before], slices.DeleteFunc(d.fds[before:], func(f dependency) bool { return !f.notNull })...)
	}
	return out
}

// determined reports whether rows that agree on the columns from agree on
// column to.
func (d *dependencies) determined(from []int, to int) bool {
	known := make([]bool, len(d.same))
	for _, c := range from {
		known[d.find(c)] = true
	}
	knows := func(c int) bool { return known[d.find(c)] }
	for more := true; more && !knows(to); {
		more = false
		for _, f := range d.fds {
			if slices.ContainsFunc(f.from, func(c int) bool { return !knows(c) }) {
				continue
			}
			for _, c := range f.to {
				more = more || !knows(c)
				known[d.find(c)] = true
			}
		}
	}
	return knows(to)
}

// distinctIn reports whether no two rows of n are equal in the given columns.
func distinctIn(n logical.Node, columns []int) bool {
	switch n := n.(type) {
	case *logical.Aggregate:
		return !n.Partial && !slices.ContainsFunc(sequence(0, len(n.GroupBy)), func(g int) bool { return !slices.Contains(columns, g) })
	case *logical.Filter, *logical.Project, *logical.Barrier:
		return distinctIn(n.Inputs()[0], slices.DeleteFunc(picks(logical.PassedColumns(n), columns), func(c int) bool { return c == logical.Computed }))
	case *logical.Join:
		return (n.Kind == logical.SemiJoin || n.Kind == logical.AntiJoin) && distinctIn(n.Left, columns)
	}
	return false
}
