package ir

import "skein/planner"

// HasSourceOrder reports whether one node returns the rows of n in a defined order.
func HasSourceOrder(b *Builder, n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Scan:
		return n.Table.Keyless()
	case *planner.Values, *planner.Sort, *planner.Union:
		return true
	case *planner.Filter, *planner.Project, *planner.Barrier, *planner.Limit, *planner.Unnest:
		return HasSourceOrder(b, n.Inputs()[0])
	case *planner.Window:
		return len(n.PartitionBy)+len(n.OrderBy) == 0 && HasSourceOrder(b, n.Input)
	case *planner.Join:
		return b.orders.subqueryJoins[n] && HasSourceOrder(b, n.Left)
	case *planner.CommonScan:
		return HasSourceOrder(b, b.CTE(n.ID).Input)
	}
	return false
}
