package rangeindex

import (
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// This file serves an index with one bound. The rows that satisfy it are the first positions of a
// group, and the last of those is nearest to the probe value.

// Nearest returns, by probe row, the last position that satisfies the bound, or -1. It reuses dst.
func (s *Search) Nearest(dst []int32) []int32 {
	dst = vec.Resize(dst, len(s.spans))
	for i, span := range s.spans {
		dst[i] = span.end - 1
		if span.at >= span.end {
			dst[i] = -1
		}
	}
	return dst
}

// Rows returns the stored row at each position. The caller must not change them.
func (x *Index) Rows() []int32 { return x.rows }

// BreakTies moves the row that sorts first to the end of each run of equal values.
func (x *Index) BreakTies(before func(a, b int32) bool, acct *mem.Account) error {
	group := 0
	return mem.InChunks(acct, x.rows, func(from int, piece []int32) {
		for at := from; at < from+len(piece); at++ {
			for int(x.starts[group+1]) <= at {
				group++
			}
			if at > int(x.starts[group]) && x.sorted[at-1] == x.sorted[at] && before(x.rows[at-1], x.rows[at]) {
				x.rows[at-1], x.rows[at] = x.rows[at], x.rows[at-1]
			}
		}
	})
}

// Spread gives each stored row the first value above 0 from its own position to the end of its group.
// A probe row that is nearest to one of those positions satisfies the bound for this row too.
func (x *Index) Spread(byPosition, byRow []int32) {
	for g := 1; g < len(x.starts); g++ {
		value := int32(0)
		for at := x.starts[g] - 1; at >= x.starts[g-1]; at-- {
			if byPosition[at] > 0 {
				value = byPosition[at]
			}
			byRow[x.rows[at]] = value
		}
	}
}
