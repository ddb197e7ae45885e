package chunks

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/widening"
	"skein/sqlstate"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// This file reads chunks whose type differs from their column's. See segment.ColumnMeta.Converts and IsWiderThan.

// For returns a reader that can read any value of a segment, even if r's table is older. Keys are the same for both.
func (r *Reader) For(meta *segment.Meta) *Reader {
	if table := meta.WithStoredTypes(r.table); table != r.table {
		r = new(*r)
		r.table = table
	}
	return r
}

func (c storedChunk) converts() bool {
	dt := c.r.table.Columns[c.col].Type
	return c.path == nil && (c.stored().Converts(dt) || c.stored().IsWiderThan(dt))
}

// typePart keeps apart what the cache has of one chunk in the types that a widened column has had.
func typePart(dt arrow.DataType) cache.Part {
	switch t := dt.(type) {
	case *arrow.Int16Type, *arrow.Int32Type:
		return cache.Part{1: uint64(dt.ID())}
	case *arrow.Decimal128Type:
		return cache.Part{1: uint64(t.Precision)}
	}
	return cache.Part{}
}

// valuesKey returns the cache key of the chunk's values in the type of their column.
func (c storedChunk) valuesKey() cache.Key {
	if c.converts() {
		k := c.key(cache.Converted)
		if c.r.table.AsOf != 0 { // Only such readers may get truncated values. See narrow.
			k.Part[0] = 1
		}
		return k
	}
	if c.path != nil {
		c.piece = nil // A scan finds the path without the chunk's header.
	}
	return c.key(0)
}

// convertColumn is convert for the cache's form.
func (c storedChunk) convertColumn(column *encoding.Column) (*encoding.Column, error) {
	if !c.converts() {
		return column, nil
	}
	v, err := c.convert(column.Values())
	if err != nil {
		return nil, err
	}
	return encoding.Decoded(v), nil
}

// convert gives a chunk's values the type of their column. Only a reader with an outdated table can get an error.
func (c storedChunk) convert(v *columnar.Vector) (*columnar.Vector, error) {
	r, stored, column := c.r, c.stored(), &c.r.table.Columns[c.col]
	switch {
	case !c.converts():
		return v, nil
	case stored.IsWiderThan(column.Type):
		return c.narrow(v)
	case !stored.Numeric:
		return fixednumeric.ToNumerics(v, column.Type), nil
	}
	if v, exact := fixednumeric.ToDecimals(v, catalog.PhysicalType(column.Type)); exact {
		return v, nil
	}
	return nil, sqlstate.New(sqlstate.SerializationFailure, "column %q of table %s became a numeric while it was read",
		column.Name, r.table.QualifiedName()).WithHint("Run the statement again.")
}

// narrow is convert for a reader whose table is older than a widening. At the time of a historical read, the values that
// lack room were in no visible row.
func (c storedChunk) narrow(v *columnar.Vector) (*columnar.Vector, error) {
	table := c.r.table
	column := &table.Columns[c.col]
	if v, exact := widening.Resize(v, catalog.PhysicalType(column.Type)); exact || table.AsOf != 0 {
		return v, nil
	}
	return nil, sqlstate.New(sqlstate.SerializationFailure, "column %q of table %s got a wider type while it was read",
		column.Name, table.QualifiedName()).WithHint("Run the statement again.")
}
