package meta

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// CmdDropRelations drops tables and views: DropRelations -> TableReply.
const CmdDropRelations = "drop_relations"

func init() {
	register(CmdDropRelations, remote, (*State).dropRelations)
}

// DropRelations drops all of the tables and views, or none.
type DropRelations struct {
	RequestID string            `json:"request_id"`
	IDs       []catalog.TableID `json:"ids"`
	IfExists  bool              `json:"if_exists,omitempty"`
	// Cascade also drops the views and foreign keys that depend on them.
	Cascade bool `json:"cascade,omitempty"`
}

func (s *State) dropRelations(r *DropRelations) response {
	ids := slices.DeleteFunc(slices.Clone(r.IDs), func(id catalog.TableID) bool { return s.tables.relation(id) == nil })
	if len(ids) < len(r.IDs) && !r.IfExists {
		return rejected(sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped or replaced the relation"))
	}
	if err := s.restrict(ids...); err != nil && !r.Cascade {
		return rejected(err)
	}
	s.counters.Version++
	s.cascade(ids...)
	return s.accepted(nil)
}

// readers maps each relation to the visible views that name it, in a fixed order.
func (s *State) readers() map[catalog.TableID][]*catalog.Table {
	out := map[catalog.TableID][]*catalog.Table{}
	for _, id := range s.tables.relations(func(r *tableRecord) bool { return r.Table.View != nil && !r.Hidden }) {
		v := s.tables.relation(id)
		for _, source := range v.View.Sources {
			if list := out[source.Table]; len(list) == 0 || list[len(list)-1] != v {
				out[source.Table] = append(list, v)
			}
		}
	}
	return out
}

// withDependents returns the ids and those of all views that depend on them, each once.
func (s *State) withDependents(ids ...catalog.TableID) (all []catalog.TableID) {
	readers, seen := s.readers(), map[catalog.TableID]bool{}
	for queue := slices.Clone(ids); len(queue) > 0; queue = queue[1:] {
		if id := queue[0]; !seen[id] {
			seen[id], all = true, append(all, id)
			for _, v := range readers[id] {
				queue = append(queue, v.ID)
			}
		}
	}
	return all
}

// restrict refuses to drop relations on which a further view, or another table's default or
// foreign key, depends.
func (s *State) restrict(ids ...catalog.TableID) *sqlstate.Error {
	readers := s.readers()
	for _, id := range ids {
		for _, v := range readers[id] {
			if t := s.tables.relation(id); !slices.Contains(ids, v.ID) {
				return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s %s because %s %s depends on it", t.Kind(), t.QualifiedName(), v.Kind(), v.QualifiedName()).
					WithHint("Use DROP ... CASCADE to drop the dependent views too.")
			}
		}
	}
	return cmp.Or(s.restrictChildren("drop", "Use DROP TABLE ... CASCADE to drop the foreign key too.", ids...), s.restrictSequences(s.ownedSequences(ids...), ids...))
}

// cascade removes relations and the views that depend on them.
func (s *State) cascade(ids ...catalog.TableID) {
	all := s.withDependents(ids...)
	for _, id := range all {
		if r := s.tables.views[id]; r != nil {
			delete(s.tables.names, tableName{r.Table.Schema, r.Table.Name})
			delete(s.tables.views, id)
			s.erase(recordView, uint64(id))
		} else if s.tables.active(id) != nil {
			s.removeTable(id, TableDropped, 0)
			if s.now == 0 { // The entries of earlier releases replay as they did.
				s.removeSequences(s.ownedSequences(id))
			}
		}
	}
	s.removeSequences(s.ownedSequences(all...)) // last, so that the retired tables keep their defaults
}

// checkSources refuses a new view that was bound against outdated metadata.
func (s *State) checkSources(v *catalog.Table) *sqlstate.Error {
	for _, source := range v.View.Sources {
		if source.Table == 0 {
			continue
		}
		t := s.tables.relation(source.Table)
		if t == nil || slices.ContainsFunc(source.Columns, func(c catalog.ViewColumn) bool { return !provides(t, c) }) {
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q was dropped or altered while view %q was created", source.Name, v.Name).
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

// brokenViews returns the views that use a column which the actions have dropped from
// old with CASCADE. Any other change to a used column is an error.
func (s *State) brokenViews(old, altered *catalog.Table, actions []AlterAction) (broken []catalog.TableID, err *sqlstate.Error) {
	for _, v := range s.readers()[old.ID] {
		for _, source := range v.View.Sources {
			for _, c := range source.Columns {
				if source.Table != old.ID || provides(altered, c) {
					continue
				}
				name := old.Columns[c.Ordinal(old)].Name
				if c.Ordinal(altered) >= 0 {
					return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter the type of column %q because %s %s uses it", name, v.Kind(), v.QualifiedName()).
						WithHint("Drop the view first.")
				}
				if !slices.ContainsFunc(actions, func(a AlterAction) bool { return a.Cascade && a.Name == name }) {
					return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop column %q of table %s because %s %s depends on it", name, old.QualifiedName(), v.Kind(), v.QualifiedName()).
						WithHint("Use DROP COLUMN ... CASCADE to drop the dependent views too.")
				}
				broken = append(broken, v.ID)
			}
		}
	}
	return broken, nil
}

// redirectViews makes the views on old read its replacement t. Columns are matched by
// name, unless byID is set. If t lacks a column that a view uses, nothing changes.
func (s *State) redirectViews(old, t *catalog.Table, byID bool) *sqlstate.Error {
	var changed []*catalog.Table
	for _, reader := range s.readers()[old.ID] {
		v, definition := *reader, *reader.View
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
				if c.ID = 0; at >= 0 {
					c.ID = t.ColumnID(at)
				}
				if !provides(t, *c) {
					return sqlstate.New(sqlstate.DependentObjects, "cannot replace table %s because %s %s needs its column %q of type %s", old.QualifiedName(), v.Kind(), v.QualifiedName(), name, c.Type).
						WithHint("Keep that column, or drop the view first.")
				}
			}
		}
		changed = append(changed, &v)
	}
	for _, v := range changed {
		s.tables.update(v)
	}
	return nil
}
