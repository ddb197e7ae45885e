package rewrite

import (
	"slices"

	"skein/planner/internal/logical"
)

// A join computes its keys for all rows of its inputs, and cannot defer their errors. So an input with a fragile key
// (see logical.Fragile) first goes through the other joins, which may remove the failing rows.

// computesFragile reports whether p has a fragile expression, and may be computed later.
func computesFragile(p *logical.Project) bool {
	return slices.ContainsFunc(p.Exprs, logical.Fragile) && !slices.ContainsFunc(p.Exprs, func(e logical.Expr) bool {
		return logical.IsVolatile(e) || logical.ExprSize(e) > freeCopyTerms
	})
}

// hasFragileKey reports whether a tree of inner joins may compute a fragile key.
func hasFragileKey(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Project:
		return computesFragile(n) || containsJoin(n) && hasFragileKey(n.Input)
	case *logical.Filter:
		return containsJoin(n) && (hasFragileKey(n.Input) || slices.ContainsFunc(logical.Conjuncts(n.Predicate), func(e logical.Expr) bool {
			c, ok := e.(*logical.Call)
			return ok && c.Func == "=" && logical.HasColumns(c.Args[0]) && logical.HasColumns(c.Args[1]) && logical.Fragile(c)
		}))
	case *logical.Join:
		return reorderable(n) && (hasFragileKey(n.Left) || hasFragileKey(n.Right))
	}
	return false
}

// delayFragileKeys merges a leaf with a fragile key, and the leaves that other keys link to it, into one leaf. It
// returns the new region, and out remapped to it.
func (r *joinRegion) delayFragileKeys(out []logical.Expr) (*joinRegion, []logical.Expr) {
	for _, c := range r.conds {
		keys, owners, ok := r.keyOperands(c)
		for side, key := range keys {
			if !ok || !logical.Fragile(key) {
				continue
			}
			if group := r.linkedTo(owners[side], owners[1-side]); len(group) > 1 {
				merged, position := r.merge(group)
				restated := make([]logical.Expr, len(out))
				for i, e := range out {
					restated[i] = logical.Remap(e, position)
				}
				return merged.delayFragileKeys(restated)
			}
		}
	}
	return r, out
}

// linkedTo lists start and the leaves that keys link to it. It follows no fragile key, and
// does not pass through the leaf without.
func (r *joinRegion) linkedTo(start, without int) []int {
	links := make(map[int][]int)
	for _, c := range r.conds {
		if keys, owners, ok := r.keyOperands(c); ok && !slices.ContainsFunc(keys[:], logical.Fragile) {
			a, b := owners[0], owners[1]
			links[a], links[b] = append(links[a], b), append(links[b], a)
		}
	}
	group := []int{start}
	for i := 0; i < len(group); i++ {
		for _, l := range links[group[i]] {
			if l != without && !slices.Contains(group, l) {
				group = append(group, l)
			}
		}
	}
	return group
}

// merge returns the region in which the cross join of some leaves is one leaf, and the new
// number of each global column. Pushing its conditions into that leaf orders its joins.
func (r *joinRegion) merge(group []int) (*joinRegion, []int) {
	out, position, next := &joinRegion{switches: r.switches}, make([]int, len(r.columns)), 0
	add := func(leaves ...int) {
		var n logical.Node
		for _, i := range leaves {
			l := r.leaves[i]
			for c := range l.width {
				position[l.first+c], next = next, next+1
			}
			if n == nil {
				n = l.node
			} else {
				n = &logical.Join{Kind: logical.CrossJoin, Left: n, Right: l.node}
			}
		}
		out.addLeaf(n)
	}
	add(group...)
	for i := range r.leaves {
		if !slices.Contains(group, i) {
			add(i)
		}
	}
	for _, c := range r.conds {
		out.conds = append(out.conds, logical.Remap(c, position))
	}
	return out, position
}

// joinedBeforeFragile moves an inner join without a residual below the fragile projection
// that is its left input. It returns nil if there is none, or if a key needs it.
func joinedBeforeFragile(n *logical.Join) logical.Node {
	p, ok := n.Left.(*logical.Project)
	if !ok || !computesFragile(p) {
		return nil
	}
	below := &logical.Join{Kind: n.Kind, Left: p.Input, Right: n.Right, On: slices.Clone(n.On)}
	for i, k := range n.On {
		c, ok := p.Exprs[k.Left].(*logical.Column)
		if !ok {
			return nil
		}
		below.On[i].Left = c.Index
	}
	right := columnExprs(logical.OutputFields(below))[logical.OutputWidth(p.Input):]
	out := &logical.Project{Input: below, Exprs: slices.Concat(p.Exprs, right)}
	for _, f := range logical.OutputFields(n) {
		out.Names = append(out.Names, f.Name)
	}
	return out
}

// raisesDeferred reports whether e reads a value of a subquery that may hold an error. As a
// key, it would raise the errors of inner rows that the correlation excludes.
func raisesDeferred(e logical.Expr) bool {
	return logical.Contains(e, func(x logical.Expr) bool { return logical.ArgumentOf(logical.UnlessErrorFunc, x) != nil })
}

// hasPlainKey reports whether a key that raises no deferred error links two leaves.
func (r *joinRegion) hasPlainKey(leaves [2]int) bool {
	return slices.ContainsFunc(r.conds, func(c logical.Expr) bool {
		keys, owners, ok := r.keyOperands(c)
		return ok && (owners == leaves || owners == [2]int{leaves[1], leaves[0]}) && !slices.ContainsFunc(keys[:], raisesDeferred)
	})
}

// raisedAfter moves the join that raises the key errors of a LATERAL subquery above the subquery's
// own join, which a condition has made an inner one. Below it, the rows that this join drops would
// raise errors unless a dynamic filter removed them. It returns nil if n has no such left input.
func raisedAfter(n *logical.Join) logical.Node {
	in, exprs := underProjection(n.Left)
	raising, ok := in.(*logical.Join)
	if !ok || !onlyRaises(raising) || !slices.EqualFunc(exprs, columnExprs(logical.OutputFields(raising.Left)), logical.EqualExpr) {
		return nil
	}
	inner := logical.WithInputs(n, []logical.Node{raising.Left, n.Right})
	width := logical.OutputWidth(inner)
	moved := slices.Concat(sequence(0, len(exprs)), sequence(width, logical.OutputWidth(raising.Right)))
	lifted := &logical.Join{Kind: raising.Kind, Left: inner, Right: raising.Right, On: raising.On, Residual: logical.Remap(raising.Residual, moved)}
	return logical.SelectColumns(lifted, sequence(0, width))
}

// onlyRaises reports whether a join passes each left row on once, unless it raises an error.
func onlyRaises(n *logical.Join) bool {
	return n.Kind == logical.LeftJoin && slices.ContainsFunc(logical.Conjuncts(n.Residual), func(e logical.Expr) bool {
		value, ok := logical.ArgumentOf(logical.UnlessErrorFunc, e).(*logical.Literal)
		return ok && value.Value == false
	})
}
