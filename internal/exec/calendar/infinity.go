package calendar

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// IsInfinite reports whether a timestamp of a resolution is infinity or -infinity.
func IsInfinite(t, perSecond int64) bool {
	return (t == coltype.InfiniteTimestamp || t == -coltype.InfiniteTimestamp) && perSecond < 1e9
}

// IsInfiniteDate reports whether a date is infinity or -infinity.
func IsInfiniteDate(d int32) bool { return d == coltype.InfiniteDate || d == -coltype.InfiniteDate }

// InfiniteDate returns the infinite date that has the sign of x.
func InfiniteDate(x int64) int32 { return int32(x>>63|1) * coltype.InfiniteDate }

// InfiniteTimestamp returns the infinite timestamp that has the sign of x. It fails for nanoseconds.
func InfiniteTimestamp(x, perSecond int64) (int64, error) {
	if perSecond == 1e9 {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "%s is out of range for a timestamp in nanoseconds", coltype.InfinityText(x)).
			WithHint("Use a timestamp with at most 6 fractional digits.")
	}
	return (x>>63 | 1) * coltype.InfiniteTimestamp, nil
}

// ToTimestamp converts units since the epoch to a finite timestamp, or fails.
func ToTimestamp(units i128.Int, perSecond int64) (int64, error) {
	t, ok := units.Int64()
	if !ok || t == math.MinInt64 || IsInfinite(t, perSecond) {
		return 0, TimestampRangeError()
	}
	return t, nil
}

// OnDate returns the timestamp at an offset of units into date d, which may be infinite.
func OnDate(d int32, units, perSecond int64) (int64, error) {
	if IsInfiniteDate(d) {
		return InfiniteTimestamp(int64(d), perSecond)
	}
	return JoinDay(int64(d), units, perSecond*SecondsPerDay)
}

// InfinityError returns the error for an operation that has no result for an infinite value.
func InfinityError(message string) error {
	return sqlstate.New(sqlstate.DatetimeOverflow, "%s", message).WithHint("Test the value with isfinite first.")
}

// As in PostgreSQL, an infinite interval has the greatest or the least value in each of its fields. So it
// sorts beyond all others and equals none of them, and code that compares or hashes needs no case for it.
var (
	infiniteInterval      = arrow.MonthDayNanoInterval{Months: math.MaxInt32, Days: math.MaxInt32, Nanoseconds: math.MaxInt64}
	minusInfiniteInterval = arrow.MonthDayNanoInterval{Months: math.MinInt32, Days: math.MinInt32, Nanoseconds: math.MinInt64}
)

// IntervalSign returns 1 if an interval is infinity, -1 if it is -infinity, and else 0.
func IntervalSign(iv arrow.MonthDayNanoInterval) int64 {
	switch iv {
	case infiniteInterval:
		return 1
	case minusInfiniteInterval:
		return -1
	}
	return 0
}

// InfiniteInterval returns the infinite interval that has the sign of x.
func InfiniteInterval(x int64) arrow.MonthDayNanoInterval {
	if x < 0 {
		return minusInfiniteInterval
	}
	return infiniteInterval
}

// InfiniteSum returns the sum of two intervals, given the signs of their infinities. One is not 0.
func InfiniteSum(a, b int64) (arrow.MonthDayNanoInterval, error) {
	if a*b < 0 {
		return arrow.MonthDayNanoInterval{}, IntervalRangeError()
	}
	return InfiniteInterval(a + b), nil
}

// TimestampSign is IntervalSign for a timestamp of a resolution.
func TimestampSign(t, perSecond int64) int64 {
	if !IsInfinite(t, perSecond) {
		return 0
	}
	return t>>63 | 1
}
