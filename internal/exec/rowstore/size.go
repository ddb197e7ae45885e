package rowstore

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/shorttext"
	"skein/internal/exec/vec"
)

// RangeBytes bounds the size of the variable-length values [lo, hi).
func (c *Column) RangeBytes(lo, hi int) int {
	total := 0
	switch {
	case c.width > 0 || c.constant != nil:
	case c.dict != nil && c.dict.longest <= vec.ShortValue:
		total = c.dict.longest * (hi - lo)
	case c.dict != nil:
		for i := lo; i < hi; i++ {
			total += len(c.BytesAt(i))
		}
	case c.inlines:
		total = shorttext.MaxLen * (hi - lo)
	case c.isText():
		total = int(c.startOf(hi) - c.startOf(lo))
	case c.typ.ID() == arrow.LIST:
		from, to, elems := int(c.startOf(lo)), int(c.startOf(hi)), c.kids[0]
		total = (to-from)*max(4, elems.width) + elems.RangeBytes(from, to)
	default:
		for _, field := range c.kids {
			total += field.RangeBytes(lo, hi)
		}
	}
	return total
}

// TotalBytes is RangeBytes for all values, but adds up the lengths of inline strings.
func (c *Column) TotalBytes() int {
	if !c.isInline() {
		return c.RangeBytes(0, c.n)
	}
	total := 0
	for _, text := range c.short {
		total += text.Len()
	}
	return total
}

// StoredBytes bounds the size of the variable-length values of stored rows.
func StoredBytes(cols []*Column, rows []int32) int {
	total := 0
	for _, c := range cols {
		switch {
		case c.width > 0 || c.constant != nil:
		case c.dict != nil && c.dict.longest <= vec.ShortValue:
			total += c.dict.longest * len(rows)
		case c.isInline():
			total += shorttext.MaxLen * len(rows)
		case c.dict == nil && c.isText():
			for _, row := range rows {
				total += int(c.ends[row] - c.startOf(int(row)))
			}
		default:
			for _, row := range rows {
				total += c.RangeBytes(int(row), int(row)+1)
			}
		}
	}
	return total
}

// BatchRows returns the prefix of rows that fits in one batch.
func BatchRows(cols []*Column, rows []int32) []int32 {
	return rows[:vec.Fit(min(len(rows), threshold.BatchRows.Int()), threshold.BatchBytes.Int(), func(k int) int { return StoredBytes(cols, rows[:k]) })]
}

// BatchEnd returns the end of the prefix of rows [lo, hi) that fits in one batch.
func BatchEnd(cols []*Column, lo, hi int) int {
	return lo + vec.Fit(min(hi-lo, threshold.BatchRows.Int()), threshold.BatchBytes.Int(), func(k int) int {
		total := 0
		for _, c := range cols {
			total += c.RangeBytes(lo, lo+k)
		}
		return total
	})
}

// Size returns the bytes of all values, with dictionary entries expanded.
func (s *Store) Size() int {
	total := 0
	for _, c := range s.Cols {
		total += len(c.fixed) + c.RangeBytes(0, c.n)
	}
	return total
}

// MaxRowBytes bounds the variable-length bytes of one stored row.
func (s *Store) MaxRowBytes() int {
	total := 0
	for _, c := range s.Cols {
		switch {
		case c.dict != nil:
			total += c.dict.longest
		case c.inlines:
			total += shorttext.MaxLen
		case c.isText():
			var start, longest int64
			for _, end := range c.ends {
				start, longest = end, max(longest, end-start)
			}
			total += int(longest)
		default:
			total += c.RangeBytes(0, c.n)
		}
	}
	return total
}

// IntegerRange returns the least and the greatest value of a column of integers. If all are NULL,
// it returns zeros and false.
func (c *Column) IntegerRange() (low, high int64, found bool) {
	switch c.width {
	case 2:
		return integerRange(vec.BytesAs[int16](c.fixed), c.valid)
	case 4:
		return integerRange(vec.BytesAs[int32](c.fixed), c.valid)
	}
	return integerRange(vec.BytesAs[int64](c.fixed), c.valid)
}

func integerRange[T simd.Integer](values []T, valid []byte) (low, high int64, found bool) {
	low, high = math.MaxInt64, math.MinInt64
	const step = 1 << 16 // the runtime cannot preempt a kernel
	for from := 0; from < len(values) && valid == nil; from += step {
		first, last := simd.MinMax(values[from:min(from+step, len(values))])
		low, high = min(low, int64(first)), max(high, int64(last))
	}
	for i := 0; i < len(values) && valid != nil; i++ {
		if bitmap.At(valid, int32(i)) != 0 {
			low, high = min(low, int64(values[i])), max(high, int64(values[i]))
		}
	}
	if low > high {
		return 0, 0, false
	}
	return low, high, true
}
