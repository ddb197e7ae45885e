package calendar

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/sqlstate"
)

// The calendar is the proleptic Gregorian one. Days count from 1970-01-01,
// years are astronomical: year 0 is 1 BC.

const (
	SecondsPerDay = 86_400
	MicrosPerDay  = SecondsPerDay * 1_000_000
	NanosPerDay   = SecondsPerDay * 1_000_000_000
)

// Years that dates and timestamps may name, as in PostgreSQL.
const (
	MinYear = -4713
	MaxYear = 5874897
)

// Civil converts days since the epoch to year, month and day. For the years 0 to 100,000
// it uses the algorithm of Neri and Schneider (2022), which replaces divisions by
// multiplications.
func Civil(days int64) (year int64, month, day int) {
	if n := uint64(days + 719_468); n < 36_524_250 {
		n1 := 4*uint32(n) + 3
		century := n1 / 146_097
		p2 := uint64(n1%146_097|3) * 2_939_745
		yearOfCentury, dayOfYear := uint32(p2>>32), uint32(p2)/2_939_745/4
		n3 := 2_141*dayOfYear + 197_913
		month, day = int(n3>>16), int(n3&0xffff/2_141)+1
		year = int64(100*century + yearOfCentury)
		if dayOfYear >= 306 {
			year, month = year+1, month-12
		}
		return year, month, day
	}
	return civilFar(days)
}

// civilFar is Civil for days outside its fast range.
func civilFar(days int64) (year int64, month, day int) {
	z := days + 719_468 // days since 0000-03-01
	era := FloorDiv(z, 146_097)
	doe := uint32(z - era*146_097)
	yoe := (doe - doe/1_460 + doe/36_524 - doe/146_096) / 365
	doy := doe - (365*yoe + yoe/4 - yoe/100)
	mp := (5*doy + 2) / 153
	day = int(doy-(153*mp+2)/5) + 1
	month = int(mp) + 3
	year = int64(yoe) + era*400
	if month > 12 {
		month -= 12
		year++
	}
	return year, month, day
}

// DaysOf converts year, month and day to days since the epoch.
func DaysOf(year int64, month, day int) int64 {
	if month <= 2 {
		year--
		month += 12
	}
	era := FloorDiv(year, 400)
	yoe := year - era*400
	doy := int64((153*(month-3)+2)/5 + day - 1)
	doe := yoe*365 + yoe/4 - yoe/100 + doy
	return era*146_097 + doe - 719_468
}

func isLeap(year int64) bool { return year%4 == 0 && (year%100 != 0 || year%400 == 0) }

// DaysInMonth returns the length of a month. January is 1.
func DaysInMonth(year int64, month int) int {
	switch month {
	case 2:
		if isLeap(year) {
			return 29
		}
		return 28
	case 4, 6, 9, 11:
		return 30
	}
	return 31
}

// FloorDiv returns a/b rounded toward negative infinity.
func FloorDiv(a, b int64) int64 {
	var q int64
	switch b { // The compiler turns a division by a constant into a multiplication.
	case MicrosPerDay:
		q = a / MicrosPerDay
	case 3600_000_000:
		q = a / 3600_000_000
	case 60_000_000:
		q = a / 60_000_000
	case 1_000_000:
		q = a / 1_000_000
	case 1:
		return a
	default:
		q = a / b
	}
	if q*b != a && (a < 0) != (b < 0) {
		q--
	}
	return q
}

// AddMonths moves a day by months and clamps it to the month's last day.
func AddMonths(days, months int64) int64 {
	y, m, d := Civil(days)
	t := y*12 + int64(m) - 1 + months
	y, m = FloorDiv(t, 12), int(t-FloorDiv(t, 12)*12)+1
	return DaysOf(y, m, min(d, DaysInMonth(y, m)))
}

// UnitsPerSecond returns the resolution of a timestamp or time type.
func UnitsPerSecond(dt arrow.DataType) int64 {
	if t, ok := dt.(*arrow.TimestampType); ok {
		switch t.Unit {
		case arrow.Second:
			return 1
		case arrow.Millisecond:
			return 1_000
		case arrow.Nanosecond:
			return 1_000_000_000
		}
	}
	return 1_000_000
}

// SplitDay separates a timestamp into days and the units within the day.
func SplitDay(ts, unitsPerDay int64) (days, rest int64) {
	days = FloorDiv(ts, unitsPerDay)
	return days, ts - days*unitsPerDay
}

// JoinDay is the inverse of SplitDay; it fails outside the type's range.
func JoinDay(days, rest, unitsPerDay int64) (int64, error) {
	return ToTimestamp(i128.Mul64(days, unitsPerDay).Add(i128.From64(rest)), unitsPerDay/SecondsPerDay)
}

// TimestampRangeError returns the error for a timestamp that is out of range.
func TimestampRangeError() error {
	return sqlstate.New(sqlstate.DatetimeOverflow, "timestamp out of range")
}

func dateRange() error { return sqlstate.New(sqlstate.DatetimeOverflow, "date out of range") }

// IntervalRangeError returns the error for an interval that is out of range.
func IntervalRangeError() error {
	return sqlstate.New(sqlstate.DatetimeOverflow, "interval out of range")
}

// ToDate converts days since the epoch to a finite date. It fails if the date is out of
// range.
func ToDate(days int64) (int32, error) {
	if days <= -math.MaxInt32 || days >= math.MaxInt32 {
		return 0, dateRange()
	}
	return int32(days), nil
}

// AddInterval adds an interval to a timestamp of the given resolution: months
// first, then days, then time. An infinite operand makes the result infinite.
func AddInterval(ts int64, iv arrow.MonthDayNanoInterval, sign int64, perSecond int64) (int64, error) {
	if infinity := sign * IntervalSign(iv); infinity != 0 {
		if TimestampSign(ts, perSecond) == -infinity {
			return 0, TimestampRangeError()
		}
		return InfiniteTimestamp(infinity, perSecond)
	}
	if IsInfinite(ts, perSecond) {
		return ts, nil
	}
	perDay := perSecond * SecondsPerDay
	days, rest := SplitDay(ts, perDay)
	if iv.Months != 0 {
		days = AddMonths(days, sign*int64(iv.Months))
	}
	days += sign * int64(iv.Days)
	t, err := JoinDay(days, rest, perDay)
	if err != nil {
		return 0, err
	}
	units := iv.Nanoseconds / (1_000_000_000 / perSecond)
	return ToTimestamp(i128.From64(t).Add(i128.Mul64(units, sign)), perSecond)
}

// ISOWeek returns the ISO 8601 year and week number of a day.
func ISOWeek(days int64) (year int64, week int) {
	weekday := FloorMod(days+3, 7) // Monday is 0
	thursday := days - weekday + 3
	year, _, _ = Civil(thursday)
	return year, int((thursday-DaysOf(year, 1, 1))/7) + 1
}

// FloorMod returns the remainder of FloorDiv.
func FloorMod(a, b int64) int64 { return a - FloorDiv(a, b)*b }
