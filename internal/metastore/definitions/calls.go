package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// Invariant: every function that a visible table calls exists, and matches the table's copy in name and definition. A
// hidden or retired table is checked when it becomes visible.

// updateCopies gives a relation that is about to become visible the present versions of its types and functions.
func updateCopies(s *Set, t *catalog.Table) *sqlstate.Error {
	current, err := t.WithEnums(s.objects.get)
	if err == nil {
		current, err = current.WithFunctions(s.objects.get)
	}
	if err != nil {
		return err
	}
	*t = *current
	return updateDomains(s, t)
}

// callerOf returns the first part of a table's definition that calls a function.
func callerOf(t *catalog.Table, id catalog.ObjectID) (catalog.Caller, bool) {
	for _, c := range t.Callers() {
		if c.Function(id) != nil {
			return c, true
		}
	}
	return catalog.Caller{}, false
}

// tablesCalling returns the visible tables that call a function.
func tablesCalling(s *Set, id catalog.ObjectID) []catalog.TableID {
	return s.tables.Matching(tableset.Uses(id), func(r *tableset.Record) bool {
		_, calls := callerOf(r.Table, id)
		return calls && !r.Hidden
	})
}

// followFunction propagates a function's new name, from o, to the tables that call it. It rejects a new definition,
// because stored values and keys were computed with the current one. It changes nothing if it fails.
func followFunction(s *Set, old, o *catalog.Object) *sqlstate.Error {
	if old == nil || o.Function == nil {
		return nil
	}
	object := func(id catalog.ObjectID) *catalog.Object {
		if id == o.ID {
			return o
		}
		return s.objects.get(id)
	}
	var changed []tableset.Record
	for _, id := range tablesCalling(s, o.ID) {
		r := *s.tables.Stored(id)
		t, err := r.Table.WithFunctions(object)
		if err != nil {
			return err
		}
		if t != r.Table {
			r.Table = t
			changed = append(changed, r)
		}
	}
	for _, r := range changed {
		s.tables.Store(&r)
	}
	return nil
}

// checkUncalled refuses to drop a function while a table that stays calls it. That holds with CASCADE
// too, because only a gateway knows what else depends on a column.
func checkUncalled(s *Set, o *catalog.Object, dropping []ref) *sqlstate.Error {
	for _, id := range tablesCalling(s, o.ID) {
		if t := s.tables.Relation(id); !slices.Contains(dropping, relationRef(id)) {
			c, _ := callerOf(t, o.ID)
			kind := "FUNCTION"
			if o.ExtensionName() != "" {
				kind = "EXTENSION"
			}
			return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because %s of %s depends on it", o, c, t.QualifiedName()).
				WithHint("Use DROP %s ... CASCADE to drop that too.", kind)
		}
	}
	return nil
}

// dropLiveDefaults removes the defaults that call a dropped function. Only a live default can be left by then, because
// its function may be dropped with a relation, a column or another function that it depends on.
func dropLiveDefaults(s *Set, function catalog.ObjectID) {
	calls := func(c catalog.Column) bool { return c.Calls.IsLive() && c.Calls.Function(function) != nil }
	for _, id := range tablesCalling(s, function) {
		r := *s.tables.Stored(id)
		if !slices.ContainsFunc(r.Table.Columns, calls) {
			continue
		}
		r.Table = new(*r.Table)
		r.Table.Columns = slices.Clone(r.Table.Columns)
		for i, c := range r.Table.Columns {
			if calls(c) {
				r.Table.Columns[i].SetDefault("")
			}
		}
		s.tables.Store(&r)
	}
}
