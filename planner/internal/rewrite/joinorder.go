package rewrite

import (
	"context"
	"slices"

	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// columnClasses are the equivalence classes of the region's global columns.
type columnClasses struct {
	members [][]int     // by class; empty once merged into another
	class   map[int]int // by column
}

func newColumnClasses() *columnClasses { return &columnClasses{class: make(map[int]int)} }

func (c *columnClasses) find(column int) int {
	if i, ok := c.class[column]; ok {
		return i
	}
	return -1
}

// merge makes two columns members of one class.
func (c *columnClasses) merge(a, b int) {
	i, j := c.find(a), c.find(b)
	switch {
	case i < 0 && j < 0:
		c.class[a], c.class[b] = len(c.members), len(c.members)
		c.members = append(c.members, []int{a, b})
	case i < 0:
		c.members[j] = append(c.members[j], a)
		c.class[a] = j
	case j < 0:
		c.members[i] = append(c.members[i], b)
		c.class[b] = i
	case i != j:
		to, from := min(i, j), max(i, j)
		for _, column := range c.members[from] {
			c.class[column] = to
		}
		c.members[to], c.members[from] = append(c.members[to], c.members[from]...), nil
	}
}

// membersWith returns the class of a column, empty if it has none.
func (c *columnClasses) membersWith(column int) []int {
	if i := c.find(column); i >= 0 {
		return c.members[i]
	}
	return nil
}

func (c *columnClasses) all() [][]int { return c.members }

// component is a set of leaves that have been joined already.
type component struct {
	node    logical.Node
	leaves  []int
	columns []int // global column of each output
	est     cost.Estimate
	keys    []classKey     // cached by keysOf
	pending []logical.Expr // of the last component: conditions left for the top
}

// positions maps global columns to outputs, -1 for those of other components.
func (c *component) positions(columns int) []int {
	at := make([]int, columns)
	for i := range at {
		at[i] = -1
	}
	for i, g := range c.columns {
		at[g] = i
	}
	return at
}

// order joins the leaves. A small connected group gets its cheapest tree. Otherwise the order is greedy: the connected
// pair of components with the fewest output rows comes next. Unconnected pairs come last, so a cross join appears only
// if the conditions leave no choice. Each of conds is checked at the first join that has all its columns.
func (r *joinRegion) order(ctx context.Context, conds []logical.Expr) (*component, error) {
	parts, conds := r.search(r.components(), conds)
	if len(parts) > 1 {
		if err := newGreedyOrder(r, parts, conds).run(ctx); err != nil {
			return nil, err
		}
	}
	_, parts[0].pending = partition(conds, func(e logical.Expr) bool { return r.decided(e, parts[0].leaves) })
	return parts[0], nil
}

// components are the leaves, not joined yet.
func (r *joinRegion) components() []*component {
	var parts []*component
	for i, l := range r.leaves {
		c := &component{node: l.node, leaves: []int{i}, est: l.est, columns: make([]int, l.width+len(l.extra))}
		for g, column := range r.columns {
			if column.leaf == i {
				c.columns[column.local] = g
			}
		}
		parts = append(parts, c)
	}
	return parts
}

// candidate is a possible next join.
type candidate struct {
	on       []logical.JoinKey
	residual []logical.Expr // over global columns
	est      cost.Estimate
}

func (r *joinRegion) candidate(a, b *component, conds []logical.Expr) *candidate {
	c := &candidate{on: matchKeys(r.keysOf(a), r.keysOf(b))}
	for _, cond := range conds {
		if spans(r.leavesOf(cond), a, b) && !logical.IsVolatile(cond) {
			c.residual = append(c.residual, cond)
		}
	}
	c.est = a.est.InnerJoin(b.est, c.on, r.restate(c.residual, a, b))
	return c
}

// spans reports whether the leaves lie in both components and in no other.
func spans(leaves []int, a, b *component) bool {
	inA, inB := false, false
	for _, l := range leaves {
		switch {
		case slices.Contains(a.leaves, l):
			inA = true
		case slices.Contains(b.leaves, l):
			inB = true
		default:
			return false
		}
	}
	return inA && inB
}

// classKey is the first output of a component that belongs to a class.
type classKey struct{ class, output int }

// keysOf lists the classes that a component can be joined on, in ascending order.
func (r *joinRegion) keysOf(c *component) []classKey {
	if c.keys == nil {
		for output, g := range c.columns {
			if class := r.classes.find(g); class >= 0 {
				c.keys = append(c.keys, classKey{class, output})
			}
		}
		slices.SortStableFunc(c.keys, func(a, b classKey) int { return a.class - b.class })
		c.keys = slices.CompactFunc(c.keys, func(a, b classKey) bool { return a.class == b.class })
	}
	return c.keys
}

// matchKeys pairs the keys of equal classes.
func matchKeys(left, right []classKey) []logical.JoinKey {
	var on []logical.JoinKey
	for len(left) > 0 && len(right) > 0 {
		l, r := left[0], right[0]
		if l.class == r.class {
			on = append(on, logical.JoinKey{Left: l.output, Right: r.output})
		}
		if l.class <= r.class {
			left = left[1:]
		} else {
			right = right[1:]
		}
	}
	return on
}

// restate is the conjunction of conditions over the join of two components.
func (r *joinRegion) restate(conds []logical.Expr, a, b *component) logical.Expr {
	if len(conds) == 0 {
		return nil
	}
	joined := &component{columns: append(slices.Clip(a.columns), b.columns...)}
	return logical.Remap(logical.And(conds...), joined.positions(len(r.columns)))
}

func (r *joinRegion) join(a, b *component, c *candidate) *component {
	n := &logical.Join{Kind: logical.InnerJoin, Left: a.node, Right: b.node, On: c.on, Residual: r.restate(c.residual, a, b)}
	if len(c.on) == 0 && len(c.residual) == 0 {
		n.Kind = logical.CrossJoin
	}
	return &component{
		node: n, leaves: slices.Concat(a.leaves, b.leaves), est: c.est,
		columns: append(slices.Clip(a.columns), b.columns...),
	}
}
