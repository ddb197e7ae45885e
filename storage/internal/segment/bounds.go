package segment

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// column returns the segment's bounds of a column of the table. It returns nil if the segment is older than the column,
// or has other keys for its values.
func (m *Meta) column(table *catalog.Table, ordinal int) *ColumnMeta {
	if at := m.ColumnIndex(table.ColumnID(ordinal)); at >= 0 {
		return m.Columns[at].BoundsAs(table.Columns[ordinal].Type)
	}
	return nil
}

// hasNulls reports whether a block has a NULL.
func (c *ColumnMeta) hasNulls(block int) bool {
	return c.Nulls > 0 && (block == AllBlocks || c.blockNulls() == nil || c.blockNulls()[block] > 0)
}

// KeySearch compares some values of a column with zone maps. It serves one goroutine.
type KeySearch struct {
	Column int      // ordinal in the table
	Keys   [][]byte // the key encodings of the values, in any order

	// What is known of the last segment.
	meta     *Meta
	excluded bool
	zones    []blockZone
	keyZones []ZoneMap
	inBlocks blockFilter
}

// MayFind reports whether a block may have one of the values. The column is not stored as a number.
func (k *KeySearch) MayFind(table *catalog.Table, m *Meta, block int) bool {
	if m != k.meta {
		f := Filter{column: k.Column, op: OpIn, keys: k.Keys}
		k.meta, k.excluded, k.zones = m, f.excludes(table, m), nil
		if c := m.column(table, k.Column); c != nil && c.blocks() != nil && !k.excluded {
			k.zones, k.keyZones, k.inBlocks = c.blocks(), c.keyZones(), f.blocks(table.Columns[k.Column].Type, c)
		}
	}
	if k.zones == nil {
		return !k.excluded
	}
	return !k.inBlocks.excludes(k.zones[block]) && (k.keyZones == nil || slices.ContainsFunc(k.Keys, k.keyZones[block].mayHold))
}

// IntegerBounds returns the range of a block's values in a column that is stored as an
// integer. low is above high if they are all NULL.
func (m *Meta) IntegerBounds(table *catalog.Table, column, block int) (low, high int64) {
	const sign = 1 << 63
	c := m.column(table, column)
	switch {
	case c == nil:
	case c.Nulls == m.Rows:
		return 1, 0
	case c.blocks() != nil:
		return int64(c.blocks()[block].min ^ sign), int64(c.blocks()[block].max ^ sign)
	default:
		first, known := keyWord(c.Zone.min())
		if last, also := keyWord(c.Zone.max()); known && also {
			return int64(first ^ sign), int64(last ^ sign)
		}
	}
	return math.MinInt64, math.MaxInt64
}

// IntegerRange is IntegerBounds for the whole segment. It returns false if the zone map has no bounds.
func (m *Meta) IntegerRange(table *catalog.Table, column int) (low, high int64, known bool) {
	const sign = 1 << 63
	c := m.column(table, column)
	if c == nil || c.Nulls == m.Rows {
		return 0, 0, false
	}
	first, hasFirst := keyWord(c.Zone.min())
	last, hasLast := keyWord(c.Zone.max())
	return int64(first ^ sign), int64(last ^ sign), hasFirst && hasLast
}

// Values returns the number of values in a column that are not NULL, if it is known.
func (m *Meta) Values(table *catalog.Table, column int) (int, bool) {
	c := m.column(table, column)
	if c == nil {
		return 0, false
	}
	return m.Rows - c.Nulls, true
}

// Extreme returns the least or the greatest value of a column as a constant, or nil if the
// zone map does not tell it exactly.
func (m *Meta) Extreme(table *catalog.Table, column int, greatest bool) *columnar.Vector {
	c, dt := m.column(table, column), catalog.PhysicalType(table.Columns[column].Type)
	if c == nil {
		return nil
	}
	if c.Nulls == m.Rows {
		return columnar.NewNull(dt, 1)
	}
	key, exact := c.Zone.min(), c.Zone.minExact
	if greatest {
		key, exact = c.Zone.max(), c.Zone.maxExact
	}
	if !exact {
		return nil
	}
	switch x := catalog.KeyValue(dt, key).(type) {
	case int64:
		return columnar.NewConst(dt, columnar.Bytes([]int64{x})[:columnar.Width(dt)], 1)
	case string:
		return columnar.NewConst(dt, []byte(x), 1)
	case float64:
		if dt.ID() == arrow.FLOAT64 && x != 0 { // a key does not keep the sign of zero
			return columnar.NewConst(dt, columnar.Bytes([]float64{x}), 1)
		}
	}
	return nil
}

// MayHaveNulls reports whether a column may be NULL in a block.
func (m *Meta) MayHaveNulls(table *catalog.Table, column, block int) bool {
	c := m.column(table, column)
	return c == nil || c.Nulls > 0 && (c.blockNulls() == nil || c.blockNulls()[block] > 0)
}
