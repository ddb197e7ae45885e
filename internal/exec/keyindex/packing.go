package keyindex

import (
	"math/bits"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// packing numbers all combinations of values within the ranges of some integer columns. The number
// of a key is its code. A key outside of the ranges gets a code of span or more.
type packing struct {
	fields []field
	span   uint64
	pages  []uint64 // after closeGaps: the first code of each page of keys, or outside
}

// field is the digit of one column in a code.
type field struct {
	low      int64
	values   uint64 // from low on
	weight   uint64
	nullSafe bool
	null     uint64 // the digit of NULL times weight, or outside
}

const (
	// outside is set in the code of a key that is not within the ranges.
	outside = 1 << 63
	// maxSpan keeps the sum of the digits from reaching that bit.
	maxSpan = 1 << 62
)

// newPacking returns false unless the columns are integers with few enough combinations.
func newPacking(cols []*rowstore.Column, nullSafe []bool) (packing, bool) {
	p := packing{fields: make([]field, len(cols)), span: 1}
	for i := len(cols) - 1; i >= 0; i-- {
		c := cols[i]
		if !planner.HasKeySets(c.Type()) {
			return p, false
		}
		low, high, _ := c.IntegerRange()
		if uint64(high)-uint64(low) >= maxSpan {
			return p, false
		}
		f := field{low: low, values: uint64(high) - uint64(low) + 1, weight: p.span, nullSafe: nullSafe[i], null: outside}
		digits := f.values
		if f.nullSafe && c.Valid() != nil {
			f.null, digits = f.values*f.weight, digits+1
		}
		over, span := bits.Mul64(p.span, digits)
		if over != 0 || span > maxSpan {
			return p, false
		}
		p.fields[i], p.span = f, span
	}
	return p, true
}

// plain reports whether a code is the distance of a single key from the least one.
func (p *packing) plain() bool {
	return len(p.fields) == 1 && p.fields[0].null == outside && p.pages == nil
}

// encode writes the codes of the selected rows. Only null-safe keys may be NULL there.
func (p *packing) encode(codes []uint64, keys []*columnar.Vector, sel []int32) {
	if len(p.fields) > 1 {
		clear(codes)
	}
	for i, v := range keys {
		switch columnar.Width(v.Type) {
		case 2:
			addDigits[int16](codes, &p.fields[i], v, sel, len(keys) == 1)
		case 4:
			addDigits[int32](codes, &p.fields[i], v, sel, len(keys) == 1)
		default:
			addDigits[int64](codes, &p.fields[i], v, sel, len(keys) == 1)
		}
	}
	if p.pages != nil {
		p.skipGaps(codes)
	}
}

// addDigits adds a column to the codes. The only column of a key replaces them.
func addDigits[T simd.Integer](codes []uint64, f *field, v *columnar.Vector, sel []int32, only bool) {
	values, low, count, weight := columnar.Values[T](v), uint64(f.low), f.values, f.weight
	switch nulls := f.nullSafe && v.Valid != nil; {
	case v.Const || nulls || f.null != outside:
		if only {
			clear(codes)
		}
		mask := int32(kernel.RowMask(v))
		for i, row := range vec.Rows(sel, len(codes))[:len(codes)] {
			switch {
			case !nulls || bitmap.At(v.Valid, row&mask) != 0:
				codes[i] = addDigit(codes[i], uint64(values[row&mask])-low, count, weight)
			case f.null == outside:
				codes[i] = outside
			default:
				codes[i] += f.null
			}
		}
	case only && sel == nil:
		for i, x := range values[:len(codes)] {
			codes[i] = uint64(x) - low
		}
	case only:
		for i, row := range sel[:len(codes)] {
			codes[i] = uint64(values[row]) - low
		}
	case sel == nil:
		for i, x := range values[:len(codes)] {
			codes[i] = addDigit(codes[i], uint64(x)-low, count, weight)
		}
	default:
		for i, row := range sel[:len(codes)] {
			codes[i] = addDigit(codes[i], uint64(values[row])-low, count, weight)
		}
	}
}

// addDigit adds one of count digits to a code. A code that is outside stays so.
func addDigit(code, digit, count, weight uint64) uint64 {
	code += digit * weight
	if digit >= count {
		code = outside
	}
	return code
}
