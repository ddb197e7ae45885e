package chunks

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/fixednumeric"
	"skein/sqlstate"
	"skein/storage/internal/cache"
	"skein/storage/internal/segment"
)

// This file reads chunks whose type differs from their column's. See segment.ColumnMeta.Converts.

// For returns a reader that can read any value of a segment, even if r's table is older. Keys are the same for both.
func (r *Reader) For(meta *segment.Meta) *Reader {
	if table := meta.WithNumerics(r.table); table != r.table {
		r = new(*r)
		r.table = table
	}
	return r
}

// valuesKey returns the cache key of a chunk's values, in the type of the column with the ordinal col.
func (r *Reader) valuesKey(id uint64, meta *segment.Meta, col, at int) cache.Key {
	k := ColumnKey(r.instance, id, meta, at)
	if meta.Columns[at].Converts(r.table.Columns[col].Type) {
		k.Column |= cache.Converted
	}
	return k
}

// convert gives a chunk's values the type of their column. Only a reader with an outdated table can get an error.
func (r *Reader) convert(v *columnar.Vector, stored *segment.ColumnMeta, c *catalog.Column) (*columnar.Vector, error) {
	switch {
	case !stored.Converts(c.Type):
		return v, nil
	case !stored.Numeric:
		return fixednumeric.ToNumerics(v, c.Type), nil
	}
	if v, exact := fixednumeric.ToDecimals(v, catalog.PhysicalType(c.Type)); exact {
		return v, nil
	}
	return nil, sqlstate.New(sqlstate.SerializationFailure, "column %q of table %s became a numeric while it was read",
		c.Name, r.table.QualifiedName()).WithHint("Run the statement again.")
}
