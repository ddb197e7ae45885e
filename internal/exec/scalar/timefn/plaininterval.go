package timefn

import (
	"math"

	"skein/internal/exec/calendar"
)

// A number that counts from the epoch becomes a timestamp as epoch + n * interval '1 second'. Such intervals have no
// months, so these functions spare them the calendar.

// scaleInterval is calendar.ScaleInterval.
func scaleInterval(iv monthDayNano, factor float64) (monthDayNano, error) {
	if onlyMicros := iv.Months == 0 && iv.Days == 0 && iv.Nanoseconds%1000 == 0; onlyMicros {
		if micros := math.RoundToEven(float64(iv.Nanoseconds/1000) * factor); math.Abs(micros) < math.MaxInt64/1000 {
			return monthDayNano{Nanoseconds: int64(micros) * 1000}, nil
		}
	}
	return calendar.ScaleInterval(iv, factor)
}

// addInterval is calendar.AddInterval.
func addInterval(t int64, iv monthDayNano, sign, perSecond int64) (int64, error) {
	const near, mostDays = 1 << 56, 1 << 18 // some 2,000 and 700 years, so the sum is in range
	inRange := -near < t && t < near && -mostDays < iv.Days && iv.Days < mostDays
	if inRange && iv.Months == 0 && perSecond == 1e6 {
		return t + sign*(int64(iv.Days)*calendar.MicrosPerDay+iv.Nanoseconds/1000), nil
	}
	return calendar.AddInterval(t, iv, sign, perSecond)
}
