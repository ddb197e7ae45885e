package vec

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/types/coltype"
)

// BatchBytes bounds the variable-length values of a batch that has several rows.
// Constants and dictionary entries count once for each row that has them, because
// a consumer may copy them that often.
const BatchBytes = 1 << 20

// Fit returns how many of n rows have at most limit bytes, but at least one row if
// there is any. size(k) is the size of the first k rows.
func Fit(n, limit int, size func(k int) int) int {
	for n > 1 {
		bytes := size(n)
		if bytes <= limit {
			break
		}
		n = max(1, min(n*limit/bytes, n*7/8))
	}
	return n
}

// HasVariableWidth reports whether the rows of a schema can be of any size.
func HasVariableWidth(schema *arrow.Schema) bool {
	for i := range schema.NumFields() {
		if columnar.Width(schema.Field(i).Type) == 0 {
			return true
		}
	}
	return false
}

// ShortValue is a length threshold for dictionaries. If no entry is longer, size
// estimates count every row as the longest entry.
const ShortValue = 32

// shortEntries returns the length of a dictionary's longest entry. It returns false
// if that is long, or if looking at n rows is cheaper.
func shortEntries(dict *columnar.Vector, n int) (int, bool) {
	const entriesPerRow = 8 // dictionary entries that can be measured in the time of one row
	if dict.Len > entriesPerRow*n || dict.Len == 0 {
		return 0, dict.Len == 0
	}
	longest := simd.LongestStep(dict.Offsets[:dict.Len+1])
	return int(longest), longest <= ShortValue
}

// rangeBytes bounds the size of the variable-length values in rows [lo, hi).
func rangeBytes(v *columnar.Vector, lo, hi int) int {
	if lo == hi || v.Offsets == nil && v.Dict == nil && v.Children == nil || AllNull(v) {
		return 0
	}
	times, total := 1, 0
	if v.Const {
		times, lo, hi = hi-lo, 0, 1
	}
	switch id := v.Type.ID(); {
	case v.Dict != nil:
		if longest, ok := shortEntries(v.Dict, hi-lo); ok {
			return times * longest * (hi - lo)
		}
		if v.Valid == nil {
			return times * entryBytes(v.Dict.Offsets, v.Codes[lo:hi])
		}
		for row := lo; row < hi; row++ {
			if !v.IsNull(row) {
				code := v.Codes[row]
				total += int(v.Dict.Offsets[code+1] - v.Dict.Offsets[code])
			}
		}
	case coltype.LayoutOf(v.Type) == coltype.Bytes:
		total = int(v.Offsets[hi] - v.Offsets[lo])
	case id == arrow.LIST:
		from, to, elems := int(v.Offsets[lo]), int(v.Offsets[hi]), v.Children[0]
		total = (to-from)*max(4, columnar.Width(elems.Type)) + rangeBytes(elems, from, to)
	default:
		for _, field := range v.Children {
			total += (hi-lo)*columnar.Width(field.Type) + rangeBytes(field, lo, hi)
		}
	}
	return times * total
}

// entryBytes returns the total length of some entries of a dictionary.
func entryBytes(offsets, codes []int32) (total int) {
	for _, code := range codes {
		total += int(offsets[code+1] - offsets[code])
	}
	return total
}

// CopiedBytes returns by how much rows [lo, hi) of v enlarge a columnar.Builder.
func CopiedBytes(v *columnar.Vector, lo, hi int) int {
	const offsetBytes = 4
	n := hi - lo
	if n <= 0 {
		return 0
	}
	if width := columnar.Width(v.Type); width > 0 {
		return n * width
	}
	if AllNull(v) {
		return n * offsetBytes
	}
	times, total := 1, 0
	if v.Const {
		times, lo, hi = n, 0, 1
	}
	switch {
	case v.Dict != nil:
		text := TextOf(v)
		for row := lo; row < hi; row++ {
			total += offsetBytes + len(text.At(row))
		}
	case v.Type.ID() == arrow.LIST:
		total = (hi-lo)*offsetBytes + CopiedBytes(v.Children[0], int(v.Offsets[lo]), int(v.Offsets[hi]))
	case v.Offsets != nil:
		total = (hi-lo)*offsetBytes + int(v.Offsets[hi]-v.Offsets[lo])
	default:
		for _, field := range v.Children {
			total += CopiedBytes(field, lo, hi)
		}
	}
	return times * total
}

// RowsBytes returns an upper bound on the bytes of the variable-length values in the
// given rows.
func RowsBytes(cols []*columnar.Vector, rows []int32) int {
	total := 0
	for _, v := range cols {
		if columnar.Width(v.Type) > 0 || len(rows) == 0 {
			continue
		}
		if v.Dict != nil {
			if longest, ok := shortEntries(v.Dict, len(rows)); ok {
				total += longest * len(rows)
				continue
			}
		}
		if coltype.LayoutOf(v.Type) == coltype.Bytes {
			total += SelectedBytes(v, rows, len(rows))
			continue
		}
		for _, row := range rows {
			total += rangeBytes(v, int(row), int(row)+1)
		}
	}
	return total
}

// VariableBytes bounds the size of the variable-length values in the selected rows
// of a batch. Constants and dictionary entries count once for each row.
func VariableBytes(b *columnar.Batch) int {
	if b.Sel != nil {
		return RowsBytes(b.Cols, b.Sel)
	}
	total := 0
	for _, v := range b.Cols {
		total += rangeBytes(v, 0, b.Len)
	}
	return total
}

// fitBatch returns how many of n selected rows, starting at position at, fit in limit bytes.
func fitBatch(b *columnar.Batch, at, n, limit int) int {
	return Fit(n, limit, func(k int) int {
		lo, hi, total := RowAt(b.Sel, at), RowAt(b.Sel, at+k-1)+1, 0
		for i, v := range b.Cols {
			if b.Sel != nil && (v.Dict != nil || v.Children != nil) { // other rows may have no valid code
				total += RowsBytes(b.Cols[i:i+1], b.Sel[at:at+k])
			} else {
				total += rangeBytes(v, lo, hi)
			}
		}
		if total > limit && hi-lo > k {
			return RowsBytes(b.Cols, b.Sel[at:at+k])
		}
		return total
	})
}

// SelectedBytes returns the total length of n selected strings of v.
func SelectedBytes(v *columnar.Vector, sel []int32, n int) int {
	total := 0
	if v.Valid == nil && !v.Const && v.Dict == nil {
		if sel == nil {
			return int(v.Offsets[n] - v.Offsets[0])
		}
		for _, row := range sel {
			total += int(v.Offsets[row+1] - v.Offsets[row])
		}
		return total
	}
	if v.Valid == nil && !v.Const {
		offsets, codes := v.Dict.Offsets, v.Codes
		for _, row := range Rows(sel, n)[:n] {
			total += int(offsets[codes[row]+1] - offsets[codes[row]])
		}
		return total
	}
	text := TextOf(v)
	for i := range n {
		total += len(text.At(RowAt(sel, i)))
	}
	return total
}
