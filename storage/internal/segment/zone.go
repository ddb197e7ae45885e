package segment

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/simd"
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
	return ZoneMap{
		bounds: slices.Concat(least, most), minBytes: uint32(len(least)), minExact: minExact, maxExact: maxExact,
		integerBytes: integerBytesOf(least, most),
	}
}

func (z *ZoneMap) min() []byte { return z.bounds[:z.minBytes:z.minBytes] }

func (z *ZoneMap) max() []byte { return slices.Clip(z.bounds[z.minBytes:]) }

// Keys returns both bounds. Either is empty if it is unknown. They must not be modified.
func (z *ZoneMap) Keys() (least, most []byte) { return z.min(), z.max() }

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
		return orderedDoubles(v)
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

func ordered[T simd.Integer](v *columnar.Vector, values []T) (lo, hi int) {
	first := firstValid(v)
	if first < 0 {
		return -1, -1
	}
	if v.Valid == nil {
		least, most := simd.MinMax(values[:v.Len])
		return slices.Index(values, least), slices.Index(values, most)
	}
	lo, hi = first, first
	least, most := values[first], values[first]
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

// orderedDoubles compares the bits as integers if no sign is set. They are then in the order of the values.
func orderedDoubles(v *columnar.Vector) (lo, hi int) {
	if bits := columnar.Values[int64](v); v.Valid == nil && v.Len > 0 {
		if least, most := simd.MinMax(bits[:v.Len]); least >= 0 {
			return slices.Index(bits, least), slices.Index(bits, most)
		}
	}
	return orderedFloats(v, columnar.Values[float64](v))
}

// orderedFloats is ordered with NaN above everything, as SQL has it.
func orderedFloats[T float32 | float64](v *columnar.Vector, values []T) (lo, hi int) {
	lo = firstValid(v)
	if hi = lo; lo < 0 {
		return -1, -1
	}
	least, most := values[lo], values[lo]
	for i, x := range values[:v.Len] {
		if x >= least && x <= most || v.IsNull(i) {
			continue
		}
		if x < least || (least != least && x == x) {
			lo, least = i, x
		}
		if x > most || (x != x && most == most) {
			hi, most = i, x
		}
	}
	return lo, hi
}

// distinctRows returns a row for each value of a vector that has a dictionary.
func distinctRows(v *columnar.Vector) []int32 {
	if v.Valid == nil && v.Dict.Len < v.Len/2 {
		return lastRows(v.Codes[:v.Len], v.Dict.Len)
	}
	const step = 64 // rows between the tests whether all entries were found
	seen := make([]uint8, v.Dict.Len)
	rows, n := make([]int32, min(v.Dict.Len, v.Len)+1), 0
	for from := 0; from < v.Len && n < len(seen); from += step {
		for i, code := range v.Codes[from:min(from+step, v.Len)] {
			if v.Valid == nil || !v.IsNull(from+i) {
				rows[n] = int32(from + i) // A branch on seen would be mispredicted.
				n += int(seen[code] ^ 1)
				seen[code] = 1
			}
		}
	}
	return rows[:n]
}

// lastRows returns the last row of each code that occurs. Its loop over the rows only stores, so no row waits for another.
func lastRows(codes []int32, entries int) []int32 {
	if low, high := simd.MinMax(codes); low == high {
		return []int32{int32(len(codes) - 1)}
	}
	ends := make([]int32, entries) // by code: 1 + its last row
	for row, code := range codes {
		ends[code] = int32(row + 1)
	}
	n := 0
	for _, end := range ends {
		ends[n] = end - 1
		n += int(min(end, 1))
	}
	return ends[:n]
}

// leadingWord returns the first eight bytes of data[from:to] as a number, filled up with zeros. Two strings whose words
// differ are in the order of those.
func leadingWord(data []byte, from, to int32) uint64 {
	if int(from)+8 > len(data) {
		return wordAt(data[from:to], 0)
	}
	return binary.BigEndian.Uint64(data[from:]) & leadingMasks[min(to-from, 8)]
}

// leadingMasks keeps the first bytes of a word, by their number.
var leadingMasks = func() (masks [9]uint64) {
	for n := range masks {
		masks[n] = ^(^uint64(0) >> (8 * n))
	}
	return masks
}()

// stringExtremes is the least and the greatest of some strings, with their rows and leading words.
type stringExtremes struct {
	lo, hi              int
	least, most         []byte
	leastWord, mostWord uint64
}

// encloses reports whether a string's leading word shows that it is no extreme.
func (e *stringExtremes) encloses(word uint64) bool { return word > e.leastWord && word < e.mostWord }

func (e *stringExtremes) add(row int, s []byte, word uint64) {
	first := e.lo < 0
	if first || word <= e.leastWord && bytes.Compare(s, e.least) < 0 {
		e.lo, e.least, e.leastWord = row, s, word
	}
	if first || word >= e.mostWord && bytes.Compare(s, e.most) > 0 {
		e.hi, e.most, e.mostWord = row, s, word
	}
}

func orderedCodes(v *columnar.Vector) (lo, hi int) {
	e, data, offsets := stringExtremes{lo: -1, hi: -1}, v.Dict.Data, v.Dict.Offsets
	for _, row := range distinctRows(v) {
		from, to := offsets[v.Codes[row]], offsets[v.Codes[row]+1]
		if word := leadingWord(data, from, to); !e.encloses(word) {
			e.add(int(row), data[from:to], word)
		}
	}
	return e.lo, e.hi
}

func orderedStrings(v *columnar.Vector) (lo, hi int) {
	if v.Dict != nil {
		return orderedCodes(v)
	}
	if firstValid(v) < 0 {
		return -1, -1
	}
	e, data, ends := stringExtremes{lo: -1, hi: -1}, v.Data, v.Offsets[1:v.Len+1]
	from := v.Offsets[0]
	for row, to := range ends {
		if word := leadingWord(data, from, to); !e.encloses(word) && !v.IsNull(row) {
			e.add(row, data[from:to], word)
		}
		from = to
	}
	return e.lo, e.hi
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
	if coltype.IsNumeric(dt) || coltype.IsPacked(dt) {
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
