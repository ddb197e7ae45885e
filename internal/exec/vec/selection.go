package vec

import (
	"skein/columnar"
	"skein/internal/base/bitmap"
)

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
		if !MayHaveNulls(v) {
			continue
		}
		// In the second round sel is buf itself: the write position never
		// overtakes the read position.
		kept := Resize(*buf, max(n, 1))[:n]
		switch {
		case v.Const:
			kept = kept[:0]
		case sel == nil:
			kept = kept[:bitmap.Keep(kept, Rows(nil, n), v.Valid)]
		default:
			kept = kept[:bitmap.Keep(kept, sel, v.Valid)]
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
	return AppendRange(dst, 0, n)
}

// ascending has the rows of a batch, and the entries of most dictionaries.
var ascending = func() []int32 {
	rows := make([]int32, 8*columnar.BatchRows)
	for i := range rows {
		rows[i] = int32(i)
	}
	return rows
}()

// Rows returns sel, or the first n rows if it is nil. The caller must not change them.
func Rows(sel []int32, n int) []int32 {
	switch {
	case sel != nil:
		return sel
	case n <= len(ascending):
		return ascending[:n:n]
	}
	return AppendRange(nil, 0, n)
}

// AppendRange appends the numbers [lo, hi).
func AppendRange(dst []int32, lo, hi int) []int32 {
	if lo < hi && hi <= len(ascending) {
		return append(dst, ascending[lo:hi]...)
	}
	for row := lo; row < hi; row++ {
		dst = append(dst, int32(row))
	}
	return dst
}

// MergeRows returns the rows of two disjoint, ascending lists in ascending order, in the memory of buf.
func MergeRows(buf, a, b []int32) []int32 {
	buf = Resize(buf, len(a)+len(b))[:0]
	for len(a) > 0 && len(b) > 0 {
		if a[0] < b[0] {
			buf, a = append(buf, a[0]), a[1:]
		} else {
			buf, b = append(buf, b[0]), b[1:]
		}
	}
	return append(append(buf, a...), b...)
}
