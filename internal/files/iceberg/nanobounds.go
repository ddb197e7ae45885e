package iceberg

import (
	"time"

	"skein/internal/files/lake"
)

// Microseconds since 1970 at the start of some years.
const (
	year1980 = 315532800e6
	year2100 = 4102444800e6
)

// allowNanoseconds widens the bounds of a column of microseconds, which may be the nanoseconds
// of an imported file. It trusts a range within the years 1980 to 2099. Otherwise no condition
// like t < x would ever prune, because as nanoseconds such a range lies early in 1970.
func allowNanoseconds(b *lake.Bounds) {
	low, hasLow := b.Min.(int64)
	high, hasHigh := b.Max.(int64)
	if !hasLow || !hasHigh || low > high || year1980 <= low && high < year2100 {
		return
	}
	first, last := time.Unix(0, low).UnixMicro(), time.Unix(0, high).UnixMicro()
	b.Min, b.Max = min(low, first), max(high, last)
	b.Holds = func(value lake.Value) bool {
		v, ok := value.(int64)
		return !ok || low <= v && v <= high || first <= v && v <= last
	}
}

// exceeds reports whether the bounds of timestamps reach beyond the period of their partition.
func exceeds(b *lake.Bounds, first, last lake.Value) bool {
	return first != nil && last != nil && (below(b.Min, first) || below(last, b.Max))
}
