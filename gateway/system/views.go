package system

import (
	"slices"

	"skein/catalog"
	"skein/sql/bind"
)

func (s *State) viewQuery(v *catalog.Table) string { return textOf(s).ViewQuery(v) }

// ViewQueries lists the queries of the views that the state's session sees.
func ViewQueries(s State) []bind.ObjectText { return viewQueries(&s, func(int64) bool { return true }) }

// ViewQuery is ViewQueries for the view with an identifier.
func ViewQuery(s State, oid int64) []bind.ObjectText {
	return viewQueries(&s, func(other int64) bool { return other == oid })
}

func viewQueries(s *State, wanted func(oid int64) bool) (list []bind.ObjectText) {
	s.hideTemporary()
	for _, t := range s.relations() {
		if t.View != nil && wanted(s.RelationOID(t)) {
			list = append(list, bind.ObjectText{OID: s.RelationOID(t), Text: s.viewQuery(t)})
		}
	}
	return list
}

func fillInformationViews(s *State, r *rows) {
	for _, v := range selected(s).views {
		r.row().setTable(v).
			setText("view_definition", func() string { return s.viewQuery(v) })
	}
}

func fillMaterializedViews(s *State, r *rows) {
	for _, t := range selected(s).tables {
		if t.View != nil {
			r.row().set("schemaname", t.Schema).set("matviewname", t.Name).set("matviewowner", ownerName(t.ACL)).
				setText("definition", func() string { return s.viewQuery(t) }).
				set("hasindexes", len(t.Indexes) > 0).set("ispopulated", !t.View.Unpopulated)
		}
	}
}

// eachUsage calls f once for each relation that a view reads, with the used columns.
func (s *State) eachUsage(f func(v, t *catalog.Table, ordinals []int)) {
	for _, v := range selected(s).views {
		var order []*catalog.Table
		used := map[catalog.TableID][]int{}
		for _, source := range v.View.Sources {
			t := s.relationOf(source.Table)
			if t == nil {
				continue // a system table
			}
			if !slices.ContainsFunc(order, func(other *catalog.Table) bool { return other.ID == t.ID }) {
				order = append(order, t)
			}
			for _, c := range source.Columns {
				if c.Used() {
					used[t.ID] = append(used[t.ID], c.Ordinal(t))
				}
			}
		}
		for _, t := range order {
			slices.Sort(used[t.ID])
			f(v, t, slices.Compact(used[t.ID]))
		}
	}
}

func fillViewTableUsage(s *State, r *rows) {
	s.eachUsage(func(v, t *catalog.Table, _ []int) {
		r.row().set("view_schema", v.Schema).set("view_name", v.Name).setTable(t)
	})
}

func fillViewColumnUsage(s *State, r *rows) {
	s.eachUsage(func(v, t *catalog.Table, ordinals []int) {
		for _, at := range ordinals {
			r.row().set("view_schema", v.Schema).set("view_name", v.Name).setColumn(t, at)
		}
	})
}

// fillRewrite has the rule of each view, through which pg_depend leads to its sources.
func fillRewrite(s *State, r *rows) {
	for _, v := range s.relations() {
		if v.View != nil {
			r.row().set("oid", s.ruleOID(v)).set("ev_class", s.RelationOID(v)).
				setText("ev_action", func() string { return s.viewQuery(v) })
		}
	}
}
