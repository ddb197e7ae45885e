package coltype

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"
)

// Infinity is stored as the largest integer, and -infinity as its negation, as DuckDB stores them.
// So code that only compares, hashes or encodes values needs no case for them.
const (
	InfiniteDate      = math.MaxInt32
	InfiniteTimestamp = math.MaxInt64
)

// Infinity returns the integer that stands for infinity in a type, or 0 if there is none.
// Timestamps in nanoseconds have none: their largest integer is a time in 2262 that pandas uses.
func Infinity(dt arrow.DataType) int64 {
	switch t := dt.(type) {
	case *arrow.Date32Type:
		return InfiniteDate
	case *arrow.TimestampType:
		if t.Unit != arrow.Nanosecond {
			return InfiniteTimestamp
		}
	}
	return 0
}

// InfinitySign returns 1 if a value of a type is infinity, -1 if it is -infinity, and else 0.
func InfinitySign(dt arrow.DataType, x int64) int64 {
	if infinity := Infinity(dt); infinity == 0 || x != infinity && x != -infinity {
		return 0
	}
	return x>>63 | 1
}

// InfinityText returns the text of the infinity that has the sign of x.
func InfinityText(x int64) string {
	if x < 0 {
		return "-infinity"
	}
	return "infinity"
}
