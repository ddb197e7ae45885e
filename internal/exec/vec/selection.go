package vec

import "skein/columnar"

// RowAt returns the row at position i of a selection.
func RowAt(sel []int32, i int) int {
	if sel != nil {
		return int(sel[i])
	}
	return i
}

// SelectNonNull returns the selected rows that have no NULL in a key column. It returns
// sel itself if no key column has NULLs, and uses buf otherwise.
func SelectNonNull(cols []*columnar.Vector, keys []int, sel []int32, n int, buf *[]int32) []int32 {
	if sel != nil {
		n = len(sel)
	}
	for _, key := range keys {
		v := cols[key]
		if v.Valid == nil {
			continue
		}
		if *buf == nil {
			*buf = make([]int32, 0, columnar.BatchRows)
		}
		// In the second round sel is buf itself: the write position never
		// overtakes the read position.
		kept := (*buf)[:0]
		for i := range n {
			if row := RowAt(sel, i); !v.IsNull(row) {
				kept = append(kept, int32(row))
			}
		}
		*buf, sel, n = kept, kept, len(kept)
	}
	return sel
}

// Extend returns dst extended by n elements of unspecified content.
func Extend(dst []int32, n int) []int32 {
	if cap(dst)-len(dst) >= n {
		return dst[:len(dst)+n]
	}
	grown := make([]int32, len(dst)+n)
	copy(grown, dst)
	return grown
}

// AppendRows appends sel, or all n rows when it is nil.
func AppendRows(dst, sel []int32, n int) []int32 {
	if sel != nil {
		return append(dst, sel...)
	}
	base := len(dst)
	dst = Extend(dst, n)
	for i := range n {
		dst[base+i] = int32(i)
	}
	return dst
}

// AppendRange appends the numbers [lo, hi).
func AppendRange(dst []int32, lo, hi int) []int32 {
	for row := lo; row < hi; row++ {
		dst = append(dst, int32(row))
	}
	return dst
}
