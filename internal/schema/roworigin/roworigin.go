// Package roworigin defines the hidden columns by which a backup recognizes a row after a split or a merge.
//
// A tablet's id and a row id name one row for ever, but a split or a merge copies the row into a new tablet, under a new
// id. The copy therefore stores the row's origin: the tablet in which it was committed, and its id there. Both columns
// are NULL in a row that is still in that tablet, and in one that was copied before the cluster's first backup. Such a
// row is its own origin.
//
//   - No two rows of a snapshot have the same origin, and rows with the same origin have the same values.
//   - The new version of an updated row has no stored origin. Writes and patches never see these columns.
//   - No table's definition lists the columns. Compaction keeps them like any other.
package roworigin

import (
	"slices"

	"skein/catalog"
)

// The ids of the columns. They are above those of a table's columns, and below the flags in the keys of the cache.
const (
	TabletID = 1<<23 - 2
	RowID    = 1<<23 - 1
)

// The names of the columns in skein.backup_rows.
const (
	TabletName = "origin_tablet"
	RowName    = "origin_row_id"
)

// With returns a copy of a table whose columns end with the origin's tablet and row id.
func With(t *catalog.Table) *catalog.Table {
	wider := *t
	wider.Columns = append(slices.Clip(t.Columns),
		catalog.Column{ID: TabletID, Name: TabletName, Type: catalog.BigInt, Nullable: true},
		catalog.Column{ID: RowID, Name: RowName, Type: catalog.BigInt, Nullable: true})
	return &wider
}
