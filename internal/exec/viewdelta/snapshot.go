package viewdelta

import (
	"skein/catalog"
	"skein/planner"
)

// moment is one end of the period that a refresh covers.
type moment int

const (
	before moment = iota
	after
)

// rows returns the rows of n at a moment that pass a restriction. It applies the restriction as near the scans as it can.
func (p *plan) rows(n planner.Node, at moment, r restriction) planner.Node {
	n, part := p.timed(n, at), r
	switch n := n.(type) {
	case *planner.Values:
		return r.apply(n)
	case *planner.Scan:
		return r.apply(p.snapshot(n, at))
	case *planner.Aggregate, *planner.Window:
		return p.stageRows(p.view.stageOf[n], at, r)
	case *planner.Join:
		return p.joinRows(n, at, r)
	case *planner.Union:
		var branches []planner.Node
		for _, b := range n.Branches {
			branches = append(branches, p.rows(b, at, r))
		}
		return union(branches...)
	case *planner.Project:
		part = r.below(func(e planner.Expr) planner.Expr {
			if _, small := planner.Inlining(e, n.Exprs); !small {
				return nil
			}
			return substitute(e, n.Exprs)
		})
	case *planner.Unnest:
		part = r.within(0, n.Passed())
	case *planner.Barrier:
		part.guarded = true
		part = part.within(0, width(n))
	}
	return r.complete(over(n, p.rows(n.Inputs()[0], at, part)), part)
}

// snapshot returns a copy of a scan that reads its table at a moment.
func (p *plan) snapshot(n *planner.Scan, at moment) *planner.Scan {
	scan, timestamp := *n, p.in.To
	if at == before && p.in.Changes[n.Table.ID].Total() > 0 { // A table without changes has the same rows at To.
		timestamp = p.in.From
	}
	if timestamp != 0 {
		scan.Table = n.Table.At(timestamp)
	}
	return &scan
}

func (p *plan) joinRows(j *planner.Join, at moment, r restriction) planner.Node {
	kind, middle := j.Kind, width(j.Left)
	left, right := r.within(0, middle), r.within(middle, width(j))
	// Restricting a side that the join fills with NULLs would make more such rows. But r may reject them all.
	switch {
	case isInner(j):
	case kind == planner.LeftJoin && right.rejectsNulls():
		kind = planner.InnerJoin
	case kind != planner.FullJoin:
		right = restriction{}
	case left.rejectsNulls():
		kind, right = planner.LeftJoin, restriction{}
	case right.rejectsNulls():
		kind, left = planner.RightJoin, restriction{}
	default:
		left, right = restriction{}, restriction{}
	}
	leftRows := p.rows(j.Left, at, left)
	if kind == planner.InnerJoin && j.Kind == planner.LeftJoin {
		leftRows = withoutNullKeys(leftRows, j.On)
	}
	return r.complete(rejoin(j, kind, leftRows, p.rows(j.Right, at, right)), left, right)
}

// withoutNullKeys drops the left rows that can match nothing. The optimizer then turns the outer joins that supply the
// keys into inner joins too, and can start with the restricted table.
func withoutNullKeys(left planner.Node, on []planner.JoinKey) planner.Node {
	own := columns(left)
	for _, k := range on {
		if !k.NullSafe && own[k.Left].Nullable() {
			left = filter(left, &planner.Call{Func: "is not null", Args: list(own[k.Left]), DataType: catalog.Boolean})
		}
	}
	return left
}
