package cost

import (
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner/internal/logical"
)

// Rows have three sizes. Estimate.Bytes follows their compressed size in storage, which admission
// counts. SentBytes is their size in an exchange, and HashedBytes in a hash table.

const (
	// compression is the assumed ratio of text to its stored size. Segments do not record it.
	compression = 2
	// maxCodeBytes is the stored size per row up to which text is assumed to be dictionary-encoded.
	maxCodeBytes         = 2.5
	maxDictionaryEntries = 1 << 15
	// offsetBytes is what a value of variable width takes besides its content.
	offsetBytes = 4
	// hashedRowBytes is what each row beyond threshold.CachedBuildRows adds to the cost of a hash table.
	hashedRowBytes = 24
)

// widthsOf estimates the bytes per value of a stored column, in an exchange and in memory.
// They are 0 if unknown.
func widthsOf(dt arrow.DataType, s *logical.ColumnStats, rows uint64) (sent, decoded float64) {
	if _, fixed := catalog.PhysicalType(dt).(arrow.FixedWidthDataType); fixed {
		decoded = TypeWidth(dt)
		if span, ok := spanOf(s.Min, s.Max); ok {
			return min(packedWidth(span), decoded), decoded
		}
		return decoded, decoded
	}
	if coltype.IsNumeric(dt) {
		return numeric.WordBytes + offsetBytes, numeric.WordBytes + offsetBytes
	}
	if s.StoredBytes == 0 {
		return 0, 0
	}
	stored := float64(s.StoredBytes) / float64(rows)
	low, _ := s.Min.(string)
	high, _ := s.Max.(string)
	// The bounds are a sample of two values. They show the length of text that compresses well.
	sampled := float64(len(low)+len(high)) / 2 * max(1-float64(s.Nulls)/float64(rows), 0)
	decoded = max(sampled, compression*stored) + offsetBytes
	if s.Distinct > 0 && s.Distinct <= maxDictionaryEntries && stored <= maxCodeBytes {
		return packedWidth(s.Distinct), decoded
	}
	return decoded, decoded
}

// isClustered reports whether an integer column is stored in far fewer bits than its distinct values
// need. Each segment then has only a narrow range of them.
func isClustered(dt arrow.DataType, s *logical.ColumnStats, rows uint64) bool {
	const sparedBits = 3
	return arrow.IsInteger(dt.ID()) && s.StoredBytes > 0 && 8*float64(s.StoredBytes)/float64(rows)+sparedBits <= math.Log2(float64(s.Distinct))
}

// spanOf returns the distance between the bounds of integers, dates or short decimals.
func spanOf(low, high any) (span uint64, ok bool) {
	switch low := low.(type) {
	case int64:
		high, ok := high.(int64)
		return uint64(high) - uint64(low), ok
	case decimal128.Num:
		high, ok := high.(decimal128.Num)
		difference := high.Sub(low)
		return difference.LowBits(), ok && difference.HighBits() == 0
	}
	return 0, false
}

// packedWidth returns the bytes in which an exchange sends integers that lie within a span.
func packedWidth(span uint64) float64 {
	switch {
	case span < 1<<8:
		return 1
	case span < 1<<16:
		return 2
	case span < 1<<32:
		return 4
	}
	return 8
}

// SentWidth returns the bytes of one value in an exchange.
func (c *Column) SentWidth() float64 { return cmp.Or(c.sent, c.width) }

func (c *Column) decodedWidth() float64 { return cmp.Or(c.decoded, c.width) }

// SentBytes returns the size of all rows in an exchange. Integers are packed there, and text is
// decoded unless it has a dictionary.
func (e Estimate) SentBytes() uint64 { return e.bytesBy((*Column).SentWidth) }

// DecodedBytes returns the size of all rows in memory. An exchange with a single consumer sends them like that.
func (e Estimate) DecodedBytes() uint64 { return e.bytesBy((*Column).decodedWidth) }

// HashedBytes weighs the rows as the build side of a join.
func (e Estimate) HashedBytes() uint64 { return HashWeight(e.Rows, e.DecodedBytes()) }

// HashWeight returns the cost of a build side of the given size.
func HashWeight(rows, bytes uint64) uint64 {
	return SaturatingAdd(bytes, SaturatingMul(rows-min(rows, threshold.CachedBuildRows.Uint()), hashedRowBytes))
}

// bytesBy sums a width over all values. Without the stored sizes of columns, Bytes is the better guess.
func (e Estimate) bytesBy(width func(*Column) float64) uint64 {
	if !e.measured {
		return e.Bytes
	}
	var row float64
	for i := range e.Columns {
		row += width(&e.Columns[i])
	}
	return ToCount(row * float64(e.Rows))
}
