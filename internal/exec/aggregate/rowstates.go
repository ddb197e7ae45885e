package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// RowStates writes the partial state of each selected row of b at that row's position. The
// vectors may share memory with b, so they must not be used for other output afterwards.
type RowStates func(b *columnar.Batch, out []*columnar.Vector)

// RowStatesOf returns the RowStates of an accumulator of arguments, or nil if it has none.
func RowStatesOf(state Accumulator) RowStates {
	if s, ok := unwrap(state).(interface{ rowStates() RowStates }); ok {
		return s.rowStates()
	}
	return nil
}

// sameColumn is the RowStates of a function whose state is its argument.
func sameColumn(col int) RowStates {
	return func(b *columnar.Batch, out []*columnar.Vector) { *out[0] = *b.Cols[col] }
}

func (s *extremeState[T]) rowStates() RowStates   { return sameColumn(s.col) }
func (s *extremeByState[T]) rowStates() RowStates { return sameColumn(s.col) }

func (s *countState) rowStates() RowStates {
	if s.merge {
		return nil
	}
	return func(b *columnar.Batch, out []*columnar.Vector) { countRows(b, s.col, out[0]) }
}

// countRows writes 0 for the rows in which a column is NULL, and 1 for the others. Column -1 has no NULLs.
func countRows(b *columnar.Batch, col int, out *columnar.Vector) {
	if col < 0 || !vec.MayHaveNulls(b.Cols[col]) {
		columnar.Values[int64](vec.FixedOutput(out, 1))[0] = 1
		out.Len, out.Const = b.Len, true
		return
	}
	counts, valid, mask := columnar.Values[int64](vec.FixedOutput(out, b.Len)), b.Cols[col].Valid, int32(kernel.RowMask(b.Cols[col]))
	for _, row := range vec.Rows(b.Sel, b.Len) {
		counts[row] = int64(bitmap.At(valid, row&mask))
	}
}

// sumRows returns the RowStates of a sum of a column. convert writes some of its values as sums.
func sumRows(col int, convert func(v *columnar.Vector, rows []int32, out *columnar.Vector)) RowStates {
	return func(b *columnar.Batch, out []*columnar.Vector) {
		v, rows, n := b.Cols[col], vec.Rows(b.Sel, b.Len), b.Len
		if v.Const {
			rows, n = vec.Rows(nil, 1), 1
		}
		if columnar.Width(v.Type) == columnar.Width(out[0].Type) {
			out[0].Data = v.Data
		} else {
			convert(v, rows, vec.FixedOutput(out[0], n))
		}
		out[0].Len, out[0].Const, out[0].Valid = b.Len, v.Const, v.Valid
		if len(out) > 1 {
			countRows(b, col, out[1])
		}
	}
}

func (s *exactSumState) rowStates() RowStates {
	if s.wide || s.count >= 0 {
		return nil
	}
	return sumRows(s.col, func(v *columnar.Vector, rows []int32, out *columnar.Vector) {
		switch sums := columnar.Values[[2]int64](out); v.Type.ID() {
		case arrow.INT16:
			extendSigns(sums, columnar.Values[int16](v), rows)
		case arrow.INT32:
			extendSigns(sums, columnar.Values[int32](v), rows)
		default:
			extendSigns(sums, columnar.Values[int64](v), rows)
		}
	})
}

func extendSigns[T int16 | int32 | int64](out [][2]int64, values []T, rows []int32) {
	for _, row := range rows {
		x, to := int64(values[row]), &out[row]
		to[0], to[1] = x, x>>63
	}
}

func (s *floatSumState) rowStates() RowStates {
	if s.count >= 0 {
		return nil
	}
	return sumRows(s.col, func(v *columnar.Vector, rows []int32, out *columnar.Vector) {
		sums, values := columnar.Values[float64](out), columnar.Values[float32](v)
		for _, row := range rows {
			sums[row] = float64(values[row])
		}
	})
}
