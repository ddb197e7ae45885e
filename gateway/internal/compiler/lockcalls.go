package compiler

import (
	"slices"

	"skein/planner"
	"skein/sqlstate"
)

// demand says which of a node's rows the query needs.
type demand int

const (
	allRows    demand = iota
	pulledRows        // only the first ones, and the node computes no others
	someRows          // only some, but the node computes all
)

// CheckLockCalls refuses a plan that would take a lock, or signal a session, for a row that the query does not need.
// partly says that the plan runs to its end although the client may not fetch all rows.
func CheckLockCalls(root planner.Node, partly bool) error {
	needed := allRows
	if partly {
		needed = someRows
	}
	if !affectsOthers(root) || (lockCalls{map[planner.CommonID]planner.Node{}, map[commonDemand]bool{}}).exact(root, needed) {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "locking or signalling is not supported here, because it could happen for rows that the query does not return").
		WithHint("Join and sort in a subquery, and call the function in the outer select list or WHERE. In a cursor, call it in the select list.")
}

func affectsOthers(n planner.Node) bool {
	return planner.NodeAffectsOthers(n) || slices.ContainsFunc(n.Inputs(), affectsOthers)
}

type lockCalls struct {
	commons map[planner.CommonID]planner.Node
	checked map[commonDemand]bool
}

type commonDemand struct {
	id     planner.CommonID
	needed demand
}

// exact reports whether the calls in a tree run only for needed rows.
func (l lockCalls) exact(n planner.Node, needed demand) bool {
	if atMostOneRow(n) {
		needed = allRows
	}
	below, mayCall := allRows, false
	if needed != allRows {
		below = someRows
	}
	switch n := n.(type) {
	case *planner.Project, *planner.Filter, *planner.Scan, *planner.Barrier:
		below, mayCall = needed, needed != someRows
	case *planner.Values:
		mayCall = needed == allRows
	case *planner.Aggregate:
		below = allRows
	case *planner.Limit:
		if below = needed; n.Limit >= 0 {
			below = max(needed, pulledRows)
		}
	case *planner.Sort: // PostgreSQL may read an index in that order, and stop.
		if n.Limit >= 0 {
			below = someRows
		}
	case *planner.Window: // A computed LIMIT and WITH TIES are filters on these numbers.
		if slices.ContainsFunc(n.Calls, func(c planner.WindowCall) bool { return c.Func == planner.RowNumber || c.Func == planner.Rank }) {
			below = someRows
		}
	case *planner.Join:
		if (n.Kind == planner.SemiJoin || n.Kind == planner.AntiJoin || n.Kind == planner.MarkJoin) && !hasLimit(n.Right) {
			return !planner.NodeAffectsOthers(n) && l.exact(n.Left, below) && l.exact(n.Right, someRows)
		}
	case *planner.With:
		for _, c := range n.Commons {
			l.commons[c.ID] = c.Input
		}
		return l.exact(n.Main, needed)
	case *planner.CommonScan:
		key := commonDemand{n.ID, below}
		l.checked[key] = l.checked[key] || l.commons[n.ID] == nil || l.exact(l.commons[n.ID], below)
		return l.checked[key]
	}
	return (mayCall || !planner.NodeAffectsOthers(n)) && !slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return !l.exact(in, below) })
}

func atMostOneRow(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Values:
		return len(n.Rows) <= 1
	case *planner.Aggregate:
		return len(n.GroupBy) == 0
	case *planner.Limit:
		return n.Limit == 1 || atMostOneRow(n.Input)
	case *planner.Sort:
		return n.Limit == 1 || atMostOneRow(n.Input)
	case *planner.Project, *planner.Filter, *planner.Barrier:
		return atMostOneRow(n.Inputs()[0])
	}
	return false
}

// hasLimit reports whether a subquery says itself how many rows it needs.
func hasLimit(n planner.Node) bool {
	if p, ok := n.(*planner.Project); ok {
		return hasLimit(p.Input)
	}
	limit, ok := n.(*planner.Limit)
	return ok && limit.Limit >= 0
}
