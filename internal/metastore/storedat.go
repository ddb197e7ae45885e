package metastore

import (
	"skein/catalog"
	"skein/sqlstate"
)

// StoredAt returns a visible or retired table with the columns and enum labels that it had at a timestamp. Unlike
// TableAt, it ignores the retention. The snapshot must include all changes up to the timestamp.
//
// The error is 42P01 if the table is known not to have been visible then, and 55000 if that history may be gone.
func StoredAt(s *MetaSnapshot, id catalog.TableID, at uint64) (*catalog.Table, error) {
	t, stored := s.Stored(id)
	_, retired := s.RetiredByID(id)
	switch {
	case !stored && s.Relation(id) == nil:
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "the history of the table with id %d is gone, or there never was such a table", id).
			WithHint("skein.table_history lists what can be read.")
	case !retired && (VisibleTable(s, id) == nil || t.Temporary != nil):
		return nil, sqlstate.New(sqlstate.UndefinedTable, "there is no permanent table with id %d", id)
	}
	definitions := allDefinitions(s, t)
	if oldest := max(definitions[0].From, s.HistoryBegan); at < oldest {
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "table %s has no history at %s: %w", t.QualifiedName(), TimeText(at), &NoHistoryError{oldest})
	}
	for _, d := range definitions {
		if d.From <= at && at < d.Until {
			return d.Over(t, at).At(at), nil
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "table %s with id %d had been dropped or replaced at %s", t.QualifiedName(), id, TimeText(at))
}
