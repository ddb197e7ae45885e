package calendar

import (
	"math"

	"skein/internal/base/coltype"
	"skein/internal/exec/i128"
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

// OnDate returns the timestamp that is some units into a date, which may be infinite.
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
