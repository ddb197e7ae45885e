package logical

import "skein/catalog"

// TableBounds has the bounds by which a scan may skip the tablets of one table.
type TableBounds struct {
	// Tablets is parallel to Locator.Tablets. An element is nil for a tablet without bounds.
	Tablets []*catalog.TabletBounds
	// Columns has the id of each column that one of them bounds.
	Columns []int
}

// BoundsLocator is a Locator that knows the bounds of tablets. A plan that is made with it may run only at a timestamp at
// which those bounds hold, and the caller must check that.
type BoundsLocator interface {
	// Bounds returns nil if no tablet of the table has any.
	Bounds(*catalog.Table) *TableBounds
}
