package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// reader is an object with a stored query: a view, a function, or a policy with one of its conditions.
type reader struct {
	ref  ref
	View *catalog.View
	uses []catalog.ObjectID
	name string
	// check says that View is the WITH CHECK of a policy.
	check bool
}

// readerKind is a kind whose objects have stored queries. Those are updated when the relations that they read change.
type readerKind interface {
	// readers returns the visible readers of the records in a scope, which is not nil.
	readers(*scope) []reader
	setQuery(reader)
}

// needs returns the relations and objects that the reader names.
func (r reader) needs() (refs []ref) {
	for _, source := range r.View.Sources {
		refs = append(refs, relationRef(source.Table))
	}
	return append(refs, refsOf(objectKind, r.uses...)...)
}

// needsAny compares only the ids, which relations and objects draw from one counter. It runs before
// checkReader, so the reader may name an id as the wrong kind.
func (r reader) needsAny(refs []ref) bool {
	return slices.ContainsFunc(r.needs(), func(needed ref) bool {
		return slices.Contains(refs, ref{kind: relationKind, id: needed.id}) || slices.Contains(refs, ref{kind: objectKind, id: needed.id})
	})
}

// needing returns the readers of a kind that name a relation or an object.
func needing(k readerKind, needed ref) []reader {
	var term tableset.Term
	switch needed.kind {
	case relationKind:
		term = tableset.Reads(catalog.TableID(needed.id))
	case objectKind:
		term = tableset.Uses(catalog.ObjectID(needed.id))
	default:
		return nil
	}
	return slices.DeleteFunc(k.readers(&scope{terms: []tableset.Term{term}}), func(r reader) bool { return !slices.Contains(r.needs(), needed) })
}

func readerRefs(readers []reader) (refs []ref) {
	for _, r := range readers {
		refs = append(refs, r.ref)
	}
	return refs
}

// readersOf returns the visible readers that name a relation, in a fixed order.
func readersOf(s *Set, id catalog.TableID) (list []reader) {
	for _, k := range s.kinds {
		if k, ok := k.(readerKind); ok {
			list = append(list, needing(k, relationRef(id))...)
		}
	}
	return list
}

// updateReaders stores the Views of readers.
func updateReaders(s *Set, readers ...reader) {
	for _, r := range readers {
		s.kinds[r.ref.kind].(readerKind).setQuery(r)
	}
}

// checkSources refuses a new view that was bound against outdated metadata.
func checkSources(s *Set, v *catalog.Table) *sqlstate.Error { return checkReader(s, viewReader(v)) }

func checkReader(s *Set, v reader) *sqlstate.Error {
	if slices.ContainsFunc(v.uses, func(id catalog.ObjectID) bool { return s.objects.get(id) == nil }) {
		return sqlstate.New(sqlstate.UndefinedObject, "a function or type was dropped while %q was created", v.name).WithHint("Run the statement again.")
	}
	for _, source := range v.View.Sources {
		if source.Table == 0 {
			continue
		}
		t := s.tables.Relation(source.Table)
		if t != nil && slices.ContainsFunc(source.Columns, func(c catalog.ViewColumn) bool { return becameNumeric(t, c) }) {
			return concurrentChange(t)
		}
		if t == nil || slices.ContainsFunc(source.Columns, func(c catalog.ViewColumn) bool { return !provides(t, c) }) {
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q was dropped or altered while %q was created", source.Name, v.name).
				WithHint("Run the statement again.")
		}
	}
	return nil
}

// provides reports whether t has what a view needs of a column.
func provides(t *catalog.Table, c catalog.ViewColumn) bool {
	at := c.Ordinal(t)
	return !c.Used() || at >= 0 && catalog.TypeName(t.Columns[at].Type) == c.Type
}

// brokenViews returns the readers that use a column which the actions have dropped from
// old with CASCADE. Any other change to a used column is an error.
func brokenViews(s *Set, old, altered *catalog.Table, actions []metastore.AlterAction) (broken []ref, err *sqlstate.Error) {
	for _, v := range readersOf(s, old.ID) {
		for _, source := range v.View.Sources {
			for _, c := range source.Columns {
				if source.Table != old.ID || provides(altered, c) {
					continue
				}
				at := c.Ordinal(old)
				if at < 0 { // A Definition has given the table a query that reads a column which it also removed.
					return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "%s reads column %q, which table %s does not have", s.describe(v.ref), c.Name, old.QualifiedName()).
						WithHint("Drop that first.")
				}
				name := old.Columns[at].Name
				if c.Ordinal(altered) >= 0 {
					return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter the type of column %q because %s uses it", name, s.describe(v.ref)).
						WithHint("Drop that first.")
				}
				if !slices.ContainsFunc(actions, func(a metastore.AlterAction) bool { return a.Cascade && a.Name == name }) {
					return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop column %q of table %s because %s depends on it", name, old.QualifiedName(), s.describe(v.ref)).
						WithHint("Use DROP COLUMN ... CASCADE to drop the dependent objects too.")
				}
				broken = append(broken, v.ref)
			}
		}
	}
	return broken, nil
}

// replacedKind names a relation that is being replaced. The rows of a materialized view are in a table.
func replacedKind(t *catalog.Table) catalog.RelationKind {
	if t.Kind() == catalog.KindView {
		return catalog.KindView
	}
	return catalog.KindTable
}

// redirectedReaders returns the readers of old as they read its replacement t, and stores nothing.
// Columns are matched by name, unless byID is set. It fails if t lacks a column that a reader uses.
func redirectedReaders(s *Set, old, t *catalog.Table, byID bool) (changed []reader, err *sqlstate.Error) {
	for _, v := range readersOf(s, old.ID) {
		definition := *v.View
		v.View, definition.Sources = &definition, slices.Clone(definition.Sources)
		for i := range definition.Sources {
			source := &definition.Sources[i]
			if source.Table != old.ID {
				continue
			}
			source.Table, source.Columns = t.ID, slices.Clone(source.Columns)
			for k := range source.Columns {
				c, name := &source.Columns[k], ""
				if at := c.Ordinal(old); at >= 0 {
					name = old.Columns[at].Name
				}
				at := t.Column(name)
				if byID {
					at = c.Ordinal(t)
				}
				c.ID = 0
				if at >= 0 {
					c.ID = t.ColumnID(at)
				}
				if !provides(t, *c) {
					return nil, sqlstate.New(sqlstate.DependentObjects, "cannot replace %s %s because %s needs its column %q of type %s",
						replacedKind(old), old.QualifiedName(), s.describe(v.ref), name, c.Type).
						WithHint("Keep that column, or drop what needs it first.")
				}
			}
		}
		changed = append(changed, v)
	}
	return changed, nil
}
