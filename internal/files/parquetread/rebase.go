package parquetread

import (
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/sqlstate"
)

// Spark before version 3, and later in its LEGACY mode, counts days before 1582-10-15 in the Julian
// calendar. It also gives zones other offsets before 1900.
const (
	firstGregorianDay = -141427
	firstDayOf1900    = -25567
)

// sparkCalendar says which values of a file Spark wrote in that way.
type sparkCalendar struct {
	dateTime, int96 bool
	zone            string // of the writer, if it is known and not UTC
}

func (f *footer) sparkCalendar() sparkCalendar {
	const prefix = "org.apache.spark."
	version, known := f.keyValues[prefix+"version"]
	legacy := func(key, since string) bool {
		_, marked := f.keyValues[prefix+key]
		return marked || known && string(version) < since
	}
	c := sparkCalendar{legacy("legacyDateTime", "3.0"), legacy("legacyINT96", "3.1"), string(f.keyValues[prefix+"timeZone"])}
	if slices.Contains([]string{"UTC", "Etc/UTC", "GMT", "Etc/GMT", "Z", "+00:00"}, c.zone) {
		c.zone = ""
	}
	return c
}

// rebase makes a leaf convert its old values to the Gregorian calendar, if the file needs that.
func (c sparkCalendar) rebase(l *leaf) {
	e, convert := &l.element, l.convert
	isDate, isInstant := l.typ.ID() == arrow.DATE32, l.typ.ID() == arrow.TIMESTAMP && e.utc
	if legacy := e.physical == typeInt96 && c.int96 || e.physical != typeInt96 && c.dateTime && (isDate || isInstant); !legacy {
		return
	}
	l.convert = func(l *leaf, dst, stored *columnar.Vector) (err error) {
		from := dst.Len
		if convert == nil {
			dst.Data, dst.Len = append(dst.Data, stored.Data[:stored.Len*l.width]...), from+stored.Len
		} else if err = convert(l, dst, stored); err != nil {
			return err
		}
		stamp, ok := l.typ.(*arrow.TimestampType)
		if !ok {
			return rebaseValues(columnar.Values[int32](dst)[from:dst.Len], 1, "")
		}
		return rebaseValues(columnar.Values[int64](dst)[from:dst.Len], int64(24*time.Hour/stamp.Unit.Multiplier()), c.zone)
	}
}

// rebaseValues gives values the same year, month and day in the Gregorian calendar that they have in the Julian one.
func rebaseValues[T int32 | int64](values []T, perDay int64, zone string) error {
	const hint = "Write the file with Spark 3.1 or later, and its rebase modes set to CORRECTED."
	for i, v := range values {
		day := calendar.FloorDiv(int64(v), perDay)
		if day < firstDayOf1900 && zone != "" {
			return sqlstate.New(sqlstate.FeatureNotSupported, "a timestamp before 1900 has the legacy offset of Spark's time zone %q", zone).WithHint(hint)
		}
		if day >= firstGregorianDay {
			continue
		}
		// The Julian calendar repeats after 1,461 days. Its 1 March of the year 0 is day -719,470.
		const sinceYear0, cycle = 719470, 1461
		cycles := calendar.FloorDiv(day+sinceYear0, cycle)
		model := time.Date(2000, 3, 1+int(day+sinceYear0-cycles*cycle), 0, 0, 0, 0, time.UTC)
		date := time.Date(model.Year()-2000+int(4*cycles), model.Month(), model.Day(), 0, 0, 0, 0, time.UTC)
		shift := (date.Unix()/86400 - day) * perDay
		values[i] += T(shift)
		if date.Day() != model.Day() || shift < 0 != (values[i] < v) {
			return sqlstate.New(sqlstate.DatetimeOverflow, "the Julian date %04d-%02d-%02d is not in the Gregorian calendar", date.Year(), int(model.Month()), model.Day()).WithHint(hint)
		}
	}
	return nil
}
