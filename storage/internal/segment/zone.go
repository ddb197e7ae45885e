package segment

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
)

// zoneBytes is how much of a string's bounds a zone map keeps.
const zoneBytes = 32

// newZone returns bounds of at most limit bytes for the least and the greatest encoded value.
func newZone(limit int, least, most []byte) ZoneMap {
	minExact, maxExact := len(least) <= limit, len(most) <= limit
	if !maxExact {
		most = catalog.KeySuccessor(most[:limit])
	}
	return zoneBetween(least[:min(len(least), limit)], most, minExact, maxExact)
}

// zoneBetween returns a zone map with copies of two bounds.
func zoneBetween(least, most []byte, minExact, maxExact bool) ZoneMap {
	return ZoneMap{bounds: slices.Concat(least, most), minBytes: uint32(len(least)), minExact: minExact, maxExact: maxExact}
}

func (z *ZoneMap) min() []byte { return z.bounds[:z.minBytes:z.minBytes] }

func (z *ZoneMap) max() []byte { return slices.Clip(z.bounds[z.minBytes:]) }

// extremes returns rows that hold the least and the greatest value, or -1s
// when there is none or the type keeps no bounds.
func extremes(v *columnar.Vector) (lo, hi int) {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		return ordered(v, v.Data)
	case coltype.Int16:
		return ordered(v, columnar.Values[int16](v))
	case coltype.Int32:
		return ordered(v, columnar.Values[int32](v))
	case coltype.Int64:
		return ordered(v, columnar.Values[int64](v))
	case coltype.Float32:
		return orderedFloats(v, columnar.Values[float32](v))
	case coltype.Float64:
		return orderedFloats(v, columnar.Values[float64](v))
	case coltype.Bytes:
		if coltype.IsJSON(v.Type) {
			return -1, -1
		}
		if coltype.IsNumeric(v.Type) {
			return orderedNumerics(v)
		}
		return orderedStrings(v)
	case coltype.None, coltype.List, coltype.Struct:
		return -1, -1
	}
	return orderedKeys(v)
}

func firstValid(v *columnar.Vector) int {
	for i := range v.Len {
		if !v.IsNull(i) {
			return i
		}
	}
	return -1
}

func ordered[T cmp.Ordered](v *columnar.Vector, values []T) (lo, hi int) {
	first := firstValid(v)
	if first < 0 {
		return -1, -1
	}
	lo, hi = first, first
	least, most := values[first], values[first]
	if v.Valid == nil {
		for i, x := range values[:v.Len] {
			if x < least {
				least, lo = x, i
			}
			if x > most {
				most, hi = x, i
			}
		}
		return lo, hi
	}
	for i, x := range values[:v.Len] {
		if v.Valid[i>>3]&(1<<(i&7)) == 0 {
			continue
		}
		if x < least {
			least, lo = x, i
		}
		if x > most {
			most, hi = x, i
		}
	}
	return lo, hi
}

// orderedFloats is ordered with NaN above everything, as SQL has it.
func orderedFloats[T float32 | float64](v *columnar.Vector, values []T) (lo, hi int) {
	lo, hi = -1, -1
	for i, x := range values[:v.Len] {
		if v.IsNull(i) {
			continue
		}
		if lo < 0 || x < values[lo] || (values[lo] != values[lo] && x == x) {
			lo = i
		}
		if hi < 0 || x > values[hi] || (x != x && values[hi] == values[hi]) {
			hi = i
		}
	}
	return lo, hi
}

// distinctRows returns a row for each value of a vector that has a dictionary.
func distinctRows(v *columnar.Vector) []int32 {
	seen := make([]bool, v.Dict.Len)
	rows := make([]int32, 0, min(v.Dict.Len, v.Len))
	for row, code := range v.Codes[:v.Len] {
		if !seen[code] && !v.IsNull(row) {
			seen[code], rows = true, append(rows, int32(row))
			if len(rows) == len(seen) {
				break
			}
		}
	}
	return rows
}

func orderedCodes(v *columnar.Vector) (lo, hi int) {
	rows := distinctRows(v)
	if len(rows) == 0 {
		return -1, -1
	}
	byValue := func(a, b int32) int { return bytes.Compare(v.BytesAt(int(a)), v.BytesAt(int(b))) }
	return int(slices.MinFunc(rows, byValue)), int(slices.MaxFunc(rows, byValue))
}

func orderedStrings(v *columnar.Vector) (lo, hi int) {
	if v.Dict != nil {
		return orderedCodes(v)
	}
	lo, hi = -1, -1
	var least, most []byte
	for i := range v.Len {
		if v.IsNull(i) {
			continue
		}
		s := v.Data[v.Offsets[i]:v.Offsets[i+1]]
		if lo < 0 {
			lo, hi, least, most = i, i, s, s
			continue
		}
		if len(s) > 0 && len(least) > 0 && s[0] > least[0] && s[0] < most[0] {
			continue // most is not below least, so it is not empty either
		}
		if bytes.Compare(s, least) < 0 {
			lo, least = i, s
		} else if bytes.Compare(s, most) > 0 {
			hi, most = i, s
		}
	}
	return lo, hi
}

// orderedKeys compares by encoded key: decimals over 18 digits, uuids and
// intervals.
func orderedKeys(v *columnar.Vector) (lo, hi int) {
	lo, hi = -1, -1
	col := []*columnar.Vector{v}
	var least, most, key []byte
	for i := range v.Len {
		if v.IsNull(i) {
			continue
		}
		key = catalog.AppendKey(key[:0], col, i)
		if lo < 0 || bytes.Compare(key, least) < 0 {
			lo, least = i, append(least[:0], key...)
		}
		if hi < 0 || bytes.Compare(key, most) > 0 {
			hi, most = i, append(most[:0], key...)
		}
	}
	return lo, hi
}

// HasMin reports whether the lower bound is known.
func (z *ZoneMap) HasMin() bool { return len(z.min()) > 0 }

// Extend widens z to cover o. z must have a minimum.
func (z *ZoneMap) Extend(o *ZoneMap) {
	if len(o.min()) == 0 || bytes.Compare(o.min(), z.min()) < 0 {
		*z = zoneBetween(o.min(), z.max(), o.minExact, z.maxExact)
	}
	if len(z.max()) > 0 && (len(o.max()) == 0 || bytes.Compare(o.max(), z.max()) > 0) {
		*z = zoneBetween(z.min(), o.max(), z.minExact, o.maxExact)
	}
}

// Bounds decodes the minimum and maximum; nil is unknown. Truncated strings still
// bound the values.
func (z *ZoneMap) Bounds(c catalog.Column) (lo, hi any) {
	return boundValue(c.Type, z.min(), z.minExact), boundValue(c.Type, z.max(), z.maxExact)
}

func boundValue(dt arrow.DataType, key []byte, exact bool) any {
	if exact {
		return catalog.KeyValue(dt, key)
	}
	if coltype.IsNumeric(dt) || coltype.IsNetwork(dt) {
		return nil // what is left of the key is no value
	}
	if len(key) < 2 || bytes.IndexByte(key, 0) >= 0 {
		return nil // an escape may have been cut
	}
	if dt.ID() == arrow.STRING || coltype.IsEnum(dt) {
		return string(key[1:])
	}
	return bytes.Clone(key[1:])
}
