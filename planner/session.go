package planner

import (
	"slices"

	"skein/planner/internal/logical"
)

// NeedsSession reports whether a tree calls a function that only the coordinator can
// evaluate, such as nextval.
func NeedsSession(n Node) bool {
	return callsSession(logical.NodeExprs(n)...) || slices.ContainsFunc(n.Inputs(), NeedsSession)
}

// ChangesState reports whether a tree calls a function that changes a setting, a sequence, a lock or another session.
func ChangesState(n Node) bool {
	return callsAny(logical.ChangesState, logical.NodeExprs(n)) || slices.ContainsFunc(n.Inputs(), ChangesState)
}

// ChangesMoreThanSequences is ChangesState without nextval, whose values a failed write can give back.
func ChangesMoreThanSequences(n Node) bool {
	lasts := func(function string) bool { return function != "nextval" && logical.ChangesState(function) }
	return callsAny(lasts, logical.NodeExprs(n)) || slices.ContainsFunc(n.Inputs(), ChangesMoreThanSequences)
}

func callsSession(exprs ...logical.Expr) bool { return callsAny(logical.UsesSession, exprs) }

func callsAny(wanted func(function string) bool, exprs []logical.Expr) bool {
	uses := func(x logical.Expr) bool { c, ok := x.(*logical.Call); return ok && wanted(c.Func) }
	return slices.ContainsFunc(exprs, func(e logical.Expr) bool { return logical.Contains(e, uses) })
}

// pinFor gathers a stage on the coordinator, and keeps it there, if the expressions
// need the session.
func (p *distributor) pinFor(s *stage, exprs ...logical.Expr) *stage {
	if callsSession(exprs...) {
		s = p.graph.gather(s)
		s.producers[0].pinned = true
	}
	return s
}

// planSessionScan plans a scan whose filter needs the session.
func (p *distributor) planSessionScan(n *logical.Scan) (*stage, error) {
	scan := *n
	scan.Filter = nil
	return p.planFilter(&logical.Filter{Input: &scan, Predicate: n.Filter})
}

// HasEffect reports whether an expression calls a function for its effect, such as set_config.
func HasEffect(e Expr) bool { return logical.HasEffect(e) }

// AffectsOthers reports whether expressions take or release an advisory lock, or signal a session. Such a call must not
// run for a row that the query does not need.
func AffectsOthers(exprs ...Expr) bool { return callsAny(logical.AffectsOthers, exprs) }

// NodeAffectsOthers is AffectsOthers for a node's own expressions.
func NodeAffectsOthers(n Node) bool { return AffectsOthers(logical.NodeExprs(n)...) }
