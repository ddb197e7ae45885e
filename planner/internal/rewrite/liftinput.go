package rewrite

import (
	"slices"

	"skein/planner/internal/logical"
)

// In "FROM a, b, unnest(a.list) x WHERE b.id = x" the Unnest lies above the join of a and b.
// The equality can be a key only if b is joined after the Unnest.

// lifted is a subtree as a filter and a projection over the cross join of rest and input.
type lifted struct {
	rest, input  logical.Node
	exprs, conds []logical.Expr // over the columns of input, then those of rest
}

// joinAfterUnnest returns n with an input of the joins below it moved above it, if one of
// conds equates that input with the elements. Otherwise it returns nil.
func joinAfterUnnest(n *logical.Unnest, conds []logical.Expr) logical.Node {
	passed := n.Passed()
	for _, c := range conds {
		for _, column := range equatedWithElements(c, passed) {
			l := lift(n, column)
			if l == nil {
				continue
			}
			// A list that fails for ordinary values must not meet the rows that the join drops.
			width := logical.OutputWidth(l.input)
			links := slices.Clone(l.conds)
			for _, c := range conds {
				if logical.ColumnsWithin(c, 0, passed) {
					links = append(links, logical.Substitute(c, l.exprs))
				}
			}
			if hasFragileList(l.rest) && slices.ContainsFunc(links, func(e logical.Expr) bool {
				return !logical.ColumnsWithin(e, 0, width) && !logical.ColumnsWithin(e, width, width+logical.OutputWidth(l.rest))
			}) {
				continue
			}
			if out := replacing(n, filterBy(&logical.Join{Kind: logical.CrossJoin, Left: l.input, Right: l.rest}, l.conds), l.exprs); out != logical.Node(n) {
				return out
			}
		}
	}
	return nil
}

// hasFragileList reports whether the Unnests at the top of n compute a fragile expression.
func hasFragileList(n logical.Node) bool {
	switch n.(type) {
	case *logical.Unnest, *logical.Project:
		return slices.ContainsFunc(logical.NodeExprs(n), logical.Fragile) || hasFragileList(n.Inputs()[0])
	}
	return false
}

// equatedWithElements lists the columns before passed that an equality in cond compares with
// the columns after them.
func equatedWithElements(cond logical.Expr, passed int) []int {
	var columns []int
	logical.Walk(cond, func(e logical.Expr) {
		operands := slices.Concat(operandsOf("=", e), operandsOf(notDistinct, e))
		for i, x := range operands {
			if logical.ColumnsWithin(x, 0, passed) && !logical.ColumnsWithin(operands[1-i], 0, passed) {
				logical.Walk(x, func(x logical.Expr) {
					if c, ok := x.(*logical.Column); ok {
						columns = append(columns, c.Index)
					}
				})
			}
		}
	})
	return columns
}

// lift separates the input of an inner join that has a column of n. It returns nil if there
// is no such join, or if a list needs that input.
func lift(n logical.Node, column int) *lifted {
	passed := logical.PassedColumns(n)[column]
	if passed == logical.Computed || slices.ContainsFunc(logical.NodeExprs(n), logical.IsVolatile) {
		return nil
	}
	switch n := n.(type) {
	case *logical.Join:
		if reorderable(n) {
			return liftFromJoin(n, column)
		}
	case *logical.Filter:
		if l := lift(n.Input, passed); l != nil {
			if cond, ok := inlined([]logical.Expr{n.Predicate}, l.exprs); ok {
				l.conds = append(l.conds, cond...)
				return l
			}
		}
	case *logical.Project:
		if l := lift(n.Input, passed); l != nil {
			var ok bool
			l.exprs, ok = inlined(n.Exprs, l.exprs)
			if ok {
				return l
			}
		}
	case *logical.Unnest:
		if l := lift(n.Input, passed); l != nil {
			return l.below(n)
		}
	}
	return nil
}

func liftFromJoin(n *logical.Join, column int) *lifted {
	s, inputs, side := sidesOf(n), n.Inputs(), 0
	if column >= s[1] {
		side = 1
	}
	other := inputs[1-side]
	l := lift(inputs[side], column-s[side])
	if l == nil {
		l = &lifted{input: inputs[side], rest: other, exprs: columnExprs(logical.OutputFields(inputs[side]))}
	} else {
		l.rest = &logical.Join{Kind: logical.CrossJoin, Left: l.rest, Right: other}
	}
	first := logical.OutputWidth(l.input) + logical.OutputWidth(l.rest) - logical.OutputWidth(other)
	others := columnExprs(logical.OutputFields(other))
	for i, e := range others {
		others[i] = logical.ShiftColumns(e, first)
	}
	l.exprs = slices.Insert(l.exprs, (1-side)*len(l.exprs), others...)
	for _, k := range n.On {
		l.conds = append(l.conds, logical.Equal(l.exprs[k.Left], l.exprs[s[1]+k.Right]))
	}
	residual, ok := inlined(logical.Optional(n.Residual), l.exprs)
	if !ok {
		return nil
	}
	l.conds = append(l.conds, residual...)
	return l
}

// below applies an Unnest to the rest.
func (l *lifted) below(n *logical.Unnest) *lifted {
	width, passed, fields := logical.OutputWidth(l.input), n.Passed(), logical.OutputFields(l.rest)
	in := &logical.Project{Input: l.rest, Exprs: columnExprs(fields)}
	for _, f := range fields {
		in.Names = append(in.Names, f.Name)
	}
	for i, list := range l.exprs[passed:] {
		if !logical.ColumnsWithin(list, width, width+len(fields)) {
			return nil
		}
		in.Exprs, in.Names = append(in.Exprs, logical.ShiftColumns(list, -width)), append(in.Names, logical.OutputFields(n)[passed+i].Name)
	}
	l.rest, l.exprs = n.Over(in), l.exprs[:passed:passed]
	for _, e := range columnExprs(logical.OutputFields(l.rest))[len(fields):] {
		l.exprs = append(l.exprs, logical.ShiftColumns(e, width))
	}
	return l
}
