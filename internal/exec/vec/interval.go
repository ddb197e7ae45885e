package vec

import (
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
)

// Interval lengths for comparison: a month counts as 30 days.
const (
	dayNanos  = 24 * 3600 * 1_000_000_000
	monthDays = 30
)

// IntervalSpan returns the length of an interval in nanoseconds, as a 128-bit integer.
// Intervals compare by this length.
func IntervalSpan(iv arrow.MonthDayNanoInterval) (hi int64, lo uint64) {
	days := int64(iv.Months)*monthDays + int64(iv.Days)
	neg := days < 0
	if neg {
		days = -days
	}
	h, l := bits.Mul64(uint64(days), dayNanos)
	if neg {
		var borrow uint64
		l, borrow = bits.Sub64(0, l, 0)
		h, _ = bits.Sub64(0, h, borrow)
	}
	l, carry := bits.Add64(l, uint64(iv.Nanoseconds), 0)
	h, _ = bits.Add64(h, uint64(iv.Nanoseconds>>63), carry)
	return int64(h), l
}
