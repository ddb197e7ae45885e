package ddltext

import (
	"skein/catalog"
	"skein/internal/schema/sortkey"
)

// FormatSortKey writes the value of the option sort_key, or "" for a table without one.
func FormatSortKey(t *catalog.Table) string {
	parts := make([]sortkey.Part, len(t.SortKey))
	for i, c := range t.SortKey {
		name := t.Columns[t.ColumnByID(c.Column)].Name
		parts[i] = sortkey.Part{Name: name, Quoted: QuoteIdent(name) != name, Descending: c.Descending}
	}
	return sortkey.Format(parts)
}

func sortOptions(t *catalog.Table) []TableOption {
	if !t.HasSortKey() {
		return nil
	}
	return []TableOption{{catalog.SortKeyOption, FormatSortKey(t), true}}
}
