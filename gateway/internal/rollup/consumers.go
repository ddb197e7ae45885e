package rollup

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/consumername"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/planner"
)

// Offsets maps the lineage of each table that has a consumer to that of its table of offsets.
type Offsets map[catalog.TableID]catalog.TableID

// Find returns the offsets of some tables. A pair of o lasts while both its tables exist, because a user renames them one by one.
func (o Offsets) Find(meta *metastore.MetaSnapshot, tables []*catalog.Table) Offsets {
	found := Offsets{}
	for _, t := range tables {
		if offsets := o.tableOf(meta, t); offsets != nil {
			found[meta.Lineage(t)] = meta.Lineage(offsets)
		}
	}
	return found
}

func (o Offsets) tableOf(meta *metastore.MetaSnapshot, t *catalog.Table) *catalog.Table {
	if named, ok := meta.TableNamed(t.Schema, consumername.Companion(t.Name, consumername.OffsetsPrefix, "")); ok && holdsBack(meta, named, t) {
		return named
	}
	if lineage, known := o[meta.Lineage(t)]; known {
		if tables := metastore.TablesOfLineage(meta, lineage); len(tables) > 0 {
			if former := metastore.VisibleTable(meta, tables[0].ID); former != nil && holdsBack(meta, former, t) {
				return former
			}
		}
	}
	return nil
}

// holdsBack reports whether some offsets count. Only a writer of the table can hold a rollup back.
func holdsBack(meta *metastore.MetaSnapshot, offsets, t *catalog.Table) bool {
	return asOfColumn(offsets) >= 0 && meta.AccessOf(offsets.ACL.OwnerName()).Table(t, privilege.Insert) == nil
}

func asOfColumn(offsets *catalog.Table) int {
	return slices.IndexFunc(offsets.Columns, func(c catalog.Column) bool { return c.Name == "current_as_of" && catalog.CanExpireBy(c.Type) })
}

// ConsumedUntil returns the query for the time up to which a table has the records of all its Kafka partitions, or nil if it
// has no consumer. The result is NULL or the epoch if that time is unknown.
func (o Offsets) ConsumedUntil(meta *metastore.MetaSnapshot, t *catalog.Table) planner.Node {
	offsets := o.tableOf(meta, t)
	if offsets == nil {
		return nil
	}
	asOf := cast(planner.ColumnOf(Scan(offsets).Schema(), asOfColumn(offsets)), catalog.TimestampTZ)
	epoch := &planner.Literal{Value: int64(0), DataType: catalog.TimestampTZ}
	return origin{table: offsets, period: &planner.Call{Func: "coalesce", Args: []planner.Expr{asOf, epoch}, DataType: catalog.TimestampTZ}}.oldestPeriod()
}
