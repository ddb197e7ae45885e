package timefn

import (
	"cmp"
	"strconv"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	toChar := formatForm(compilePattern, 0, 1)
	scalar.Register(&scalar.Function{
		Name: "to_char", MayBeNull: true, Properties: scalar.FormatsTime,
		Doc: "Formats a date, timestamp, time or interval with a pattern such as YYYY-MM-DD HH24:MI:SS.",
		Overloads: []scalar.Overload{
			toChar(scalar.Timestamp, scalar.Text),
			toChar(scalar.TimestampTZ, scalar.Text),
			toChar(scalar.TimestampTZ, scalar.Text, scalar.Text),
			toChar(scalar.Interval, scalar.Text),
		}})
}

// dateParts is a value that a pattern prints. The parts of an interval may be negative.
type dateParts struct {
	moment
	year       int64 // astronomical
	month, day int
	interval   bool
	eras       bool // years before 1 are printed as years BC
}

// formatForm returns the maker of the overloads that print one argument by the pattern in another.
func formatForm(compile func(string) ([]patternNode, error), value, pattern int) func(...scalar.Kind) scalar.Overload {
	return func(params ...scalar.Kind) scalar.Overload {
		o := form(catalog.Text, makeFormat(compile, value, pattern), params...)
		o.Keys = func(site *kernel.CallSite) kernel.KeyFunc {
			text := site.Consts[pattern]
			if text == nil || text.IsNull(0) || site.Consts[value] != nil || params[value] == scalar.Interval {
				return nil
			}
			nodes, err := compile(string(text.BytesAt(0)))
			if seconds := resolution(nodes); err == nil && seconds > 0 {
				return periodKeys(site, value, 2, seconds)
			}
			return nil
		}
		return o
	}
}

// resolution returns the seconds of local time for which a pattern prints the same text. It
// returns 0 if the pattern shows fractions or the zone.
func resolution(nodes []patternNode) int64 {
	seconds := int64(calendar.SecondsPerDay)
	for _, n := range nodes {
		switch n.item {
		case itemHour, itemHour12, itemMeridiem:
			seconds = min(seconds, 3600)
		case itemMinute:
			seconds = min(seconds, 60)
		case itemSecond, itemSecondOfDay:
			seconds = 1
		case itemMillisecond, itemFraction, itemZone, itemZoneName, itemOffset, itemZoneHour, itemZoneMinute:
			return 0
		}
	}
	return seconds
}

// makeFormat makes the kernel that prints one argument by the pattern in another.
func makeFormat(compile func(string) ([]patternNode, error), value, pattern int) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		arg, patterns := newMomentArg(site, value, 2), lastUsed[[]patternNode]{compile: compile}
		eras := site.Name == "to_char"
		return func(f *kernel.Frame) error {
			return f.Text(func(dst []byte, i int) ([]byte, error) {
				nodes, err := patterns.of(f.Args[pattern].BytesAt(i))
				if err != nil {
					return dst, err
				}
				p := dateParts{eras: eras}
				if arg.kind == scalar.Interval {
					iv := kernel.At[monthDayNano](f.Args[value], i)
					p = dateParts{year: int64(iv.Months / 12), month: int(iv.Months % 12), day: int(iv.Days), interval: true}
					p.days, p.nanos, p.infinity = calendar.DaysOf(p.year, p.month, p.day), iv.Nanoseconds, calendar.IntervalSign(iv)
				} else {
					p.moment, err = arg.at(f, i)
					p.year, p.month, p.day = calendar.Civil(p.days)
				}
				if p.infinity != 0 { // PostgreSQL's to_char gives NULL, and DuckDB's strftime the word.
					if site.Name == "to_char" {
						columnar.ClearBit(f.WritableValid(), i)
						return dst, nil
					}
					return append(dst, coltype.InfinityText(p.infinity)...), nil
				}
				for k := 0; k < len(nodes) && err == nil; k++ {
					dst, err = nodes[k].append(dst, &p)
				}
				return dst, err
			})
		}, nil
	}
}

// needsDate reports whether a field has no meaning for an interval.
func (n *patternNode) needsDate() bool {
	switch n.item {
	case itemMonthName, itemDayName, itemEra, itemZone, itemOffset, itemZoneHour, itemZoneMinute, itemWeekday, itemISOWeekday:
		return true
	}
	return false
}

func (n *patternNode) append(dst []byte, p *dateParts) ([]byte, error) {
	if p.interval && n.needsDate() {
		return dst, sqlstate.New(sqlstate.InvalidDatetime, "the pattern %q is invalid for an interval", n.text).
			WithHint("An interval has no calendar date and no time zone.")
	}
	index := 0
	switch n.item {
	case itemText, itemSeparator:
		return append(dst, n.text...), nil
	case itemExact:
		return dst, nil
	case itemZone:
		return n.appendName(dst, p.abbreviation()), nil
	case itemZoneName:
		if p.zone != nil {
			dst = append(dst, p.zone.Location.String()...)
		}
		return dst, nil
	case itemOffset, itemZoneHour, itemZoneMinute:
		return n.appendOffset(dst, p.offset), nil
	case itemMonthName:
		index = p.month - 1
	case itemDayName:
		index = int(calendar.Weekday(p.days))
	case itemMeridiem:
		index = int(max(p.nanos/3600e9%24/12, 0))
	case itemEra:
		index = int(kernel.BoolToByte(p.year <= 0))
	case itemRomanMonth:
		if p.year == 0 && p.month == 0 {
			return dst, nil
		}
		if index = (p.month + 11) % 12; p.interval && (p.month < 0 || p.year < 0) {
			index = (p.month + 12) % 12
		}
	default:
		return n.appendNumber(dst, p), nil
	}
	name := n.names()[index]
	return n.appendName(dst, name[:min(len(name), n.width)]), nil
}

// appendName prints a name in the case in which its field is written.
func (n *patternNode) appendName(dst []byte, name string) []byte {
	lower, upper := n.text[0] >= 'a', n.text[0] != '%' && n.text[1] < 'a'
	for _, c := range []byte(name) {
		if casts.IsLetter(c) && lower {
			c |= 0x20
		} else if casts.IsLetter(c) && upper {
			c &^= 0x20
		}
		dst = append(dst, c)
	}
	for k := len(name); k < n.width && !n.fill; k++ {
		dst = append(dst, ' ')
	}
	return dst
}

func (n *patternNode) appendOffset(dst []byte, seconds int64) []byte {
	sign, minutes, width := byte('+'), seconds/60, 2
	if seconds < 0 {
		sign, minutes = '-', -minutes
	}
	if n.item == itemZoneMinute {
		return casts.AppendPadded(dst, minutes%60, 2)
	}
	if n.item == itemOffset && n.fill {
		width = 1
	}
	dst = casts.AppendPadded(append(dst, sign), minutes/60, width)
	if n.item == itemOffset && seconds%3600 != 0 {
		dst = casts.AppendPadded(append(dst, ':'), minutes%60, 2)
	}
	return dst
}

func (n *patternNode) appendNumber(dst []byte, p *dateParts) []byte {
	value, width := n.number(p), n.width
	fraction := n.item == itemFraction || n.item == itemMillisecond
	switch {
	case n.item == itemQuarter && p.month == 0:
		return dst
	case n.item == itemCommaYear:
		dst = append(strconv.AppendInt(dst, value/1000, 10), ',')
		value, width = value%1000, 3
	case n.fill && !fraction, n.item == itemSecondOfDay:
		width = 1
	}
	if value < 0 {
		dst, value = append(dst, '-'), -value
		switch n.item {
		case itemFraction, itemMillisecond, itemDay, itemDayOfYear, itemWeekOfYear, itemCommaYear:
			width-- // The sign takes the place of a digit.
		case itemISOYear:
			width -= int(kernel.BoolToByte(p.year >= 0))
		}
	}
	dst = casts.AppendPadded(dst, value, width)
	if n.ordinal == "" {
		return dst
	}
	suffixes, at := "thstndrd", value%10*2
	if n.ordinal == "TH" {
		suffixes = "THSTNDRD"
	}
	if at > 6 || value/10%10 == 1 {
		at = 0
	}
	return append(dst, suffixes[at:at+2]...)
}

func (p *dateParts) dayOfYear() int64 {
	if p.interval {
		return (p.year*12+int64(p.month))*30 + int64(p.day)
	}
	return p.days - calendar.DaysOf(p.year, 1, 1) + 1
}

// number returns the value of a numeric field.
func (n *patternNode) number(p *dateParts) int64 {
	switch n.item {
	case itemHour:
		return p.nanos / 3600e9
	case itemHour12:
		return cmp.Or(p.nanos/3600e9%12, 12)
	case itemMinute:
		return p.nanos / 60e9 % 60
	case itemSecond:
		return p.nanos / 1e9 % 60
	case itemSecondOfDay:
		return p.nanos / 1e9
	case itemFraction, itemMillisecond:
		return p.nanos % 1e9 / i128.Pow10Int64[9-n.width]
	case itemYear, itemCommaYear, itemISOYear:
		year := p.year
		if n.item == itemISOYear {
			year, _ = calendar.ISOWeek(p.days)
		}
		if year <= 0 && p.eras {
			year = 1 - year
		}
		if n.width < 4 {
			year %= i128.Pow10Int64[n.width]
		}
		return year
	case itemCentury:
		if p.interval {
			return p.year / 100
		}
		return sinceChrist(p.year, 100)
	case itemQuarter:
		return int64(p.month-1)/3 + 1
	case itemMonth:
		return int64(p.month)
	case itemDay:
		return int64(p.day)
	case itemDayOfYear:
		return p.dayOfYear()
	case itemWeekday:
		return calendar.Weekday(p.days) + 1
	case itemWeekday0:
		return calendar.Weekday(p.days)
	case itemWeekOfMonth:
		return int64(p.day-1)/7 + 1
	case itemWeekOfYear:
		return (p.dayOfYear()-1)/7 + 1
	case itemSundayWeek:
		return (p.dayOfYear() + 6 - calendar.Weekday(p.days)) / 7
	case itemMondayWeek:
		return (p.dayOfYear() + 6 - calendar.Weekday(p.days-1)) / 7
	case itemISOWeek:
		_, week := calendar.ISOWeek(p.days)
		return int64(week)
	case itemISOWeekday:
		return calendar.Weekday(p.days-1) + 1
	case itemISODayOfYear:
		year, _ := calendar.ISOWeek(p.days)
		return p.days - calendar.ISOYearStart(year) + 1
	}
	return p.days + calendar.JulianEpoch
}
