package tabledef

import (
	"cmp"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/sqlstate"
)

// setLayout is the action SET (partition_by = ...) or SET (buckets = ...), which rewrites the table.
const setLayout AlterKind = "repartition"

// repartitions reports whether ALTER TABLE can set an option of the layout.
func repartitions(o *tableoption.Option) bool {
	return o == tableoption.PartitionBy || o == tableoption.Buckets
}

// alterLayout applies the actions setLayout of a statement, once its columns and its key are final. A hashed table keeps its
// number of tablets. A table of ranges starts as one tablet, because its split points are not known yet.
func (a *alterer) alterLayout(actions []AlterAction) (err error) {
	options := map[*tableoption.Option]*pgquery.DefElem{}
	for _, action := range actions {
		if action.Kind == setLayout {
			options[tableoption.Find(action.layout.Defname)] = action.layout
		}
	}
	if len(options) == 0 {
		return nil
	}
	a.needs(ByRewrite)
	t := a.table
	buckets := int(cmp.Or(t.Partitioning.Buckets, uint32(max(DefaultBuckets, len(t.Tablets)))))
	if def := options[tableoption.PartitionBy]; def != nil {
		spec, err := a.parsePartitionBy(def)
		if err != nil {
			return err
		}
		if err := a.declared(spec); err != nil {
			return err
		}
	}
	hashed := t.Partitioning.Kind == catalog.Hash || t.Partitioning.Kind == catalog.Tenant
	if def := options[tableoption.Buckets]; def != nil {
		if !hashed {
			return a.ErrorAt(sqlstate.InvalidParameter, def.Location, "option buckets does not apply: only a table partitioned by HASH has buckets")
		}
		buckets, err = a.IntOption(def, 1, maxBuckets)
		if err != nil {
			return err
		}
	}
	if !hashed {
		t.Tablets = []catalog.Tablet{{}}
		return nil
	}
	t.Partitioning.Buckets = uint32(buckets)
	return spreadBuckets(t)
}

// spreadBuckets gives a hashed table equal ranges of its buckets, as many as it had tablets.
func spreadBuckets(t *catalog.Table) error {
	ranges, err := catalog.BucketRanges(t.Partitioning.Buckets, min(max(len(t.Tablets), 1), int(t.Partitioning.Buckets)))
	t.Tablets = nil
	for _, r := range ranges {
		t.Tablets = append(t.Tablets, catalog.Tablet{BucketLow: r.Low, BucketHigh: r.High})
	}
	return err
}
