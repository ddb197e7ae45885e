package parquetread

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/files/source"
	"skein/internal/types/coltype"
)

// RowGroups describes the row groups. It omits statistics that may be wrong.
func (f *File) RowGroups() []source.Part {
	parts := make([]source.Part, len(f.groups))
	for i, g := range f.groups {
		p := source.Part{Rows: g.rows, Bounds: make([]source.Bounds, len(f.columns))}
		for _, c := range g.chunks {
			p.Bytes += min(max(c.size, 0), f.source.Size())
		}
		for j, n := range f.columns {
			b := &p.Bounds[j]
			b.NoNulls = n.def == 0
			if len(n.children) == 0 && g.rows > 0 {
				s := &g.chunks[n.first].statistics
				b.AllNull = !b.NoNulls && (s.nulls == g.rows && s.min == nil && s.legacyMin == nil || f.leaves[n.first].element.kind == logicalNull)
				b.Range = f.valueRange(f.leaves[n.first], s)
				if s.nulls == 0 && (s.min != nil || s.legacyMin != nil) {
					b.NoNulls = !b.AllNull // Some writers store 0 when they collect no statistics.
				}
			}
		}
		parts[i] = p
	}
	return parts
}

// storedRange returns the minimum and maximum if the writer computed them in the order of the leaf's SQL type.
func (f *File) storedRange(l *leaf, s *statistics) (low, high []byte) {
	e := &l.element
	isBytes := e.physical == typeByteArray || e.physical == typeFixedBytes
	signed := !isBytes && !e.unsigned
	hasOrder := l.first < len(f.typeOrdered)
	switch {
	case e.physical == typeInt96, e.kind == logicalUnknown, e.kind == logicalInterval, e.kind == logicalJSON, e.kind == logicalNull,
		hasOrder && !f.typeOrdered[l.first]:
	case isBytes && e.kind == logicalDecimal && strings.HasPrefix(f.createdBy, "parquet-cpp"):
		// Before version 4, Arrow's C++ writer compared such decimals wrongly.
		if version, ok := strings.CutPrefix(f.createdBy, "parquet-cpp-arrow version "); ok &&
			!strings.HasPrefix(version, "2.") && !strings.HasPrefix(version, "3.") {
			return s.min, s.max
		}
	case s.min != nil && (hasOrder || signed):
		return s.min, s.max
	case signed:
		return s.legacyMin, s.legacyMax
	}
	return nil, nil
}

// valueRange returns the value of Bounds.Range. Shortened strings still bound the values.
func (f *File) valueRange(l *leaf, s *statistics) *columnar.Vector {
	low, high := f.storedRange(l, s)
	if low == nil || high == nil || l.width > 0 && (len(low) != l.width || len(high) != l.width) {
		return nil
	}
	var data []byte
	for _, p := range [][]byte{low, high} {
		if l.width == 0 {
			data = binary.LittleEndian.AppendUint32(data, uint32(len(p)))
		}
		data = append(data, p...)
	}
	var values decoder = &plainFixed{data, l.width}
	if l.width == 0 {
		values = &plainBytes{data}
	}
	v := emptyVector(l, new(columnar.Vector))
	if decode(l, values, &v, new(columnar.Vector), 2) != nil || checkValues(&v) != nil {
		return nil
	}
	switch v.Type.ID() {
	case arrow.FLOAT32:
		return floatRange[float32](&v, s)
	case arrow.FLOAT64:
		return floatRange[float64](&v, s)
	case arrow.BOOL:
		if v.Data[1] > 1 {
			return nil
		}
	}
	if v.Offsets != nil {
		low, high = v.BytesAt(0), v.BytesAt(1)
	} else {
		low, high = v.Data[:len(v.Data)/2], v.Data[len(v.Data)/2:]
	}
	if coltype.Of(v.Type).Compare(low, high) > 0 {
		return nil
	}
	return &v
}

// floatRange widens a range for NaN. Writers leave NaN out of their statistics, and SQL
// orders it above all numbers.
func floatRange[T float32 | float64](v *columnar.Vector, s *statistics) *columnar.Vector {
	x := columnar.Values[T](v)
	if ordered := x[0] <= x[1]; !ordered {
		return nil
	}
	if s.nans != 0 {
		x[1] = T(math.NaN())
	}
	return v
}
