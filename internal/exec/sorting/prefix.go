package sorting

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/coltype"
	"skein/internal/exec/hashing"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/planner"
)

// HasPrefixes reports whether Prefixes handles a physical type.
func HasPrefixes(dt arrow.DataType) bool {
	return ExactPrefixes(dt) || dt.ID() == arrow.DECIMAL128 || coltype.LayoutOf(dt) == coltype.Bytes && !vec.HasEncodedKey(dt)
}

// ExactPrefixes reports whether different values of a type have different prefixes. NULL
// may still share the prefix of a value.
func ExactPrefixes(dt arrow.DataType) bool {
	width := columnar.Width(dt)
	return width > 0 && width <= 8
}

// Prefixes writes a number for each selected row of v, such that a row with a lower
// number sorts earlier by key. The length of dst is the number of rows.
func Prefixes(dst []uint64, v *columnar.Vector, sel []int32, key planner.SortKey) {
	const sign = 1 << 63
	rows, mask := vec.Rows(sel, len(dst)), int32(kernel.RowMask(v))
	flip := -uint64(kernel.BoolToInt(key.Descending))
	switch {
	case vec.AllNull(v):
	case v.Type.ID() == arrow.DECIMAL128:
		values := columnar.Values[i128.Int](v)
		for i, row := range rows {
			x := values[row&mask]
			if dst[i] = x.Lo ^ sign ^ flip; x.Hi != int64(x.Lo)>>63 {
				dst[i] = ^uint64(x.Hi>>63) ^ flip
			}
		}
	case columnar.Width(v.Type) == 0:
		text := vec.TextOf(v)
		for i, row := range rows {
			dst[i] = keyWord(text.At(int(row)), 0) ^ flip
		}
	case arrow.IsFloating(v.Type.ID()):
		hashing.LoadWords(dst, v, sel)
		for i, w := range dst {
			dst[i] = orderedFloat(w) ^ flip
		}
	default:
		hashing.LoadWords(dst, v, sel)
		for i := range dst {
			dst[i] ^= sign ^ flip
		}
	}
	if vec.MayHaveNulls(v) || vec.AllNull(v) {
		null := uint64(kernel.BoolToInt(key.NullsFirst)) - 1
		for i, row := range rows {
			if v.IsNull(int(row)) {
				dst[i] = null
			}
		}
	}
}
