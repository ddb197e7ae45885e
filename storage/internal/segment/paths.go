package segment

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/storage/internal/shred"
)

// This file gives the paths of jsonb columns the zone maps of ordinary columns.

// pathBounds is a shred.BoundsFunc. It keeps all that a ZoneMap and a blockZone use of a key.
func pathBounds(v *columnar.Vector) (least, most []byte) {
	const kept = zoneBytes + 8
	r := rangeOf(v)
	return r.least[:min(len(r.least), kept)], r.most[:min(len(r.most), kept)]
}

// PathColumn returns the metadata of a path of type dt, in a segment of some rows.
func PathColumn(dt arrow.DataType, rows int, zones []shred.Zone) *ColumnMeta {
	c, ranges, nulls := &ColumnMeta{Numeric: coltype.HasNumeric(dt)}, make([]keyRange, len(zones)), make([]int, len(zones))
	for b, z := range zones {
		c.Nulls, ranges[b], nulls[b] = c.Nulls+z.Nulls, keyRange{z.Least, z.Most}, z.Nulls
	}
	if c.Nulls == 0 || c.Nulls == rows {
		nulls = nil
	}
	zone, blocks := zonesWithin(zoneBytes, dt, ranges)
	c.Zone, c.perBlock = zone, newBlockStatistics(blocks, nulls)
	return c
}

// PathZone returns the zone of a path's values in one block.
func PathZone(v *columnar.Vector) (z shred.Zone) {
	z.Nulls = v.NullCount()
	if v.Const {
		v = v.Slice(0, 1)
	}
	z.Least, z.Most = pathBounds(v)
	return z
}

// WithPaths returns metadata that serves only to skip rows, with further columns by their ids.
func (m *Meta) WithPaths(ids []int, paths []*ColumnMeta) *Meta {
	out := &Meta{Rows: m.Rows, Columns: make([]ColumnMeta, 0, len(m.Columns)+len(paths)), Key: m.Key, partial: m.partial}
	add := func(id int, c *ColumnMeta) {
		out.Columns = append(out.Columns, ColumnMeta{ID: id, Numeric: c.Numeric, Nulls: c.Nulls, Zone: c.Zone, perBlock: c.perBlock})
	}
	for i := range m.Columns {
		add(m.Columns[i].ID, &m.Columns[i])
	}
	for i, c := range paths {
		add(ids[i], c)
	}
	return out
}

// Mentions reports whether one of some filters tests a column.
func Mentions(filters []Filter, column int) bool {
	return slices.ContainsFunc(filters, func(f Filter) bool {
		return f.column == column || slices.ContainsFunc(f.branches, func(branch []Filter) bool { return Mentions(branch, column) })
	})
}
