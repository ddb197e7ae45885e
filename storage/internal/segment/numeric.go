package segment

import (
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// Converts reports whether the chunk has decimals where a column of type dt has numerics, or the reverse. The chunk was
// then written on the other side of an upgrade's finalization. See package fixednumeric.
func (c *ColumnMeta) Converts(dt arrow.DataType) bool { return c.Numeric != coltype.HasNumeric(dt) }

// StoredType returns the physical type as which the chunk is decoded, for a column of type dt.
func (c *ColumnMeta) StoredType(dt arrow.DataType) arrow.DataType {
	if c.Numeric {
		return fixednumeric.NumericType(dt)
	}
	if wider := c.widerType(dt); wider != nil {
		return wider
	}
	return catalog.PhysicalType(coltype.FixedType(dt))
}

// HasKeysOf reports whether the chunk's zone maps and most common values have the keys of a column of type dt.
func (c *ColumnMeta) HasKeysOf(dt arrow.DataType) bool {
	return !c.Converts(dt) || fixednumeric.SameKeys(dt)
}

// WithNumerics returns the table with a numeric type for each column that the segment has as numerics. It returns table
// itself, unless that is older than the segment. A replica can apply a log entry before it learns of the finalization.
func (m *Meta) WithNumerics(table *catalog.Table) *catalog.Table {
	for i := range m.Columns {
		c := &m.Columns[i]
		if !c.Numeric {
			continue
		}
		if at := table.ColumnByID(c.ID); at >= 0 && c.Converts(table.Columns[at].Type) {
			table = new(*table)
			table.Columns = slices.Clone(table.Columns)
			table.Columns[at].Type = fixednumeric.NumericType(table.Columns[at].Type)
		}
	}
	return table
}

// orderedNumerics is extremes for numerics.
func orderedNumerics(v *columnar.Vector) (lo, hi int) {
	if words := numericvec.Words(v, v.Len); words != nil {
		if _, _, ok := numericvec.OneScale(words); ok {
			return ordered(v, words)
		}
	}
	lo = firstValid(v)
	hi = lo
	for row := lo + 1; row < v.Len; row++ {
		switch {
		case v.IsNull(row):
		case numeric.Compare(v.BytesAt(row), v.BytesAt(lo)) < 0:
			lo = row
		case numeric.Compare(v.BytesAt(row), v.BytesAt(hi)) > 0:
			hi = row
		}
	}
	return lo, hi
}

// bytesHash returns the hash of a type's values in sketches. The type has the layout Bytes.
func bytesHash(dt arrow.DataType) func([]byte) uint64 {
	if coltype.IsNumeric(dt) {
		return hashNumeric
	}
	return xxhash.Sum64
}

// hashNumeric ignores the scale. It equals the hash of the same DECIMAL(38,19), so sketches of both forms can be merged.
func hashNumeric(encoded []byte) uint64 {
	v := numeric.Decode(encoded)
	x, ok := v.Exactly(numeric.KeyScale)
	if !ok {
		return xxhash.Sum64(v.AppendKey(nil))
	}
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], x.Lo)
	binary.LittleEndian.PutUint64(b[8:], uint64(x.Hi))
	return xxhash.Sum64(b[:])
}
