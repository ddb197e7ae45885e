package planner

import (
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// BoundsLocator is a Locator with which the bounds of tablets prune them. TableBounds has those of one table.
type (
	BoundsLocator = logical.BoundsLocator
	TableBounds   = logical.TableBounds
)

// BoundedScans appends the scans of a tree that may skip tablets by their bounds.
func BoundedScans(list []*Scan, n Node, locator BoundsLocator) []*Scan {
	scan, ok := n.(*logical.Scan)
	if ok && scan.Filter != nil && scan.Files == nil && !scan.Table.System && physical.FiltersBounded(scan, locator.Bounds(scan.Table)) {
		return append(list, scan)
	}
	for _, in := range n.Inputs() {
		list = BoundedScans(list, in, locator)
	}
	return list
}
