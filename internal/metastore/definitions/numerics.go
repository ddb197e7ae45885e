package definitions

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/tableset"
	"skein/internal/proto/staging"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/sqlstate"
)

// ConvertNumerics gives the type numeric to the plain NUMERIC columns and domains of earlier releases. It is part of the
// command that opens the gate compat.Numerics.
func ConvertNumerics(s *Set) {
	for _, o := range slices.Collect(s.objects.byID.All()) {
		convertDomain(s, o.ID, fixednumeric.IsPlain)
	}
	for _, r := range slices.Collect(s.tables.All()) {
		if !metastore.IsInternal(r.Table.ID) && !staging.IsSchema(r.Table.Schema) { // A running restore will send the old types again.
			convertTable(s, r.Table.ID, fixednumeric.IsPlain)
		}
	}
}

// LateNumerics follows the tables and domains that commands change after ConvertNumerics, because their statements may have
// been bound before it. The zero value first visits all, with the same outcome, because the others are converted already.
type LateNumerics struct {
	tables  tableset.Cursor
	objects recordset.Cursor[catalog.ObjectID, storedObject]
}

// Convert ends a command that has made a metadata version.
func (l *LateNumerics) Convert(s *Set) {
	for _, id := range changedKeys(l.objects.Advance(s.objects.byID)) {
		convertDomain(s, id, fixednumeric.IsMarked)
	}
	for _, id := range changedKeys(s.tables.Advance(&l.tables)) {
		t := s.tables.Relation(id)
		settled := t != nil && t.Lock == nil && !staging.IsSchema(t.Schema)
		// A new materialized view has marked decimals too, where its query has one scale.
		if settled && t.View == nil && fixednumeric.Table(t, fixednumeric.IsMarked) != t {
			s.Counters.Version++ // The command's answer has the decimals under the present version.
			convertTable(s, id, fixednumeric.IsMarked)
		}
	}
}

func changedKeys[K cmp.Ordered, V comparable](changes []recordset.Change[K, V]) (keys []K) {
	for _, c := range changes {
		keys = append(keys, c.Key)
	}
	slices.Sort(keys)
	return keys
}

func convertDomain(s *Set, id catalog.ObjectID, plain func(catalog.Column) bool) {
	if o := s.objects.get(id); o != nil && o.Domain != nil && plain(o.Domain.Base) && !staging.IsSchema(o.Schema) {
		o = fixednumeric.Domain(o)
		o.Revision++
		storeDomains(s, []*catalog.Object{o})
	}
}

// becameNumeric reports whether a column that a view has read as a decimal has since been converted.
func becameNumeric(t *catalog.Table, c catalog.ViewColumn) bool {
	at := c.Ordinal(t)
	return at >= 0 && coltype.HasNumeric(t.Columns[at].Type) && catalog.TypeName(coltype.FixedType(t.Columns[at].Type)) == c.Type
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
