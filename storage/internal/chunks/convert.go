package chunks

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/fixednumeric"
	"skein/sqlstate"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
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

func (c storedChunk) converts() bool {
	return c.path == nil && c.stored().Converts(c.r.table.Columns[c.col].Type)
}

// valuesKey returns the cache key of the chunk's values in the type of their column.
func (c storedChunk) valuesKey() cache.Key {
	if c.converts() {
		return c.key(cache.Converted)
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
	case !stored.Numeric:
		return fixednumeric.ToNumerics(v, column.Type), nil
	}
	if v, exact := fixednumeric.ToDecimals(v, catalog.PhysicalType(column.Type)); exact {
		return v, nil
	}
	return nil, sqlstate.New(sqlstate.SerializationFailure, "column %q of table %s became a numeric while it was read",
		column.Name, r.table.QualifiedName()).WithHint("Run the statement again.")
}
