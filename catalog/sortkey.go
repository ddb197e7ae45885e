package catalog

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// SortKeyOption is the name of the table option that sets Table.SortKey.
const SortKeyOption = "sort_key"

// SortColumn is one column of a table's sort key. As in ORDER BY, NULLs come last, or first if it is Descending.
type SortColumn struct {
	// Column is the id of a column whose type satisfies CanSortBy.
	Column     int  `json:"column"`
	Descending bool `json:"descending,omitempty"`
}

// CanSortBy reports whether a column of a type can be in a sort key.
func CanSortBy(dt arrow.DataType) bool {
	return KeyableType(dt) && !arrow.IsNested(dt.ID()) && !coltype.IsJSON(dt)
}

// HasSortKey reports whether the table has a sort key.
func (t *Table) HasSortKey() bool { return len(t.SortKey) > 0 }

// FitSortKey returns a key without the columns that the table lacks or cannot be sorted by. It is nil if none remains.
func (t *Table) FitSortKey(key []SortColumn) (fitting []SortColumn) {
	for _, c := range key {
		if at := t.ColumnByID(c.Column); at >= 0 && CanSortBy(t.Columns[at].Type) {
			fitting = append(fitting, c)
		}
	}
	return slices.Clip(fitting)
}

// Supersedes reports whether t has a later definition or sort key than another descriptor of the same table.
func (t *Table) Supersedes(other *Table) bool {
	return t.Version > other.Version || t.Version == other.Version && t.SortKeyVersion > other.SortKeyVersion
}
