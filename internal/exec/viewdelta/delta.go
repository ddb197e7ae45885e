package viewdelta

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// delta returns the changes of n's rows, or nil if there can be none. The first column is the weight: 1 for an
// inserted row, and -1 for a deleted one. The columns of n follow. Rows may cancel each other.
func (p *plan) delta(n planner.Node) planner.Node {
	d, ok := p.deltas[n]
	if !ok {
		d = p.share(union(p.derive(p.timed(n, after)), p.clockDelta(n)))
		p.deltas[n] = d
	}
	return d
}

// grossDelta returns the delta of n, but does not net the changes of the scans that only filters, projections and unions
// separate from n. It serves a stage in whose counts the rows cancel anyway, so that netting would only add an aggregation.
func (p *plan) grossDelta(n planner.Node) planner.Node {
	if !passesChanges(n) {
		return p.delta(n)
	}
	if scan, ok := p.timed(n, after).(*planner.Scan); ok {
		return union(p.scanDelta(scan), p.clockDelta(n))
	}
	return union(rowwiseDelta(p.timed(n, after), p.grossDelta), p.clockDelta(n))
}

// passesChanges reports whether the grossDelta of n can differ from its delta.
func passesChanges(n planner.Node) bool {
	switch n.(type) {
	case *planner.Scan, *planner.Filter, *planner.Project, *planner.Union:
		// Netting keeps a bad row that was corrected before the refresh away from the expressions.
		return !slices.ContainsFunc(planner.NodeExprs(n), func(e planner.Expr) bool { return e != nil && planner.CanFail(e) })
	}
	return false
}

// derive returns the part of the delta of n that the changes of its inputs cause, or nil. clockDelta has the part that the
// passing of time causes.
func (p *plan) derive(n planner.Node) planner.Node {
	switch n := n.(type) {
	case *planner.Values:
		return nil
	case *planner.Scan:
		if p.in.Changes[n.Table.ID].mixed() { // Netting removes the updates of columns that the query does not read.
			return net(p.scanDelta(n))
		}
		return p.scanDelta(n)
	case *planner.Join:
		return p.joinDelta(n)
	case *planner.Aggregate, *planner.Window:
		return p.stageDelta(p.view.stageOf[n])
	}
	return rowwiseDelta(n, p.delta)
}

// rowwiseDelta applies a node that treats each row alone to the deltas of its inputs.
func rowwiseDelta(n planner.Node, deltaOf func(planner.Node) planner.Node) planner.Node {
	if n, ok := n.(*planner.Union); ok {
		var branches []planner.Node
		for _, b := range n.Branches {
			branches = append(branches, deltaOf(b))
		}
		return union(branches...)
	}
	in := deltaOf(n.Inputs()[0])
	if in == nil {
		return nil
	}
	all := columns(in)
	switch n := n.(type) {
	case *planner.Filter:
		return filter(in, substitute(n.Predicate, all[1:]))
	case *planner.Project:
		return project(in, all[:1], substituteAll(n.Exprs, all[1:]))
	case *planner.Barrier:
		// A join below may pair a deleted row with a new permission. That row was never visible, so no expression may see it.
		in = net(in)
	}
	return over(n, in)
}

// scanDelta returns the changes of a table that pass the scan's filter, or nil if the table has no changes. It does not net them.
func (p *plan) scanDelta(n *planner.Scan) planner.Node {
	count := p.in.Changes[n.Table.ID]
	if count.Total() == 0 {
		return nil
	}
	changes := n.Table.At(p.in.To).ChangesSince(p.in.From)
	changes.ChangeCount = int64(count.Total())
	scan := &planner.Scan{Table: changes, Alias: n.Alias, Projection: append([]int{planner.ChangeColumn}, n.Projection...)}
	all := columns(scan)
	scan.Filter = substitute(n.Filter, all[1:])
	return project(scan, list(ifElse(isInsert(all[0]), bigint(1), bigint(-1))), all[1:])
}

// onlyInserts reports whether all rows of the delta of n are sure to have the weight 1.
func (p *plan) onlyInserts(n planner.Node) bool {
	if p.delta(n) == nil {
		return true
	}
	if p.crossing(n) != nil {
		return false
	}
	switch n := n.(type) {
	case *planner.Scan:
		return p.in.Changes[n.Table.ID].Deletes == 0
	case *planner.Window:
		return false
	case *planner.Aggregate: // Netting leaves only the new groups of a DISTINCT.
		s := p.view.stageOf[n]
		return len(n.Calls) == 0 && s.inner && s.grouping != nil && p.changed[s].grows
	case *planner.Join:
		if n.Kind == planner.FullJoin || !isInner(n) && p.delta(n.Right) != nil {
			return false
		}
	}
	return !slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return !p.onlyInserts(in) })
}

// isNetted reports whether each row that the delta of n inserts is sure to exist afterwards.
func (p *plan) isNetted(n planner.Node) bool {
	if _, joins := n.(*planner.Join); joins || p.crossing(n) != nil {
		return false
	}
	return p.view.stageOf[n] != nil || !slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return !p.isNetted(in) })
}

// unweighted returns the rows of a delta.
func unweighted(delta planner.Node) planner.Node { return project(delta, columns(delta)[1:]) }

// weighted makes a delta of rows.
func weighted(rows planner.Node, weight int64) planner.Node {
	return project(rows, list(bigint(weight)), columns(rows))
}

// difference returns the delta that replaces some rows by others.
func difference(added, removed planner.Node) planner.Node {
	return union(weighted(added, 1), weighted(removed, -1))
}

// net removes the rows of a delta that cancel each other.
func net(delta planner.Node) planner.Node {
	totals := consolidate(delta)
	all := columns(totals)
	total := all[len(all)-1]
	sign := ifElse(positive(total), bigint(1), bigint(-1))
	return repeat(totals, append(list(sign), all[:width(delta)-1]...), call("abs", catalog.BigInt, total))
}

// consolidate returns each different row of a delta once: its values, their variants, and the sum of its weights.
func consolidate(delta planner.Node) planner.Node {
	all := columns(delta)
	keyed := project(delta, all, variants(all[1:]))
	return &planner.Aggregate{Input: keyed, GroupBy: span(1, width(keyed)), Calls: []planner.AggCall{addCounts(0)}}
}

// repeat returns some values of each row of n a number of times.
func repeat(n planner.Node, values []planner.Expr, times planner.Expr) planner.Node {
	return firstColumns(&planner.Unnest{Input: project(n, values, list(times)), Lists: 1, NotNull: true, Fanout: 1}, len(values))
}

// variants returns the further keys that tell equal values apart, such as 0 and -0, or 1 month and 30 days.
func variants(values []planner.Expr) (out []planner.Expr) {
	for _, v := range values {
		if planner.IdenticalIfEqual(v.Type()) || v.Type().ID() == arrow.NULL {
			continue
		}
		digest := call("value_digest", catalog.Bytea, v)
		if arrow.IsFloating(v.Type().ID()) {
			digest = ifElse(compare("=", v, &planner.Literal{Value: 0.0, DataType: v.Type()}), digest, null(catalog.Bytea))
		}
		out = append(out, digest)
	}
	return out
}
