package casts

import (
	"strings"

	"skein/internal/exec/calendar"
	"skein/sqlstate"
)

// maxDatetimeText bounds the text of an interval or a zone name.
const maxDatetimeText = 255

func invalidDatetime(typeName string, p []byte) error {
	return sqlstate.New(sqlstate.InvalidDatetime, "invalid input syntax for type %s: %q", typeName, p)
}

// FieldRangeError returns the error for a text that names a day or time that does not
// exist.
func FieldRangeError(text []byte) error {
	return sqlstate.New(sqlstate.DatetimeOverflow, "date/time field value out of range: %q", text)
}

// OffsetRangeError returns the error for a text whose offset from UTC is too large.
func OffsetRangeError(text []byte) error {
	return sqlstate.New(sqlstate.InvalidZoneDisplacement, "time zone displacement out of range: %q", text)
}

// infinitySign returns 1 for the text of infinity, -1 for that of -infinity, and else 0.
func infinitySign(text []byte) int64 {
	if len(text) == 0 || IsDigit(text[0]) {
		return 0
	}
	s, sign := Scanner{trimSpace(text)}, int64(1)
	if !s.Accept('+') && s.Accept('-') {
		sign = -1
	}
	if s.Spaces(); s.AcceptWord("infinity") && s.Done() {
		return sign
	}
	return 0
}

// dateWords maps the names of months to their numbers, and ignored words to 0.
var dateWords = func() map[string]int64 {
	words := map[string]int64{"sept": 9, "tues": 0, "weds": 0, "thur": 0, "thurs": 0, "at": 0, "on": 0}
	add := func(name string, n int) {
		name = strings.ToLower(name)
		words[name], words[name[:3]] = int64(n), int64(n)
	}
	for i, name := range calendar.MonthNames {
		add(name, i+1)
	}
	for _, name := range calendar.DayNames {
		add(name, 0)
	}
	return words
}()

// datetimePart is a set of the parts that a text may have once each.
type datetimePart uint8

const (
	partDay datetimePart = 1 << iota // given as a whole, such as a Julian day
	partMonthName
	partClock
	partMeridiem
	partEra
	partZone
)

// dateNumber is a year, month or day, with the number of its digits.
type dateNumber struct {
	value int64
	width int
}

// datetimeParser reads dates, times and timestamps. The parts may come in any order.
// The numbers of a date are year, month, day if the first has three or more digits, and
// otherwise month, day, year.
type datetimeParser struct {
	Scanner
	text     []byte
	typeName string
	timeOnly bool // the date is optional, and the clock is required

	seen      datetimePart
	malformed bool
	numbers   [3]dateNumber
	count     int   // of numbers
	month     int64 // by name
	time      clock
	pm, bc    bool

	days, nanos int64
	zone        Zone
	zoneName    []byte // as it was written, unless it is an offset
}

func (p *datetimeParser) has(part datetimePart) bool { return p.seen&part != 0 }

func (p *datetimeParser) found(part datetimePart) {
	p.malformed = p.malformed || p.has(part)
	p.seen |= part
}

// hasDayOfYear reports a date such as 1999.008.
func (p *datetimeParser) hasDayOfYear() bool {
	return p.count == 2 && p.month == 0 && p.numbers[0].width > 2 && p.numbers[1].width == 3
}

func (p *datetimeParser) hasDate() bool {
	return p.count == 3 || p.count == 2 && p.month > 0 || p.has(partDay) || p.hasDayOfYear()
}

// parse sets days, nanos and zone.
func (p *datetimeParser) parse() error {
	for p.Rest = p.text; !p.Done() && !p.malformed; {
		var err error
		switch c := p.Rest[0]; {
		case IsDigit(c):
			p.readNumber()
		case IsLetter(c):
			err = p.readWord()
		case c == '+' || c == '-':
			err = p.readOffset()
		default:
			p.malformed = !IsSpace(c) && strings.IndexByte(`,()"_:`, c) < 0
			p.Skip(1)
		}
		if err != nil {
			return err
		}
	}
	needsDate := !p.timeOnly || p.count > 0 || p.month > 0
	switch {
	case p.malformed:
		return invalidDatetime(p.typeName, p.text)
	case !p.resolveClock():
		return FieldRangeError(p.text)
	case needsDate && !p.hasDate(), p.timeOnly && !p.has(partClock), p.has(partDay) && (p.count > 0 || p.month > 0):
		return invalidDatetime(p.typeName, p.text)
	case needsDate && !p.has(partDay) && !p.resolveDate():
		return FieldRangeError(p.text)
	}
	return nil
}

func isDateSeparator(c byte) bool { return c == '-' || c == '/' || c == '.' }

// skipDateSeparator consumes a separator between the parts of an incomplete date.
func (p *datetimeParser) skipDateSeparator() {
	if isDateSeparator(p.Peek(0)) && !p.hasDate() {
		p.Skip(1)
	}
}

func (p *datetimeParser) readNumber() {
	n, width := p.number()
	separated, first := isDateSeparator(p.Peek(0)), p.count == 0 && p.month == 0
	switch {
	case p.Peek(0) == ':' && (width <= 2 || p.count != 1 || p.month == 0):
		p.found(partClock)
		p.time = p.clock(n, false)
	case p.hasDate(), p.timeOnly && first && (!separated || width == 6): // hhmmss or hhmm
		p.found(partClock)
		if width == 4 {
			n *= 100
		} else if width != 6 {
			p.malformed = true
		}
		p.time = clock{n / 10_000, n / 100 % 100, n % 100, p.fraction(9)}
	case first && width >= 6 && !separated: // yyyymmdd or yymmdd
		p.found(partMonthName)
		p.month = n / 100 % 100
		if p.month == 0 {
			p.month = 13 // also out of range, but not absent
		}
		p.numbers, p.count = [3]dateNumber{{n % 100, 2}, {n / 10_000, width - 4}}, 2
	default:
		p.numbers[p.count] = dateNumber{n, width}
		p.count++
		p.skipDateSeparator()
	}
}

func (p *datetimeParser) readOffset() error {
	ahead := Scanner{p.Rest[1:]}
	ahead.Spaces()
	if !IsDigit(ahead.Peek(0)) {
		return invalidDatetime(p.typeName, p.text)
	}
	seconds, ok := p.Offset()
	if !ok {
		return OffsetRangeError(p.text)
	}
	p.found(partZone)
	p.zone = FixedZone(seconds)
	return nil
}

func (p *datetimeParser) readWord() (err error) {
	var buf wordBuffer
	start := p.Scanner
	word := p.word(&buf)
	switch string(word) {
	case "t":
		p.malformed = !p.timeOnly && !p.hasDate()
	case "am", "pm":
		p.found(partMeridiem)
		p.pm = word[0] == 'p'
	case "ad", "bc":
		p.found(partEra)
		p.bc = word[0] == 'b'
	case "epoch":
		p.found(partDay | partZone)
		p.zone = FixedZone(0)
	case "allballs":
		p.found(partClock | partZone)
		p.zone = FixedZone(0)
	case "j", "jd", "julian":
		p.Spaces()
		day, width := p.number()
		p.malformed, p.days = width == 0, day-calendar.JulianEpoch
		p.found(partDay)
		if p.Peek(0) == '.' {
			p.found(partClock)
			p.time.nanos = p.fraction(14) * calendar.SecondsPerDay / 100_000
		}
	case "now", "today", "tomorrow", "yesterday":
		return sqlstate.New(sqlstate.FeatureNotSupported, "%q as a value of type %s is not supported here", p.text, p.typeName).
			WithHint("Use now() or current_date.")
	default:
		month, known := dateWords[string(word)]
		if month > 0 {
			p.malformed, p.month = p.count == 3, month
			p.found(partMonthName)
			p.skipDateSeparator()
		} else if !known {
			// A word before the date or time is no zone, and is not worth a file lookup.
			if p.count == 0 && !p.has(partClock|partDay) {
				return invalidDatetime(p.typeName, p.text)
			}
			qualified := p.Peek(0) == '/'
			p.Scanner = start
			p.found(partZone)
			p.zone, err = p.Zone()
			p.zoneName = start.Rest[:len(start.Rest)-len(p.Rest)]
			if err != nil && !qualified {
				return invalidDatetime(p.typeName, p.text)
			}
		}
	}
	return err
}

// resolveClock sets nanos. It reports whether the time exists.
func (p *datetimeParser) resolveClock() bool {
	c := p.time
	if c.hour > 24 || c.minute > 59 || c.second > 60 || p.has(partMeridiem) && c.hour > 12 {
		return false
	}
	if p.has(partMeridiem) {
		c.hour %= 12
		if p.pm {
			c.hour += 12
		}
	}
	p.nanos = (c.hour*3600+c.minute*60+c.second)*1_000_000_000 + c.nanos
	leapSecond := c.hour == 23 && !p.timeOnly
	return p.nanos <= calendar.NanosPerDay || leapSecond
}

// resolveDate sets days. It reports whether the date exists.
func (p *datetimeParser) resolveDate() bool {
	a, b, c := p.numbers[0], p.numbers[1], p.numbers[2]
	year, month, day, later := a, b.value, c.value, int64(0)
	switch {
	case p.hasDayOfYear():
		month, day, later = 1, 1, b.value-1
	case p.month > 0 && a.width > 2:
		month, day = p.month, b.value
	case p.month > 0:
		year, month, day = b, p.month, a.value
	case a.width <= 2:
		year, month, day = c, a.value, b.value
	}
	y := year.value
	switch {
	case year.width <= 2 && !p.bc:
		y = 1970 + (y+30)%100
	case y == 0:
		return false
	case p.bc:
		y = 1 - y
	}
	if !calendar.ValidDate(y, month, day) || later < 0 || later > 365 {
		return false
	}
	p.days = calendar.DaysOf(y, int(month), int(day)) + later
	return true
}

// local returns the date and time at a resolution, without regard to the zone.
func (p *datetimeParser) local(perSecond int64) (int64, error) {
	return calendar.JoinDay(p.days, RescaleUnits(p.nanos, 1_000_000_000, perSecond), perSecond*calendar.SecondsPerDay)
}

// ISODate reads a valid date in the form yyyy-mm-dd, and reports false for any other text.
func ISODate(p []byte) (days int32, ok bool) {
	if len(p) != 10 || p[4] != '-' || p[7] != '-' ||
		max(p[0]-'0', p[1]-'0', p[2]-'0', p[3]-'0', p[5]-'0', p[6]-'0', p[8]-'0', p[9]-'0') > 9 {
		return 0, false
	}
	two := func(i int) int64 { return int64(p[i]-'0')*10 + int64(p[i+1]-'0') }
	year, month, day := two(0)*100+two(2), two(5), two(8)
	if year == 0 || !calendar.ValidDate(year, month, day) {
		return 0, false
	}
	return int32(calendar.DaysOf(year, int(month), int(day))), true
}

// ParseDate reads a date. A time of day after it is checked and dropped.
func ParseDate(text []byte) (int32, error) {
	if days, ok := ISODate(text); ok {
		return days, nil
	}
	if sign := infinitySign(text); sign != 0 {
		return calendar.InfiniteDate(sign), nil
	}
	p := datetimeParser{text: text, typeName: "date"}
	if err := p.parse(); err != nil {
		return 0, err
	}
	return calendar.ToDate(p.days)
}

// ParseTimestamp reads a timestamp at a resolution. If the type has no zone, a zone in
// the text is checked and dropped.
func ParseTimestamp(text []byte, perSecond int64, zone bool) (int64, error) {
	if zone {
		utc := FixedZone(0)
		return ParseZoned(text, perSecond, &utc)
	}
	if sign := infinitySign(text); sign != 0 {
		return calendar.InfiniteTimestamp(sign, perSecond)
	}
	p := datetimeParser{text: text, typeName: "timestamp"}
	if err := p.parse(); err != nil {
		return 0, err
	}
	return p.local(perSecond)
}

// ParseZoned reads an instant at a resolution. It uses z unless the text has a zone.
func ParseZoned(text []byte, perSecond int64, z *Zone) (int64, error) {
	if sign := infinitySign(text); sign != 0 {
		return calendar.InfiniteTimestamp(sign, perSecond)
	}
	p := datetimeParser{text: text, typeName: "timestamp with time zone"}
	if err := p.parse(); err != nil {
		return 0, err
	}
	t, err := p.local(perSecond)
	if err != nil {
		return 0, err
	}
	if p.has(partZone) {
		z = &p.zone
	}
	return z.Utc(t, perSecond)
}

// parseTime reads a time of day in microseconds. A date and a zone are checked and
// dropped.
func parseTime(text []byte) (int64, error) {
	p := datetimeParser{text: text, typeName: "time", timeOnly: true}
	err := p.parse()
	return RescaleUnits(p.nanos, 1_000_000_000, 1_000_000), err
}
