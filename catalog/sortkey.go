package catalog

// SortKeyOption is the name of the table option that sets Table.SortKey.
const SortKeyOption = "sort_key"

// SortColumn is one column of a table's sort key. As in ORDER BY, NULLs come last, or first if it is Descending.
type SortColumn struct {
	// Column is the column's id.
	Column     int  `json:"column"`
	Descending bool `json:"descending,omitempty"`
}
