package exec

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// batchBytes bounds the variable-length values of a batch that has several rows.
// Constants and dictionary entries count once for each row that has them, because
// a consumer may copy them that often.
const batchBytes = 1 << 20

// fit returns how many of n rows have at most limit bytes, but at least one row if
// there is any. size(k) is the size of the first k rows.
func fit(n, limit int, size func(k int) int) int {
	for n > 1 {
		bytes := size(n)
		if bytes <= limit {
			break
		}
		n = max(1, min(n*limit/bytes, n*7/8))
	}
	return n
}

// hasVariableWidth reports whether the rows of a schema can be of any size.
func hasVariableWidth(schema *arrow.Schema) bool {
	for i := range schema.NumFields() {
		if columnar.Width(schema.Field(i).Type) == 0 {
			return true
		}
	}
	return false
}

// shortValue is the length up to which dictionary entries are not summed row by
// row: all count as long as the longest.
const shortValue = 32

// shortEntries returns the length of a dictionary's longest entry. It returns false
// if that is long, or if looking at n rows is cheaper.
func shortEntries(dict *columnar.Vector, n int) (int, bool) {
	if dict.Len > n {
		return 0, false
	}
	longest := int32(0)
	for i := range dict.Len {
		longest = max(longest, dict.Offsets[i+1]-dict.Offsets[i])
	}
	return int(longest), longest <= shortValue
}

// rangeBytes bounds the size of the variable-length values in rows [lo, hi).
func rangeBytes(v *columnar.Vector, lo, hi int) int {
	if lo == hi || v.Offsets == nil && v.Dict == nil && v.Children == nil || allNull(v) {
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
		for row := lo; row < hi; row++ {
			if !v.IsNull(row) {
				code := v.Codes[row]
				total += int(v.Dict.Offsets[code+1] - v.Dict.Offsets[code])
			}
		}
	case id == arrow.STRING || id == arrow.BINARY:
		total = int(v.Offsets[hi] - v.Offsets[lo])
	case id == arrow.LIST:
		from, to, elems := int(v.Offsets[lo]), int(v.Offsets[hi]), v.Children[0]
		total = (to-from)*max(4, columnar.Width(elems.Type)) + rangeBytes(elems, from, to)
	default:
		for _, field := range v.Children {
			total += rangeBytes(field, lo, hi)
		}
	}
	return times * total
}

// rowsBytes is rangeBytes for the given rows of several columns.
func rowsBytes(cols []*columnar.Vector, rows []int32) int {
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
		if id := v.Type.ID(); id == arrow.STRING || id == arrow.BINARY {
			total += selectedBytes(v, rows, len(rows))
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
		return rowsBytes(b.Cols, b.Sel)
	}
	total := 0
	for _, v := range b.Cols {
		total += rangeBytes(v, 0, b.Len)
	}
	return total
}

// fitBatch is how many of n selected rows, from the at-th on, have at most limit
// bytes.
func fitBatch(b *columnar.Batch, at, n, limit int) int {
	return fit(n, limit, func(k int) int {
		lo, hi, total := rowAt(b.Sel, at), rowAt(b.Sel, at+k-1)+1, 0
		for i, v := range b.Cols {
			if b.Sel != nil && (v.Dict != nil || v.Children != nil) { // other rows may have no valid code
				total += rowsBytes(b.Cols[i:i+1], b.Sel[at:at+k])
			} else {
				total += rangeBytes(v, lo, hi)
			}
		}
		if total > limit && hi-lo > k {
			return rowsBytes(b.Cols, b.Sel[at:at+k])
		}
		return total
	})
}

// rangeBytes bounds the size of the variable-length values [lo, hi).
func (c *colStore) rangeBytes(lo, hi int) int {
	total := 0
	switch {
	case c.width > 0:
	case c.dict != nil && c.dict.longest <= shortValue:
		total = c.dict.longest * (hi - lo)
	case c.dict != nil:
		for i := lo; i < hi; i++ {
			total += len(c.bytesAt(i))
		}
	case c.isText():
		total = int(c.startOf(hi) - c.startOf(lo))
	case c.typ.ID() == arrow.LIST:
		from, to, elems := int(c.startOf(lo)), int(c.startOf(hi)), c.kids[0]
		total = (to-from)*max(4, elems.width) + elems.rangeBytes(from, to)
	default:
		for _, field := range c.kids {
			total += field.rangeBytes(lo, hi)
		}
	}
	return total
}

// storedBytes bounds the size of the variable-length values of stored rows.
func storedBytes(cols []*colStore, rows []int32) int {
	total := 0
	for _, c := range cols {
		switch {
		case c.width > 0:
		case c.dict != nil && c.dict.longest <= shortValue:
			total += c.dict.longest * len(rows)
		case c.dict == nil && c.isText():
			for _, row := range rows {
				total += int(c.ends[row] - c.startOf(int(row)))
			}
		default:
			for _, row := range rows {
				total += c.rangeBytes(int(row), int(row)+1)
			}
		}
	}
	return total
}

// batchRows returns the first of some stored rows, as many as make one batch.
func batchRows(cols []*colStore, rows []int32) []int32 {
	return rows[:fit(min(len(rows), columnar.BatchRows), batchBytes, func(k int) int { return storedBytes(cols, rows[:k]) })]
}

// batchEnd is the end of the first batch of the stored rows [lo, hi).
func batchEnd(cols []*colStore, lo, hi int) int {
	return lo + fit(min(hi-lo, columnar.BatchRows), batchBytes, func(k int) int {
		total := 0
		for _, c := range cols {
			total += c.rangeBytes(lo, lo+k)
		}
		return total
	})
}

// size is the bytes of all stored values, with dictionary entries expanded.
func (s *rowStore) size() int {
	total := 0
	for _, c := range s.cols {
		total += len(c.fixed) + c.rangeBytes(0, c.n)
	}
	return total
}

// widest bounds the variable-length bytes of one stored row.
func (s *rowStore) widest() int {
	total := 0
	for _, c := range s.cols {
		switch {
		case c.dict != nil:
			total += c.dict.longest
		case c.isText():
			var start, longest int64
			for _, end := range c.ends {
				start, longest = end, max(longest, end-start)
			}
			total += int(longest)
		default:
			total += c.rangeBytes(0, c.n)
		}
	}
	return total
}
