package planner

import (
	"slices"

	"skein/planner/internal/logical"
)

// FileDemand is what the consumer of a file scan needs.
type FileDemand = logical.FileDemand

// countingFiles marks the file scan below an aggregate that needs only a row count.
func countingFiles(n *logical.Aggregate) *logical.Aggregate {
	reads := func(c logical.AggCall) bool { return c.Arg >= 0 || len(c.Args)+len(c.OrderBy) > 0 }
	if in := withDemand(n.Input, FileDemand{Counts: len(n.GroupBy) == 0 && !slices.ContainsFunc(n.Calls, reads)}); in != nil {
		out := *n
		out.Input = in
		return &out
	}
	return n
}

// limitingFiles pushes a limit into the file scan below it.
func limitingFiles(n *logical.Limit) *logical.Limit {
	reach := logical.AddLimit(n.Limit, n.Offset)
	if in := withDemand(n.Input, FileDemand{Rows: max(reach, 1)}); in != nil && reach >= 0 {
		out := *n
		out.Input = in
		return &out
	}
	return n
}

// withDemand copies an unfiltered scan of a table's files, and the projections above it, and sets the scan's demand. It
// returns nil for any other tree.
func withDemand(n logical.Node, demand FileDemand) logical.Node {
	switch n := n.(type) {
	case *logical.Project:
		counts := !slices.ContainsFunc(n.Exprs, func(e logical.Expr) bool {
			_, literal := e.(*logical.Literal)
			_, column := e.(*logical.Column)
			return !literal && !(column && demand.Counts)
		})
		if in := withDemand(n.Input, FileDemand{Counts: counts, Rows: demand.Rows}); in != nil {
			return &logical.Project{Input: in, Exprs: n.Exprs, Names: n.Names}
		}
	case *logical.Scan:
		if n.Files != nil && n.Files.Select != nil && n.Filter == nil {
			scan, files := *n, *n.Files
			scan.Files, files.Demand = &files, demand
			return &scan
		}
	}
	return nil
}
