package aggregate

import (
	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// This file adds batches of floats to moments and comoments. All its loops give the states that moments.addFloat and
// comoments.add would, bit for bit.

// prefetchedRows is how many rows have their states loaded at once. Those of a whole batch would not fit the CPU's cache.
const prefetchedRows = 256

// inPieces calls add for some rows at a time, once the states of their groups are on their way to the cache.
func inPieces[S any](groups []S, rows, ids []int32, add func(rows, ids []int32)) {
	for from := 0; from < len(rows); from += prefetchedRows {
		to := min(from+prefetchedRows, len(rows))
		simd.PrefetchWhole(groups, ids[from:to])
		add(rows[from:to], ids[from:to])
	}
}

// smallIntegers watches whether all values of an accumulator are small whole numbers, such as counts or ratings. Their
// sums and products then fit a float exactly, and need no second one for the rounding error.
type smallIntegers struct {
	values int64
	bits   uint32 // the union of the magnitudes' bits
	failed bool
}

// exactSums bounds the sums of products that count as exact. A float has 53 bits, and a merge needs some to spare.
const exactSums = 1 << 48

// admit counts some rows of a vector, and reports whether all sums are still exact with them.
func (s *smallIntegers) admit(vals []float64, rows []int32) bool {
	if s.failed {
		return false
	}
	bits := s.bits
	for _, row := range rows {
		whole := int32(vals[row])
		if float64(whole) != vals[row] {
			s.failed = true
			return false
		}
		bits |= uint32(whole ^ whole>>31)
	}
	s.values, s.bits = s.values+int64(len(rows)), bits
	span := 2 * (float64(bits) + 1) // bounds the difference of two values
	s.failed = float64(s.values)*span*span > exactSums
	return !s.failed
}

func isDense(v *columnar.Vector) bool { return !v.Const && v.Valid == nil }

func addFloatMoments(groups []moments, v *columnar.Vector, b *columnar.Batch, ids []int32, small *smallIntegers) {
	vals, rows := columnar.Values[float64](v), vec.Rows(b.Sel, b.Len)
	if !isDense(v) {
		small.failed = true
		simd.Prefetch(groups, ids)
		forEachValue(v, b, ids, func(row int, id int32) { groups[id].addFloat(vals[row]) })
		return
	}
	add := addFloats
	if small.admit(vals, rows) {
		add = addSmallIntegers
	}
	inPieces(groups, rows, groupsOf(b, ids), func(rows, ids []int32) { add(groups, vals, rows, ids) })
}

// addFloats has the usual case of addFloat in its loop, because a call costs as much as the arithmetic.
func addFloats(groups []moments, vals []float64, rows, ids []int32) {
	for i, id := range ids[:len(rows)] {
		m, x := &groups[id], vals[rows[i]]
		if m.n == 0 || x-x != 0 { // the first value, or one that is not finite
			m.addFloat(x)
			continue
		}
		d := twoSum(x, -m.origin)
		m.n++
		m.sum = m.sum.accumulate(d.hi, d.lo)
		m.squares = m.squares.accumulate(product(d, d))
	}
}

func addSmallIntegers(groups []moments, vals []float64, rows, ids []int32) {
	for i, id := range ids[:len(rows)] {
		groups[id].addSmall(vals[rows[i]])
	}
}

// addSmall is addFloat for a value that smallIntegers has admitted.
func (m *moments) addSmall(x float64) (d float64) {
	if m.n == 0 {
		m.origin = x
	}
	d = x - m.origin
	m.n++
	m.sum.hi += d
	m.squares.hi += d * d
	return d
}

func addComoments(groups []comoments, x, y *columnar.Vector, b *columnar.Batch, ids []int32, small *smallIntegers) {
	xs, ys, rows := columnar.Values[float64](x), columnar.Values[float64](y), vec.Rows(b.Sel, b.Len)
	small.failed = small.failed || !isDense(x) || !isDense(y)
	if small.admit(xs, rows) && small.admit(ys, rows) {
		inPieces(groups, rows, groupsOf(b, ids), func(rows, ids []int32) { addSmallPairs(groups, xs, ys, rows, ids) })
		return
	}
	xMask, yMask := int32(kernel.RowMask(x)), int32(kernel.RowMask(y))
	mayBeNull := x.Valid != nil || y.Valid != nil
	inPieces(groups, rows, groupsOf(b, ids), func(rows, ids []int32) {
		for i, row := range rows {
			if !mayBeNull || !x.IsNull(int(row)) && !y.IsNull(int(row)) {
				groups[ids[i]].add(xs[row&xMask], ys[row&yMask])
			}
		}
	})
}

func addSmallPairs(groups []comoments, xs, ys []float64, rows, ids []int32) {
	for i, id := range ids[:len(rows)] {
		c, row := &groups[id], rows[i]
		c.products.hi += c.x.addSmall(xs[row]) * c.y.addSmall(ys[row])
	}
}
