package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/logical"
)

// distributeConditions adds equalities of columns to the equivalence classes, and gives each condition on one leaf to
// that leaf. It returns the other conditions, which a join or a filter above the region must check.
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
			r.rechecks = append(r.rechecks, rechecks...)
			if safe == nil {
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
		r.rejectNullExtendedKeys()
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
		for _, c := range slices.Concat(knownComparisons(l.node), own[i]) {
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

// comparedWithConstant recognises "column op constant" and "column IN (...)", which have the same result for equal
// values.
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

// rejectNullExtendedKeys tells an outer join within a leaf that the region drops the rows whose key is NULL-extended.
// The outer join then becomes an inner one.
func (r *joinRegion) rejectNullExtendedKeys() {
	for _, g := range slices.Concat(r.classes.all()...) {
		if c, l := r.columns[g], r.leaves[r.columns[g].leaf]; c.local < l.width && nullExtendedByJoin(l.node, c.local) {
			l.conds = append(l.conds, &logical.Call{Func: "is not null", Args: []logical.Expr{r.ownExpr(g)}, DataType: catalog.Boolean})
		}
	}
}
