package rollup

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/consumername"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/planner"
)

// ConsumedUntil returns the query for the time up to which a table has the records of all its Kafka partitions, or nil if it
// has no consumer. The result is NULL or the epoch if that time is unknown. Only a writer of the table can hold a rollup back.
func ConsumedUntil(meta *metastore.MetaSnapshot, t *catalog.Table) planner.Node {
	offsets, ok := meta.TableNamed(t.Schema, consumername.Companion(t.Name, consumername.OffsetsPrefix, ""))
	if !ok || meta.AccessOf(offsets.ACL.OwnerName()).Table(t, privilege.Insert) != nil {
		return nil
	}
	at := slices.IndexFunc(offsets.Columns, func(c catalog.Column) bool { return c.Name == "current_as_of" && catalog.CanExpireBy(c.Type) })
	if at < 0 {
		return nil
	}
	asOf := cast(planner.ColumnOf(Scan(offsets).Schema(), at), catalog.TimestampTZ)
	epoch := &planner.Literal{Value: int64(0), DataType: catalog.TimestampTZ}
	return origin{table: offsets, period: &planner.Call{Func: "coalesce", Args: []planner.Expr{asOf, epoch}, DataType: catalog.TimestampTZ}}.oldestPeriod()
}
