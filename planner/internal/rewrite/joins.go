package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// joinRegion is a tree of inner and cross joins taken apart: its inputs
// ("leaves") and every condition on them, over global columns, which number
// the leaves' outputs one after another.
type joinRegion struct {
	switches rules.Switches
	cluster  *cluster // nil if the join order ignores exchanges
	leaves   []*leaf
	columns  []globalColumn
	conds    []logical.Expr // over global columns
	classes  *columnClasses
	// rechecks raise, above all joins, the errors that conditions below have tolerated.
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
		if !regional(n) {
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

// regional reports whether a join is part of a region: inputs of other kinds
// of join cannot change places freely.
func regional(n *logical.Join) bool {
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
		return regional(n)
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

// distributeConditions gives each condition to the place that decides it:
// equalities of columns to the classes, conditions on one leaf to that leaf.
// It returns the others, which joins and the region's top have to check.
func (r *joinRegion) distributeConditions() []logical.Expr {
	r.classes = newColumnClasses()
	implies := r.switches.On(rules.ImpliedConditions)
	var rest []logical.Expr
	for _, c := range r.conds {
		if logical.IsVolatile(c) || !logical.HasColumns(c) {
			rest = append(rest, c)
			continue
		}
		if a, b, ok := r.equiJoin(c); ok {
			r.classes.merge(a, b)
			continue
		}
		set := r.leavesOf(c)
		if len(set) < len(r.leaves) {
			safe, rechecks := tolerated([]logical.Expr{c})
			if r.rechecks = append(r.rechecks, rechecks...); safe == nil {
				continue
			}
			c = safe[0]
		}
		if len(set) == 1 {
			l := r.leaves[set[0]]
			l.conds = append(l.conds, r.local(c))
			continue
		}
		rest = append(rest, c)
		if implies {
			r.implyFromOr(c)
		}
	}
	if implies {
		r.shareConstants()
	}
	r.equateWithinLeaves()
	if r.switches.On(rules.SimplifyOuterJoins) {
		r.rejectFilledKeys()
	}
	return rest
}

// equiJoin recognises an equality between two leaves as one of two global
// columns. A side that is an expression over one leaf becomes a computed
// column of that leaf. A key must be computed, so it tolerates no error.
func (r *joinRegion) equiJoin(e logical.Expr) (a, b int, ok bool) {
	keys, owners, ok := r.keyOperands(e)
	if !ok || slices.ContainsFunc(keys[:], raisesDeferred) && r.hasPlainKey(owners) {
		return 0, 0, false
	}
	return r.asColumn(keys[0], owners[0]), r.asColumn(keys[1], owners[1]), true
}

// keyOperands returns the sides of an equality between two leaves, and those leaves.
func (r *joinRegion) keyOperands(e logical.Expr) (keys [2]logical.Expr, owners [2]int, ok bool) {
	if isTolerant(e) {
		e = logical.ArgumentOf(logical.TolerateFunc, e)
	}
	c, is := e.(*logical.Call)
	if !is || c.Func != "=" || len(c.Args) != 2 || logical.IsVolatile(c) {
		return keys, owners, false
	}
	x, y, ok := logical.AsKeys(c.Args[0], c.Args[1])
	if !ok {
		return keys, owners, false
	}
	left, right := r.leavesOf(x), r.leavesOf(y)
	if len(left) != 1 || len(right) != 1 || left[0] == right[0] {
		return keys, owners, false
	}
	return [2]logical.Expr{x, y}, [2]int{left[0], right[0]}, true
}

// asColumn returns the global column that holds an expression over one leaf.
func (r *joinRegion) asColumn(e logical.Expr, owner int) int {
	if c, ok := e.(*logical.Column); ok {
		return c.Index
	}
	l := r.leaves[owner]
	own := r.local(e)
	at := slices.IndexFunc(l.extra, func(x logical.Expr) bool { return logical.EqualExpr(x, own) })
	if at >= 0 {
		return slices.IndexFunc(r.columns, func(g globalColumn) bool { return g.leaf == owner && g.local == l.width+at })
	}
	r.columns = append(r.columns, globalColumn{
		leaf: owner, local: l.width + len(l.extra),
		field: arrow.Field{Type: e.Type(), Nullable: e.Nullable()},
	})
	l.extra = append(l.extra, own)
	return len(r.columns) - 1
}

// implyFromOr derives, from an OR over several leaves, conditions on single
// ones: if every branch restricts a leaf, one of these restrictions holds.
func (r *joinRegion) implyFromOr(e logical.Expr) {
	for _, i := range r.leavesOf(logical.Disjuncts(e)[0]) {
		if own := impliedByOr(e, func(x logical.Expr) bool { return slices.Equal(r.leavesOf(x), []int{i}) }); own != nil {
			r.leaves[i].conds = append(r.leaves[i].conds, logical.Tolerate(r.local(own)))
		}
	}
}

// shareConstants copies comparisons of a column with constants to the columns
// that equal it, so that each scan can use them.
func (r *joinRegion) shareConstants() {
	own := make([][]logical.Expr, len(r.leaves))
	for i, l := range r.leaves {
		own[i] = l.conds
	}
	for i, l := range r.leaves {
		for _, c := range own[i] {
			column, ok := comparedWithConstant(c)
			if !ok {
				continue
			}
			for _, g := range r.classes.membersWith(l.first + column) {
				other := r.columns[g]
				target := r.leaves[other.leaf]
				if other.leaf == i || other.local >= target.width || !arrow.TypeEqual(other.field.Type, r.columns[l.first+column].field.Type) {
					continue
				}
				if len(target.conds)-len(own[other.leaf]) >= maxCompared {
					continue
				}
				copied := logical.MapColumns(c, func(x *logical.Column) logical.Expr {
					return &logical.Column{Index: other.local, Name: other.field.Name, DataType: x.DataType, Null: other.field.Nullable}
				})
				if !slices.ContainsFunc(target.conds, func(x logical.Expr) bool { return logical.EqualExpr(x, copied) }) {
					target.conds = append(target.conds, copied)
				}
			}
		}
	}
}

// comparedWithConstant recognises "column op constant" and column IN (...),
// the conditions that are false or NULL for equal values alike.
func comparedWithConstant(e logical.Expr) (column int, ok bool) {
	switch e := e.(type) {
	case *logical.InList:
		c, is := e.Arg.(*logical.Column)
		if is {
			return c.Index, true
		}
	case *logical.Call:
		switch e.Func {
		case "=", "<", "<=", ">", ">=", "<>":
		default:
			return 0, false
		}
		for i, a := range e.Args {
			if c, is := a.(*logical.Column); is && len(e.Args) == 2 && !logical.HasColumns(e.Args[1-i]) && !logical.IsVolatile(e.Args[1-i]) {
				return c.Index, true
			}
		}
	}
	return 0, false
}

// equateWithinLeaves turns equalities of two columns of one leaf, direct or
// through other leaves, into conditions on the leaf. From then on members of a
// class are equal wherever they occur together.
func (r *joinRegion) equateWithinLeaves() {
	for _, members := range r.classes.all() {
		first := make(map[int]int) // leaf -> member
		for _, g := range members {
			c := r.columns[g]
			f, seen := first[c.leaf]
			if !seen {
				first[c.leaf] = g
				continue
			}
			l := r.leaves[c.leaf]
			l.conds = append(l.conds, logical.Equal(r.ownExpr(f), r.ownExpr(g)))
		}
	}
}

// rejectFilledKeys tells an outer join in a leaf that the region drops the rows whose key it
// fills in with NULL. The outer join then becomes an inner one.
func (r *joinRegion) rejectFilledKeys() {
	for _, g := range slices.Concat(r.classes.all()...) {
		if c, l := r.columns[g], r.leaves[r.columns[g].leaf]; c.local < l.width && filledByJoin(l.node, c.local) {
			l.conds = append(l.conds, &logical.Call{Func: "is not null", Args: []logical.Expr{r.ownExpr(g)}, DataType: catalog.Boolean})
		}
	}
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
		if l.est, err = p.estimator.Estimate(n); err != nil {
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
