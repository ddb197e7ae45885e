package rowstore

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// SameBytes reports whether values i and j are both NULL or have the same representation.
func (c *Column) SameBytes(i, j int) bool {
	switch {
	case c.IsNull(i) || c.IsNull(j):
		return c.IsNull(i) == c.IsNull(j)
	case c.width > 0:
		return bytes.Equal(c.fixed[i*c.width:][:c.width], c.fixed[j*c.width:][:c.width])
	case c.isText():
		return bytes.Equal(c.BytesAt(i), c.BytesAt(j))
	case c.typ.ID() == arrow.LIST:
		x, y := c.startOf(i), c.startOf(j)
		for x < c.ends[i] && y < c.ends[j] && c.kids[0].SameBytes(int(x), int(y)) {
			x, y = x+1, y+1
		}
		return x == c.ends[i] && y == c.ends[j]
	}
	return !slices.ContainsFunc(c.kids, func(field *Column) bool { return !field.SameBytes(i, j) })
}

// MarkDifferent sets differs[i] if stored value ids[i] and row rows[i] of v have different
// bytes. NULL equals only NULL. The type must not be nested.
func (c *Column) MarkDifferent(ids []int32, v *columnar.Vector, rows []int32, differs []bool) {
	rows, differs = rows[:len(ids)], differs[:len(ids)]
	switch mask := int32(kernel.RowMask(v)); {
	case c.valid != nil && v.Valid != nil:
		stored, valid, flags := c.valid, v.Valid, columnar.Bytes(differs)[:len(ids)]
		for i, id := range ids {
			flags[i] |= bitmap.At(stored, id) ^ bitmap.At(valid, rows[i]&mask)
		}
	case c.valid != nil:
		markNulls(c.valid, ids, -1, differs)
	case vec.MayHaveNulls(v):
		markNulls(v.Valid, rows, mask, differs)
	}
	if len(ids) == 0 || vec.AllNull(v) {
		return
	}
	switch c.width {
	case 0:
		c.markDifferentText(ids, v, rows, differs)
	case 1:
		markDifferent(c.fixed, ids, v, rows, differs)
	case 2:
		markDifferent(vec.BytesAs[uint16](c.fixed), ids, v, rows, differs)
	case 4:
		markDifferent(vec.BytesAs[uint32](c.fixed), ids, v, rows, differs)
	case 8:
		markDifferent(vec.BytesAs[uint64](c.fixed), ids, v, rows, differs)
	default:
		markDifferent(vec.BytesAs[vec.Word128](c.fixed), ids, v, rows, differs)
	}
}

func markNulls(valid []byte, rows []int32, mask int32, differs []bool) {
	flags := columnar.Bytes(differs)[:len(rows)]
	for i, row := range rows {
		flags[i] |= bitmap.At(valid, row&mask) ^ 1
	}
}

func markDifferent[T comparable](stored []T, ids []int32, v *columnar.Vector, rows []int32, differs []bool) {
	values, mask := columnar.Values[T](v), int32(kernel.RowMask(v))
	simd.Prefetch(stored, ids)
	for i, id := range ids {
		if stored[id] != values[rows[i]&mask] && !v.IsNull(int(rows[i])) {
			differs[i] = true
		}
	}
}

func (c *Column) markDifferentText(ids []int32, v *columnar.Vector, rows []int32, differs []bool) {
	text := vec.TextOf(v)
	if d := c.dict; d != nil {
		var remap []int32
		if v.Dict != nil && !v.Const && smallDictionary(v.Dict) {
			d.load(v.Dict)
			remap = d.remap
		}
		for i := 0; i < len(ids); i++ {
			if remap != nil {
				if i += sameCodes(d.codes, ids[i:], remap, v.Codes, rows[i:]); i == len(ids) {
					break
				}
			}
			id, row := ids[i], int(rows[i])
			if v.IsNull(row) {
				continue
			}
			if string(c.BytesAt(int(id))) != string(text.At(row)) {
				differs[i] = true
			} else if remap != nil && !c.IsNull(int(id)) {
				remap[v.Codes[row]] = d.codes[id]
			}
		}
		return
	}
	if c.inlines {
		c.markDifferentInline(ids, v, rows, differs)
		return
	}
	c.prefetchText(ids)
	for i := 0; i < len(ids); i++ {
		if v.Dict == nil && !v.Const {
			if i += c.sameTexts(ids[i:], v, rows[i:]); i == len(ids) {
				break
			}
		}
		if id := ids[i]; string(c.data[c.startOf(int(id)):c.ends[id]]) != string(text.At(int(rows[i]))) {
			differs[i] = true
		}
	}
}

// sameCodes counts the first rows whose codes remap translates to the stored ones.
//
//go:noinline
func sameCodes(stored, ids, remap, codes, rows []int32) int {
	for i, row := range rows[:len(ids)] {
		if code := uint(codes[row]); code >= uint(len(remap)) || remap[code] != stored[ids[i]] {
			return i
		}
	}
	return len(ids)
}

// sameTexts counts the first rows of a plain vector that have the bytes of the stored values.
func (c *Column) sameTexts(ids []int32, v *columnar.Vector, rows []int32) int {
	ends, stored, offsets, data := c.ends, c.data, v.Offsets, v.Data
	for i, row := range rows[:len(ids)] {
		from, n := int(offsets[row]), int(offsets[row+1]-offsets[row])
		at := int(ends[ids[i]]) - n
		switch {
		case int64(at) != c.startOf(int(ids[i])):
			return i
		case n <= 16 && at+16 <= len(stored) && from+16 <= len(data):
			a, b := (*[16]byte)(stored[at:]), (*[16]byte)(data[from:])
			low := binary.LittleEndian.Uint64(a[:8]) ^ binary.LittleEndian.Uint64(b[:8])
			high := binary.LittleEndian.Uint64(a[8:]) ^ binary.LittleEndian.Uint64(b[8:])
			if low&leadingBytes[n][0]|high&leadingBytes[n][1] != 0 {
				return i
			}
		case n > 16 && n <= 32: // The first and the last 16 bytes cover it, without a call.
			a, b := stored[at:at+n], data[from:from+n]
			if differentBits(a, b)|differentBits(a[n-16:], b[n-16:]) != 0 {
				return i
			}
		case string(stored[at:at+n]) != string(data[from:from+n]):
			return i
		}
	}
	return len(ids)
}

// differentBits is 0 if the first 16 bytes of a and b are equal.
func differentBits(a, b []byte) uint64 {
	x, y := (*[16]byte)(a), (*[16]byte)(b)
	low := binary.LittleEndian.Uint64(x[:8]) ^ binary.LittleEndian.Uint64(y[:8])
	return low | (binary.LittleEndian.Uint64(x[8:]) ^ binary.LittleEndian.Uint64(y[8:]))
}

// leadingBytes keeps the first n of 16 bytes.
var leadingBytes = func() (masks [17][2]uint64) {
	for n := range masks {
		masks[n] = [2]uint64{1<<(8*n) - 1, 1<<(8*max(n-8, 0)) - 1}
	}
	return masks
}()

// prefetchText loads the first and the last bytes of stored strings into the cache.
func (c *Column) prefetchText(rows []int32) {
	const line = 64
	lines := len(c.data) / line
	if len(c.data) <= threshold.CachedTextBytes.Int() || lines == 0 || lines > math.MaxInt32 {
		return
	}
	simd.Prefetch(c.ends, rows)
	var places [512]int32
	data, last := vec.BytesAs[[line]byte](c.data[:lines*line]), int64(lines-1)
	for piece := range slices.Chunk(rows, len(places)/2) {
		n := 0
		for _, row := range piece {
			start := c.startOf(int(row))
			from, to := min(start/line, last), min(max(start+wordText-1, c.ends[row])/line, last)
			places[n], places[n+1] = int32(from), int32(to)
			n += 1 + kernel.BoolToInt(to != from)
		}
		simd.Prefetch(data, places[:n])
	}
}
