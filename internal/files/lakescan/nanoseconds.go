package lakescan

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

func hasUnit(dt arrow.DataType, unit arrow.TimeUnit) bool {
	stamp, ok := dt.(*arrow.TimestampType)
	return ok && stamp.Unit == unit
}

// floorToMicros converts a flat vector of nanoseconds to a type with microseconds. It rounds
// down, also before 1970, so that a value stays in the hour and the day of its partition.
func floorToMicros(v *columnar.Vector, dt arrow.DataType) *columnar.Vector {
	values := slices.Clone(columnar.Values[int64](v))
	for i, nanos := range values {
		if nanos == math.MaxInt64 || nanos <= -math.MaxInt64 {
			continue // The infinities have no unit.
		}
		values[i] = nanos / 1000
		if nanos%1000 < 0 {
			values[i]--
		}
	}
	out := *v
	out.Type, out.Data = dt, columnar.Bytes(values)
	return &out
}
