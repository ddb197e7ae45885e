package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/internal/schema/formerfiles"
	"skein/internal/types/coltype"
)

// RecordFormerFiles records the version of the queries over files that release 0.5 has stored. It is part of the command
// that activates version 7. lastChange returns the Number of a definition's stamp.
//
// Stamps begin with version 6, so a definition without one is older. The command that activated that version has itself
// stamped the definitions whose numerics it converted, with the first number.
func RecordFormerFiles(s *Set, lastChange func(id uint64) uint64) {
	isFormer := func(id uint64, query *catalog.View, columns []catalog.Column) bool {
		number := lastChange(id)
		return number == 0 || number == metastore.FirstNormalXID && (hasNumeric(columns) || readsNumerics(s, query))
	}
	relations := s.tables.ViewList()
	for r := range s.tables.All() {
		relations = append(relations, r.Table)
	}
	for _, t := range relations {
		marked := formerfiles.Relation(t)
		if marked == t || !isFormer(uint64(t.ID), t.View, t.Columns) {
			continue
		}
		if t.Kind() == catalog.KindView {
			s.tables.Update(marked)
			continue
		}
		s.tables.Amend(s.tables.Stored(t.ID), func(r *tableset.Record) { // The table may be a dropped one.
			r.Table.View, r.Table.RowSecurity = marked.View, marked.RowSecurity
			r.Table.Version = s.Counters.Version
		})
	}
	for _, o := range slices.Collect(s.objects.byID.All()) {
		if marked := formerfiles.Object(o.Object); marked != o.Object && isFormer(uint64(o.ID), &o.Function.Body, nil) {
			marked.Revision++
			s.objects.put(marked)
		}
	}
}

// readsNumerics reports whether a query, which may be nil, reads a relation with numerics.
func readsNumerics(s *Set, query *catalog.View) bool {
	return query != nil && slices.ContainsFunc(query.Sources, func(source catalog.ViewSource) bool {
		t := s.tables.Relation(source.Table)
		return t != nil && hasNumeric(t.Columns)
	})
}

func hasNumeric(columns []catalog.Column) bool {
	return slices.ContainsFunc(columns, func(c catalog.Column) bool { return coltype.HasNumeric(c.Type) })
}
