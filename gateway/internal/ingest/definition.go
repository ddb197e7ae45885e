package ingest

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/arrowconv"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// define gives a new table its columns, its key and its first tablet.
func define(t *catalog.Table, sent *arrow.Schema, s ingestSettings) (err error) {
	t.Columns, err = arrowconv.Columns(sent)
	if err != nil {
		return err
	}
	column := func(option, name string) (int, error) {
		at := t.Column(name)
		if at < 0 {
			return 0, sqlstate.New(sqlstate.UndefinedColumn, "%s names the column %q, which the data does not have", option, name)
		}
		return at, nil
	}
	for name, typeName := range s.columnTypes {
		at, err := column(ingestColumnTypes, name)
		if err != nil {
			return err
		}
		dt, err := catalog.ParseType(typeName)
		if err != nil || coltype.HasNumeric(dt) || !arrow.TypeEqual(coltype.StorageType(coltype.PackedAsText(dt)), t.Columns[at].Type) {
			return sqlstate.New(sqlstate.DatatypeMismatch, "%s gives column %q the type %q, which is not sent as %s",
				ingestColumnTypes, name, typeName, catalog.TypeName(t.Columns[at].Type))
		}
		t.Columns[at].Type = dt
	}
	for _, name := range s.primaryKey {
		at, err := column(ingestPrimaryKey, name)
		if err != nil {
			return err
		}
		if slices.Contains(t.PrimaryKey, at) {
			return sqlstate.New(sqlstate.DuplicateColumn, "column %q appears twice in the primary key", name)
		}
		if dt := t.Columns[at].Type; !catalog.KeyableType(dt) || arrow.IsNested(dt.ID()) || coltype.IsJSON(dt) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "column %q of type %s in a primary key is not supported", name, catalog.TypeName(dt))
		}
		t.PrimaryKey, t.Columns[at].Nullable = append(t.PrimaryKey, at), false
	}
	t.Partitioning, t.Tablets = catalog.Partitioning{Kind: catalog.Unpartitioned}, []catalog.Tablet{{}}
	if len(t.PrimaryKey) == 0 {
		return nil
	}
	// As CREATE TABLE does, hash the first key column.
	t.Partitioning = catalog.Partitioning{Kind: catalog.Hash, Columns: t.PrimaryKey[:1], Buckets: bind.DefaultBuckets}
	all, err := catalog.BucketRanges(bind.DefaultBuckets, 1)
	if err == nil {
		t.Tablets[0].BucketLow, t.Tablets[0].BucketHigh = all[0].Low, all[0].High
	}
	return err
}
