package tabledef

import (
	"slices"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/sqlstate"
)

// alterSortKey gives the table its new sort key, once the statement's other actions have settled the columns.
// The last SET or RESET counts.
func alterSortKey(a *alterer, actions []AlterAction) error {
	t, named := a.table, false
	for _, action := range actions {
		if action.Kind != SetSortKey {
			continue
		}
		if t.Kind() == catalog.KindView {
			return sqlstate.New(sqlstate.WrongObjectType, "%s is a view, which stores no rows to sort", t.QualifiedName())
		}
		t.SortKey, named = nil, true
		if action.sortKey == nil {
			continue
		}
		if err := a.parseOption(tableoption.SortKey, action.sortKey, t); err != nil {
			return err
		}
	}
	for _, c := range t.SortKey {
		at := t.ColumnByID(c.Column)
		unsortable := at >= 0 && !catalog.CanSortBy(t.Columns[at].Type)
		if unsortable && t.Mirror == "" { // A mirror must follow its source, so its column leaves the key.
			return a.columnError(sqlstate.FeatureNotSupported, t.Columns[at].Name, "is in the sort key, which cannot have the type %s",
				catalog.TypeName(t.Columns[at].Type)).WithHint("Use SET or RESET (sort_key) first, or in the same statement.")
		}
		if a.old.ColumnByID(c.Column) < 0 {
			a.needs(ByDefinition) // A new column's id belongs to this version of the table.
		}
	}
	t.SortKey = t.FitSortKey(t.SortKey) // The meta group does the same.
	if named && !slices.Equal(t.SortKey, a.old.SortKey) {
		a.plan.Actions = append(a.plan.Actions, AlterAction{Kind: SetSortKey})
	}
	return nil
}

// restoreSortKey keeps the current sort key, as far as the restored table has its columns. If nothing remains of it,
// a table that was replaced gets its own key back.
func restoreSortKey(p *restorer, former origin) {
	t := p.table
	t.SortKey = t.FitSortKey(p.Now.SortKey)
	if len(t.SortKey) < len(p.Now.SortKey) {
		p.notef("its sort key loses the columns that it could not be sorted by then")
	}
	if p.Succeeded && !t.HasSortKey() {
		for _, c := range former.SortKey {
			if at := former.at(c.Column); at >= 0 {
				t.SortKey = append(t.SortKey, catalog.SortColumn{Column: t.ColumnID(at), Descending: c.Descending})
			}
		}
	}
	if !slices.Equal(t.SortKey, p.Now.SortKey) {
		p.plan.Actions = append(p.plan.Actions, AlterAction{Kind: SetSortKey})
	}
}
