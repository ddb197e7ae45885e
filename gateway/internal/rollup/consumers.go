package rollup

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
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
	var until planner.Expr = &planner.Call{Func: "coalesce", Args: []planner.Expr{asOf, epoch}, DataType: catalog.TimestampTZ}
	if at := offsets.Column("binding"); at >= 0 && offsets.Columns[at].Type.ID() == arrow.INT64 {
		// After a restore of one table without the other, the offsets say nothing about the rows. A retired topic has no more rows in any case.
		matches := equals(planner.ColumnOf(Scan(offsets).Schema(), at), t.OriginIn(meta.ClusterID)-offsets.OriginIn(meta.ClusterID))
		retired := equals(asOf, coltype.InfiniteTimestamp)
		until = &planner.Case{Whens: []planner.When{{Cond: matches, Then: until}, {Cond: retired, Then: until}}, Else: epoch, DataType: catalog.TimestampTZ}
	}
	return origin{table: offsets, period: until}.oldestPeriod()
}

func equals(e planner.Expr, value int64) planner.Expr {
	return &planner.Call{Func: "=", Args: []planner.Expr{e, &planner.Literal{Value: value, DataType: e.Type()}}, DataType: catalog.Boolean, Null: true}
}
