package tableoption

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/schema/sortkey"
	"skein/sqlstate"
)

// SortKey is the order into which compaction brings the rows of each tablet.
var SortKey = &Option{
	Name:    catalog.SortKeyOption,
	Needs:   func(t *catalog.Table) compat.Gate { return gateIf(t.HasSortKey(), compat.SortKeys) },
	Feature: "the sort key",
	Parse:   parseSortKey,
	Check:   checkSortKey,
	Print: func(t *catalog.Table) []Entry {
		if !t.HasSortKey() {
			return nil
		}
		return []Entry{text(catalog.SortKeyOption, FormatSortKey(t))}
	},
	Copy: func(to, from *catalog.Table) { to.SortKey = from.SortKey },
	Renumber: func(t *catalog.Table, newID func(int) int) {
		t.SortKey = slices.Clone(t.SortKey)
		for i, c := range t.SortKey {
			t.SortKey[i].Column = newID(c.Column)
		}
	},
	Like:       true,
	KeepsPlans: true,
	Sample:     Sample{With: "sort_key = 'note, at DESC'"},
}

func parseSortKey(in Input, t *catalog.Table) error {
	list, err := in.Text()
	if err != nil {
		return err
	}
	t.SortKey, err = sortkey.Bind(t, list)
	if err != nil {
		return err
	}
	return in.RequireGate(compat.SortKeys, "a sort key")
}

func checkSortKey(t *catalog.Table) *sqlstate.Error {
	if len(t.FitSortKey(t.SortKey)) < len(t.SortKey) {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "the sort key of table %s has a missing or unsortable column", t.QualifiedName())
	}
	for i, c := range t.SortKey {
		if slices.ContainsFunc(t.SortKey[:i], func(earlier catalog.SortColumn) bool { return earlier.Column == c.Column }) {
			name := t.Columns[t.ColumnByID(c.Column)].Name
			return sqlstate.New(sqlstate.InvalidColumnReference, "the sort key of table %s names column %q twice", t.QualifiedName(), name)
		}
	}
	return nil
}

// FormatSortKey writes the value of the option sort_key, or "" for a table without one.
func FormatSortKey(t *catalog.Table) string {
	parts := make([]sortkey.Part, len(t.SortKey))
	for i, c := range t.SortKey {
		name := t.Columns[t.ColumnByID(c.Column)].Name
		needsQuotes := !sqllex.IsPlain(name) || slices.Contains(sqllex.Reserved, name)
		parts[i] = sortkey.Part{Name: name, Quoted: needsQuotes, Descending: c.Descending}
	}
	return sortkey.Format(parts)
}
