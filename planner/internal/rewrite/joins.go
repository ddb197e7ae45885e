package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// joinRegion is a flattened tree of inner and cross joins: its inputs ("leaves") and all conditions on them. The
// conditions use global columns, which number the outputs of all leaves in one sequence.
type joinRegion struct {
	switches rules.Switches
	cluster  *cluster // nil if the join order ignores exchanges
	leaves   []*leaf
	columns  []globalColumn
	conds    []logical.Expr // over global columns
	classes  *columnClasses
	// rechecks raise, above all joins, the errors that conditions below have deferred.
	rechecks []logical.Expr
}

// leaf is one input of a region.
type leaf struct {
	node  logical.Node
	first int            // global column of its first output
	width int            // outputs of the original node
	conds []logical.Expr // over the leaf's own columns
	extra []logical.Expr // computed join keys, over the leaf's own columns
	est   cost.Estimate
}

// globalColumn is column local of leaf leaf.
type globalColumn struct {
	leaf  int
	local int
	field arrow.Field
}

// throughJoins pushes conditions into a tree of joins and orders it.
func (p *pushdown) throughJoins(n *logical.Join, conds []logical.Expr) (logical.Node, error) {
	r := &joinRegion{switches: rules.From(p.ctx)}
	out := r.collect(n)
	for _, c := range conds {
		r.conds = append(r.conds, logical.Substitute(c, out))
	}
	r.conds = p.normalized(r.conds, func(e logical.Expr) bool { return len(r.leavesOf(e)) > 1 })
	if neverTrue(r.conds) {
		return emptyOf(n), nil
	}
	if p.on(rules.LateJoinKeys) {
		r, out = r.delayFragileKeys(out)
	}
	if p.on(rules.JoinMovement) {
		r.cluster = p.cluster
	}
	top := r.distributeConditions()
	if err := r.planLeaves(p); err != nil {
		return nil, err
	}
	joined, err := r.order(p.ctx, top)
	if err != nil {
		return nil, err
	}
	exprs := make([]logical.Expr, len(out))
	position := joined.positions(len(r.columns))
	for i, e := range out {
		exprs[i] = logical.Remap(e, position)
	}
	var above []logical.Expr
	for _, c := range slices.Concat(joined.pending, r.rechecks) {
		above = append(above, logical.Remap(c, position))
	}
	fields := logical.OutputFields(n)
	names := make([]string, len(fields))
	for i := range fields {
		names[i] = fields[i].Name
	}
	return logical.NewProject(filterBy(joined.node, above), exprs, names), nil
}

// collect takes the joins below n apart into leaves and returns
// n's outputs as expressions over global columns.
func (r *joinRegion) collect(n logical.Node) []logical.Expr {
	switch n := n.(type) {
	case *logical.Join:
		if !reorderable(n) {
			break
		}
		left, right := r.collect(n.Left), r.collect(n.Right)
		for _, k := range n.On {
			r.conds = append(r.conds, logical.Equal(left[k.Left], right[k.Right]))
		}
		out := append(slices.Clip(left), right...)
		for _, c := range logical.Conjuncts(n.Residual) {
			r.conds = append(r.conds, logical.Substitute(c, out))
		}
		return out
	case *logical.Filter:
		if containsJoin(n.Input) && !logical.IsVolatile(n.Predicate) {
			out := r.collect(n.Input)
			for _, c := range logical.Conjuncts(n.Predicate) {
				r.conds = append(r.conds, logical.Substitute(c, out))
			}
			return out
		}
	case *logical.Project:
		var in []logical.Expr
		switch {
		case containsJoin(n):
			in = r.collect(n.Input)
		case computesFragile(n):
			in = r.addLeaf(n.Input)
		default:
			return r.addLeaf(n)
		}
		out := make([]logical.Expr, len(n.Exprs))
		for i, e := range n.Exprs {
			out[i] = logical.NullableAs(logical.Substitute(e, in), e)
		}
		return out
	}
	return r.addLeaf(n)
}

// reorderable reports whether a join may be part of a region. The inputs of other kinds of join cannot be reordered
// freely.
func reorderable(n *logical.Join) bool {
	if n.Kind != logical.InnerJoin && n.Kind != logical.CrossJoin {
		return false
	}
	for _, k := range n.On {
		if k.NullSafe {
			return false
		}
	}
	return true
}

// containsJoin reports whether n is a join under filters and projections that
// do not compute anything, so that taking it apart is worthwhile.
func containsJoin(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Join:
		return reorderable(n)
	case *logical.Filter:
		return containsJoin(n.Input)
	case *logical.Project:
		return onlyColumns(n.Exprs) && containsJoin(n.Input)
	}
	return false
}

func onlyColumns(exprs []logical.Expr) bool {
	for _, e := range exprs {
		if _, ok := e.(*logical.Column); !ok {
			return false
		}
	}
	return true
}

func (r *joinRegion) addLeaf(n logical.Node) []logical.Expr {
	fields := logical.OutputFields(n)
	l := &leaf{node: n, first: len(r.columns), width: len(fields)}
	out := make([]logical.Expr, len(fields))
	for i, f := range fields {
		c := logical.ColumnAt(fields, i)
		c.Index = len(r.columns)
		out[i] = c
		r.columns = append(r.columns, globalColumn{leaf: len(r.leaves), local: i, field: f})
	}
	r.leaves = append(r.leaves, l)
	return out
}

// leavesOf lists the leaves whose columns e reads, in ascending order.
func (r *joinRegion) leavesOf(e logical.Expr) []int {
	var leaves []int
	logical.Walk(e, func(x logical.Expr) {
		if c, ok := x.(*logical.Column); ok {
			leaves = append(leaves, r.columns[c.Index].leaf)
		}
	})
	slices.Sort(leaves)
	return slices.Compact(leaves)
}

// local restates an expression over one leaf's global columns over the leaf.
func (r *joinRegion) local(e logical.Expr) logical.Expr {
	return logical.MapColumns(e, func(c *logical.Column) logical.Expr {
		return &logical.Column{Index: r.columns[c.Index].local, Name: c.Name, DataType: c.DataType, Null: c.Null}
	})
}

// ownExpr is a global column as an expression over its leaf.
func (r *joinRegion) ownExpr(g int) logical.Expr {
	c := r.columns[g]
	l := r.leaves[c.leaf]
	if c.local >= l.width {
		return l.extra[c.local-l.width]
	}
	return &logical.Column{Index: c.local, Name: c.field.Name, DataType: c.field.Type, Null: c.field.Nullable}
}

// planLeaves pushes the leaves' conditions into them, adds their computed keys
// and estimates them.
func (r *joinRegion) planLeaves(p *pushdown) error {
	for _, l := range r.leaves {
		n, err := p.push(l.node, l.conds)
		if err != nil {
			return err
		}
		if len(l.extra) > 0 {
			fields := logical.OutputFields(n)
			exprs, names := make([]logical.Expr, 0, len(fields)+len(l.extra)), make([]string, 0, len(fields)+len(l.extra))
			for i := range fields {
				exprs, names = append(exprs, logical.ColumnAt(fields, i)), append(names, fields[i].Name)
			}
			for _, e := range l.extra {
				exprs, names = append(exprs, e), append(names, e.String())
			}
			n = logical.NewProject(n, exprs, names)
		}
		l.node = n
		l.est, err = p.estimator.Estimate(n)
		if err != nil {
			return err
		}
	}
	r.shareDistinct()
	return nil
}

// shareDistinct bounds the unknown distinct counts in a class by the known
// ones: columns that are compared tend to range over the same keys.
func (r *joinRegion) shareDistinct() {
	for _, members := range r.classes.all() {
		var known uint64
		for _, g := range members {
			c := r.columns[g]
			known = max(known, r.leaves[c.leaf].est.Columns[c.local].Distinct)
		}
		for _, g := range members {
			c := r.columns[g]
			column := &r.leaves[c.leaf].est.Columns[c.local]
			if column.Distinct == 0 {
				column.Distinct = known
			}
		}
	}
}
