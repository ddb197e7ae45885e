package calendar

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// ScaleInterval multiplies an interval. Fractions of months become days, at 30 days per
// month, and fractions of days become time. The time is rounded to microseconds.
func ScaleInterval(iv arrow.MonthDayNanoInterval, factor float64) (arrow.MonthDayNanoInterval, error) {
	if IntervalSign(iv) != 0 || math.IsInf(factor, 0) {
		return infiniteProduct(direction(iv) * factor)
	}
	return carryFractions(float64(iv.Months)*factor, float64(iv.Days)*factor, microsOf(iv)*factor)
}

// DivideInterval is ScaleInterval for a divisor, which must not be zero.
func DivideInterval(iv arrow.MonthDayNanoInterval, divisor float64) (arrow.MonthDayNanoInterval, error) {
	if IntervalSign(iv) != 0 {
		return infiniteProduct(direction(iv) / divisor)
	}
	return carryFractions(float64(iv.Months)/divisor, float64(iv.Days)/divisor, microsOf(iv)/divisor)
}

// direction is the sign of an interval's length.
func direction(iv arrow.MonthDayNanoInterval) float64 {
	return float64(coltype.CompareIntervals(iv, arrow.MonthDayNanoInterval{}))
}

// infiniteProduct returns the infinity that has the sign of x. Zero and NaN have none.
func infiniteProduct(x float64) (arrow.MonthDayNanoInterval, error) {
	if x == 0 || math.IsNaN(x) {
		return arrow.MonthDayNanoInterval{}, IntervalRangeError()
	}
	return InfiniteInterval(int64(math.Copysign(1, x))), nil
}

func microsOf(iv arrow.MonthDayNanoInterval) float64 {
	return float64(iv.Nanoseconds/1000) + float64(iv.Nanoseconds%1000)/1000
}

func carryFractions(months, days, micros float64) (arrow.MonthDayNanoInterval, error) {
	// Rounding to six places removes the noise of binary fractions.
	round := func(x float64) float64 { return math.RoundToEven(x*1e6) / 1e6 }
	months, monthPart := math.Modf(months)
	days, dayPart := math.Modf(days)
	carried, carriedPart := math.Modf(round(monthPart * 30))
	seconds := round((dayPart + carriedPart) * SecondsPerDay)
	days += carried + math.Trunc(seconds/SecondsPerDay)
	micros = math.RoundToEven(micros + math.Mod(seconds, SecondsPerDay)*1e6)
	fits := func(x float64) bool { return x >= math.MinInt32 && x <= math.MaxInt32 }
	if !fits(months) || !fits(days) || !(math.Abs(micros) < math.MaxInt64/1000) {
		return arrow.MonthDayNanoInterval{}, IntervalRangeError()
	}
	return arrow.MonthDayNanoInterval{Months: int32(months), Days: int32(days), Nanoseconds: int64(micros) * 1000}, nil
}
