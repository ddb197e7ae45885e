package calendar

// JulianEpoch is the Julian day number of 1970-01-01.
const JulianEpoch = 2_440_588

// MonthNames has the English names of the months.
var MonthNames = []string{"January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"}

// DayNames has the English names of the days, indexed by Weekday.
var DayNames = []string{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"}

// Weekday returns the day of the week. Sunday is 0.
func Weekday(days int64) int64 { return FloorMod(days+4, 7) }

// ValidDate reports whether a day exists and its year is in range.
func ValidDate(year, month, day int64) bool {
	return year >= MinYear && year <= MaxYear && month >= 1 && month <= 12 && day >= 1 && day <= int64(DaysInMonth(year, int(month)))
}

// ISOYearStart returns the Monday of the first week of an ISO 8601 year.
func ISOYearStart(year int64) int64 {
	fourth := DaysOf(year, 1, 4)
	return fourth - FloorMod(fourth+3, 7)
}
