package viewdelta

import (
	"slices"

	"skein/planner"
)

// joinDelta returns the delta of a join, or nil if neither input has one. It treats the changes as two steps: first the right
// input changes while the left one has its old rows, and then the left input changes while the right one has its new rows.
// For an inner join of L and R, that is
//
//	(L before JOIN delta of R) UNION ALL (delta of L JOIN R after)
//
// Each input's delta is computed once, so n joins need on the order of n² scans.
func (p *plan) joinDelta(j *planner.Join) planner.Node {
	if j.Kind == planner.FullJoin {
		return p.fullJoinDelta(j)
	}
	var ofLeft, ofRight planner.Node
	if d := p.delta(j.Left); d != nil {
		ofLeft = rejoin(j, j.Kind, d, p.partners(j, d, after))
	}
	if d := p.delta(j.Right); d != nil {
		ofRight = p.rightChanges(j, d)
	}
	return union(ofLeft, ofRight)
}

// rightChanges returns what the delta of the right input does to the join of the old left rows.
func (p *plan) rightChanges(j *planner.Join, delta planner.Node) planner.Node {
	if isInner(j) {
		return pairs(j, p.partners(swapped(j), delta, before), delta)
	}
	// In the other joins, a left row's output depends on whether it has any match, which the delta alone cannot tell. So the
	// left rows that may match a changed row are joined with both the old and the new right rows.
	touched := p.rows(j.Left, before, byJoinKeys(swapped(j), delta))
	if keys := decidingKeys(j); j.Residual != nil || len(keys) == 0 {
		loose := *j
		loose.On = keys
		touched = rejoin(&loose, planner.SemiJoin, touched, delta)
	}
	touched = p.share(touched)
	change := func(kind planner.JoinKind) planner.Node {
		return difference(rejoin(j, kind, touched, p.partners(j, touched, after)), rejoin(j, kind, touched, p.partners(j, touched, before)))
	}
	if j.Kind != planner.LeftJoin {
		return net(change(j.Kind))
	}
	unmatched := change(planner.AntiJoin) // A left row with no match is padded with NULLs.
	return union(pairs(j, touched, delta), project(unmatched, columns(unmatched), nulls(planner.OutputFields(j.Right))))
}

// fullJoinDelta treats a full join as a left join plus the right rows without a match.
func (p *plan) fullJoinDelta(j *planner.Join) planner.Node {
	left, anti := *j, swapped(j)
	left.Kind, anti.Kind = planner.LeftJoin, planner.AntiJoin
	unmatched := p.joinDelta(anti)
	if unmatched == nil {
		return nil
	}
	all := columns(unmatched)
	return union(p.joinDelta(&left), project(unmatched, all[:1], nulls(planner.OutputFields(j.Left)), all[1:]))
}

// pairs returns the inner join of left rows with a delta of the right input, as a delta.
func pairs(j *planner.Join, left, delta planner.Node) planner.Node {
	joined := rejoin(j, planner.InnerJoin, left, delta)
	all, at := columns(joined), width(left)
	return project(joined, all[at:at+1], all[:at], all[at+1:])
}

// partners returns at least the rows of the right input that matter to some left rows, which must be shared.
func (p *plan) partners(j *planner.Join, left planner.Node, at moment) planner.Node {
	if readsOneTable(j.Right) || isInner(j) && onlyInnerJoins(j.Right) { // The join order and runtime filters suffice.
		return p.rows(j.Right, at, restriction{})
	}
	return p.rows(j.Right, at, byJoinKeys(j, left))
}

// byJoinKeys restricts the right input to the keys of some left rows, which may have a weight.
func byJoinKeys(j *planner.Join, left planner.Node) restriction {
	r, right, shift := restriction{keys: left}, columns(j.Right), width(left)-width(j.Left)
	for _, k := range decidingKeys(j) {
		r.matches = append(r.matches, match{value: right[k.Right], key: shift + k.Left, nullSafe: k.NullSafe})
	}
	return r
}

// decidingKeys returns the keys in which two rows must agree to matter to each other. For IN, a NULL matters to all rows.
func decidingKeys(j *planner.Join) []planner.JoinKey {
	if j.Kind != planner.MarkJoin {
		return j.On
	}
	left, right := planner.OutputFields(j.Left), planner.OutputFields(j.Right)
	return slices.DeleteFunc(slices.Clone(j.On), func(k planner.JoinKey) bool {
		return !k.NullSafe && (left[k.Left].Nullable || right[k.Right].Nullable)
	})
}

// rejoin joins other inputs by the condition of j. Either may have a weight before its columns.
func rejoin(j *planner.Join, kind planner.JoinKind, left, right planner.Node) planner.Node {
	if kind == planner.InnerJoin && len(j.On) == 0 && j.Residual == nil {
		kind = planner.CrossJoin
	}
	all, middle := columns(left, right), width(left)
	l, r := middle-width(j.Left), width(right)-width(j.Right)
	out := &planner.Join{Kind: kind, Left: left, Right: right, Residual: substitute(j.Residual, slices.Concat(all[l:middle], all[middle+r:]))}
	for _, k := range j.On {
		out.On = append(out.On, planner.JoinKey{Left: l + k.Left, Right: r + k.Right, NullSafe: k.NullSafe})
	}
	return out
}

// swapped exchanges the inputs of a join, and keeps its kind.
func swapped(j *planner.Join) *planner.Join {
	all, middle := columns(j.Right, j.Left), width(j.Right)
	out := &planner.Join{Kind: j.Kind, Left: j.Right, Right: j.Left, Residual: substitute(j.Residual, slices.Concat(all[middle:], all[:middle]))}
	for _, k := range j.On {
		out.On = append(out.On, planner.JoinKey{Left: k.Right, Right: k.Left, NullSafe: k.NullSafe})
	}
	return out
}

func isInner(j *planner.Join) bool { return j.Kind == planner.InnerJoin || j.Kind == planner.CrossJoin }

func isColumn(e planner.Expr) bool {
	_, ok := e.(*planner.Column)
	return ok
}

func readsOneTable(n planner.Node) bool {
	switch n.(type) {
	case *planner.Scan, *planner.Values:
		return true
	case *planner.Filter, *planner.Project:
		return readsOneTable(n.Inputs()[0])
	}
	return false
}

// onlyInnerJoins reports whether the optimizer may join the tables of n in any order.
func onlyInnerJoins(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Join:
		return isInner(n) && !slices.ContainsFunc(n.On, func(k planner.JoinKey) bool { return k.NullSafe }) &&
			onlyInnerJoins(n.Left) && onlyInnerJoins(n.Right)
	case *planner.Filter:
		return onlyInnerJoins(n.Input)
	case *planner.Project:
		if !slices.ContainsFunc(n.Exprs, func(e planner.Expr) bool { return !isColumn(e) }) {
			return onlyInnerJoins(n.Input)
		}
	}
	return readsOneTable(n)
}
