package numericvec

import (
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// Scaled is a run of numbers of one scale that fit words. Number i is (Values[i] - Bias) / 10^Scale.
type Scaled struct {
	Values []int64
	Bias   int64
	Scale  int
	// Bound is at least the magnitude of each coefficient.
	Bound int64
}

// Reader presents vectors as Scaled, and reuses its memory. The zero value is ready.
type Reader struct {
	values []int64
	copies []int64 // of a constant
}

// Read returns n values of a numeric, decimal or integer vector: the given rows, or the first ones if rows is nil. It
// ignores validity, and reports false if the values do not qualify. The result is valid until the next call.
func (r *Reader) Read(v *columnar.Vector, rows []int32, n int) (s Scaled, ok bool) {
	switch {
	case n == 0:
		return s, false
	case v.Const:
		return r.constant(At(v, 0), n)
	case coltype.IsNumeric(v.Type):
		s.Values = r.words(v, rows, n)
		if s.Values == nil {
			return s, false
		}
		_, s.Scale = numeric.SplitWord(s.Values[0])
		s.Bias = numeric.Bias(s.Scale)
		ok = s.measure()
		return s, ok
	}
	s.Values = r.integers(v, rows, n)
	if s.Values == nil {
		return s, false
	}
	if t, ok := v.Type.(arrow.DecimalType); ok {
		s.Scale = int(t.GetScale())
	}
	ok = s.measure()
	return s, ok
}

func (r *Reader) constant(v numeric.Value, n int) (Scaled, bool) {
	word, ok := v.Word()
	if !ok {
		return Scaled{}, false
	}
	coefficient, scale := numeric.SplitWord(word)
	if len(r.copies) < n || r.copies[0] != coefficient {
		r.copies = slices.Grow(r.copies[:0], n)[:n]
		for i := range r.copies {
			r.copies[i] = coefficient
		}
	}
	return Scaled{Values: r.copies[:n], Scale: scale, Bound: max(coefficient, -coefficient)}, true
}

func (r *Reader) buffer(n int) []int64 {
	r.values = slices.Grow(r.values[:0], n)[:n]
	return r.values
}

func (r *Reader) words(v *columnar.Vector, rows []int32, n int) []int64 {
	if rows == nil || v.Dict != nil {
		return Words(v, n)
	}
	if sharesOffsets(v) {
		return widen(r.buffer(n), columnar.Values[int64](v), rows)
	}
	out, offsets, data := r.buffer(n), v.Offsets, v.Data
	for k, row := range rows {
		p := data[offsets[row]:offsets[row+1]]
		if len(p) != numeric.WordBytes {
			return nil
		}
		out[k] = int64(binary.LittleEndian.Uint64(p))
	}
	return out
}

func (r *Reader) integers(v *columnar.Vector, rows []int32, n int) []int64 {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Int16:
		return widen(r.buffer(n), columnar.Values[int16](v), rows)
	case coltype.Int32:
		return widen(r.buffer(n), columnar.Values[int32](v), rows)
	case coltype.Int64:
		if rows == nil {
			return columnar.Values[int64](v)[:n]
		}
		return widen(r.buffer(n), columnar.Values[int64](v), rows)
	}
	out, wide := r.buffer(n), columnar.Values[[2]uint64](v)
	fits := rows != nil || simd.NarrowWords(out, wide)
	for k, row := range rows {
		out[k] = int64(wide[row][0])
		fits = fits && uint64(out[k]>>63) == wide[row][1]
	}
	if !fits {
		return nil
	}
	return out
}

func widen[T int16 | int32 | int64](out []int64, values []T, rows []int32) []int64 {
	if rows == nil {
		for i := range out {
			out[i] = int64(values[i])
		}
	}
	for k, row := range rows {
		out[k] = int64(values[row])
	}
	return out
}
