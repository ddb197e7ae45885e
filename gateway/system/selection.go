package system

import (
	"slices"

	"skein/catalog"
	"skein/gateway/internal/valueset"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/metastore"
)

// selection says which owners a State lists. The zero value lists all but the system tables.
type selection struct {
	selectors []*selector
	// schemas has the OIDs or the names of the schemas to list.
	schemas *valueset.Set
	system  bool
	found   *relationLists // nil until selected computes it
}

// relationLists has the selected owners that the session sees, in the catalog's order.
type relationLists struct {
	tables, views, system []*catalog.Table
	sequences             []*metastore.SequenceState
}

func (s *selection) restrict(c *selector) {
	s.selectors, s.found = append(slices.Clip(s.selectors), c), nil
}

// selected returns the owners whose rows a fill function must list. Any other object is found through relationOf.
func selected(s *State) *relationLists {
	if s.only.found != nil {
		return s.only.found
	}
	l := new(relationLists)
	if len(s.only.selectors) == 0 {
		*l = relationLists{slices.Clone(s.Meta.Tables), slices.Clone(s.Meta.Views), TablesOf(s.PostgreSQL), slices.Clone(s.Meta.Sequences)}
	} else {
		for _, o := range indexOf(s).search(s.only.selectors) {
			switch o.list {
			case inTables:
				l.tables = append(l.tables, o.table)
			case inViews:
				l.views = append(l.views, o.table)
			case inSystem:
				l.system = append(l.system, o.table)
			case inSequences:
				l.sequences = append(l.sequences, o.sequence)
			}
		}
	}
	if !s.only.system {
		l.system = nil
	}
	l.tables, l.views = slices.DeleteFunc(l.tables, s.hidden.relation), slices.DeleteFunc(l.views, s.hidden.relation)
	l.sequences = slices.DeleteFunc(l.sequences, s.hidden.sequence)
	for i, t := range l.tables {
		l.tables[i] = s.hidden.masked(t)
	}
	if s.PresentViews != nil && len(l.views) > 0 {
		l.views = s.PresentViews(l.views)
	}
	s.only.found = l
	return l
}

// About returns a state whose lists, such as Comments or Directory, are right only for the objects that keys name.
// Only Directory takes names. Nil stands for all objects.
func About(s State, keys *objectfn.Keys) State {
	if keys != nil {
		s.asked, s.only = keys, selection{schemas: valueset.Of(keys.OIDs...)}
		s.only.restrict(oidSelector(indexOf(&s), s.only.schemas))
	}
	return s
}

// selectNamed replaces a state's selection by the owners in some schemas that have one of some names.
func selectNamed(s *State, schemas, names *valueset.Set) {
	s.only = selection{system: s.only.system}
	if names != nil {
		s.only.restrict(nameSelector(indexOf(s), names))
	}
	if schemas != nil {
		s.only.restrict(schemaSelector(indexOf(s), schemas))
	}
}

// Relations returns at least the tables and views that have one of some names in one of some schemas. It includes
// those that the session must not see.
func Relations(s State, schemas, names *valueset.Set) []*catalog.Table {
	selectNamed(&s, schemas, names)
	return s.relations()
}

// SchemaNames returns the schemas that the state's session sees, sorted.
func SchemaNames(s State) []string {
	s.hideTemporary()
	return s.schemas()
}

// schemas are the selected schemas, sorted. One without a record exists while the session sees a relation in it.
func (s *State) schemas() (names []string) {
	x := indexOf(s)
	for k := range schemaSelector(x, s.only.schemas).keys {
		exists := s.Meta.HasSchema(k.text)
		if !exists {
			for e := range x.find(k) {
				if exists = e.owner.table != nil && !s.hidden.relation(e.owner.table); exists {
					break
				}
			}
		}
		if exists {
			names = append(names, k.text)
		}
	}
	slices.Sort(names)
	return names
}
