package rollup

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/base/consumername"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/staging"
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

// Candidates returns the tables of offsets that may belong to t under another name. Unless all is set, it leaves out those
// that are named after an existing table.
func Candidates(meta *metastore.MetaSnapshot, t *catalog.Table, all bool) (found []*catalog.Table) {
	for _, offsets := range meta.Tables {
		if bindingColumn(offsets) < 0 || staging.IsSchema(offsets.Schema) || !holdsBack(meta, offsets, t) {
			continue
		}
		name, prefixed := strings.CutPrefix(offsets.Name, consumername.OffsetsPrefix)
		if _, exists := meta.TableNamed(offsets.Schema, name); all || !prefixed || !exists {
			found = append(found, offsets)
		}
	}
	return found
}

// BoundRows returns the query for the rows of a candidate that a consumer of t has written, also before a restore of either table.
func BoundRows(meta *metastore.MetaSnapshot, offsets, t *catalog.Table) planner.Node {
	scan, bound := Scan(offsets), &planner.Case{Else: boolean(false), DataType: catalog.Boolean}
	for _, ofTable := range pastOrigins(meta, t) {
		for _, ofOffsets := range pastOrigins(meta, offsets) {
			matches := equals(planner.ColumnOf(scan.Schema(), bindingColumn(offsets)), ofTable-ofOffsets)
			bound.Whens = append(bound.Whens, planner.When{Cond: matches, Then: boolean(true)})
		}
	}
	return &planner.Filter{Input: scan, Predicate: bound}
}

// maxPastOrigins bounds the restores of a table that BoundRows looks behind.
const maxPastOrigins = 16

// pastOrigins returns the present origin of a table, and then the latest ones in its history.
func pastOrigins(meta *metastore.MetaSnapshot, t *catalog.Table) []int64 {
	origins := []int64{t.OriginIn(meta.ClusterID)}
	for _, former := range slices.Backward(metastore.TablesOfLineage(meta, meta.Lineage(t))) {
		if origin := former.OriginIn(meta.ClusterID); len(origins) < maxPastOrigins && !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
	}
	return origins
}

// bindingColumn returns the column that has the difference between the origins of a table and its offsets, or -1.
func bindingColumn(offsets *catalog.Table) int {
	return slices.IndexFunc(offsets.Columns, func(c catalog.Column) bool { return c.Name == "binding" && c.Type.ID() == arrow.INT64 })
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
	if at := bindingColumn(offsets); at >= 0 { // After a restore of one table without the other, the offsets say nothing about the rows.
		matches := equals(planner.ColumnOf(Scan(offsets).Schema(), at), t.OriginIn(meta.ClusterID)-offsets.OriginIn(meta.ClusterID))
		until = choose(matches, until, epoch)
	}
	// A retired topic has no more rows in any case. Its time must differ from NoPeriod, which stands for no offsets.
	farFuture := &planner.Literal{Value: int64(NoPeriod - 1), DataType: catalog.TimestampTZ}
	return origin{table: offsets, period: choose(equals(asOf, coltype.InfiniteTimestamp), farFuture, until)}.oldestPeriod()
}

func equals(e planner.Expr, value int64) planner.Expr {
	return &planner.Call{Func: "=", Args: []planner.Expr{e, &planner.Literal{Value: value, DataType: e.Type()}}, DataType: catalog.Boolean, Null: true}
}

func choose(condition, then, otherwise planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: condition, Then: then}}, Else: otherwise, DataType: catalog.TimestampTZ}
}
