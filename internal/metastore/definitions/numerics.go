package definitions

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/fixednumeric"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/internal/staging"
	"skein/sqlstate"
)

// ConvertNumerics gives the type numeric to the plain NUMERIC columns and domains of earlier releases. It is part of the
// command that opens the gate compat.Numerics.
func ConvertNumerics(s *Set) {
	var domains []*catalog.Object
	for o := range s.objects.byID.All() {
		if d := fixednumeric.Domain(o.Object); d != o.Object {
			d.Revision++
			domains = append(domains, d)
		}
	}
	storeDomains(s, domains)
	for _, r := range slices.Collect(s.tables.All()) {
		if !metastore.IsInternal(r.Table.ID) && !staging.IsSchema(r.Table.Schema) { // A running restore will send the old types again.
			convertTable(s, r.Table.ID, fixednumeric.IsPlain)
		}
	}
}

// ConvertLateNumerics is ConvertNumerics for a table that a later command has changed. Its statement may have been bound
// before the gate opened. A second call changes nothing.
func ConvertLateNumerics(s *Set, r *tableset.Record) {
	t := r.Table
	settled := !r.Hidden && t.Lock == nil && !staging.IsSchema(t.Schema)
	if settled && t.View == nil && fixednumeric.Table(t, fixednumeric.IsMarked) != t {
		s.Counters.Version++ // The command's answer has the decimals under the present version.
		convertTable(s, t.ID, fixednumeric.IsMarked)
	}
}

// convertTable adds no former definition, because the values of all times stay as they were. The new version makes workers
// refuse the plans and writes that have the old types.
func convertTable(s *Set, id catalog.TableID, plain func(catalog.Column) bool) {
	old := s.tables.Stored(id)
	t := fixednumeric.Table(old.Table, plain)
	history := fixednumeric.History(old.History, t, plain)
	if t == old.Table && history == old.History {
		return
	}
	s.tables.Amend(old, func(r *tableset.Record) {
		r.Table.Columns, r.Table.Version, r.History = t.Columns, s.Counters.Version, history
	})
	retypeReaders(s, t)
}

// keepNumerics gives the numeric columns of a table that is altered without a rewrite their old Fixed types, which older
// chunks may have. It refuses a definition from before their conversion.
func keepNumerics(old, t *catalog.Table) *sqlstate.Error {
	for i := range t.Columns {
		c, was := &t.Columns[i], old.ColumnByID(t.ColumnID(i))
		switch {
		case was < 0 || !coltype.HasNumeric(old.Columns[was].Type):
		case arrow.TypeEqual(c.Type, old.Columns[was].Type):
			c.Type = old.Columns[was].Type
		default:
			return concurrentChange(t)
		}
	}
	return nil
}
