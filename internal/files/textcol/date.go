package textcol

import (
	"strings"

	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
)

// Order is a set of orders of day, month and year. It applies to dates of three numbers
// that do not start with a long year.
type Order uint8

// The orders.
const (
	DMY Order = 1 << iota
	MDY
	YMD
	allOrders = DMY | MDY | YMD
)

// String returns the name of a single order, or "".
func (o Order) String() string {
	switch o {
	case DMY:
		return string(dateorder.DMY)
	case MDY:
		return string(dateorder.MDY)
	case YMD:
		return string(dateorder.YMD)
	}
	return ""
}

// OrderOf returns the single order with the name of an order of casts, or 0.
func OrderOf(name dateorder.Order) Order {
	o, _ := ParseOrder(string(name))
	return o
}

// ParseOrder reads the name of an order, or finds the order in a pattern such as %d/%m/%Y
// or DD.MM.YYYY. The parts of a pattern must have separators.
func ParseOrder(s string) (Order, bool) {
	name := strings.ToLower(s)
	if parts := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune("/.-, ", r) }); len(parts) >= 3 {
		name = ""
		for _, part := range parts[:3] {
			part, _, _ = strings.Cut(strings.TrimPrefix(part, "%"), "t")
			letter, known := map[string]string{
				"d": "d", "dd": "d", "e": "d", "m": "m", "mm": "m", "b": "m", "mon": "m", "y": "y", "yy": "y", "yyyy": "y",
			}[part]
			if name += letter; !known {
				return 0, false
			}
		}
	}
	for _, o := range []Order{DMY, MDY, YMD} {
		if o.String() == name {
			return o, true
		}
	}
	return 0, false
}

// numericDate is the start of a value such as 3/4/2024 10:00.
type numericDate struct {
	value [3]int64
	text  [3][]byte
	rest  []byte
	mark  byte
}

func scanNumericDate(p []byte) (d numericDate, ok bool) {
	s := casts.Scanner{Rest: p}
	for i := range d.value {
		if i == 1 {
			d.mark = s.Peek(0)
		}
		if i > 0 && (d.mark != '-' && d.mark != '/' && d.mark != '.' || !s.Accept(d.mark)) {
			return d, false
		}
		start, width := s.Rest, 0
		d.value[i], width = s.Digits(7)
		if width == 0 {
			return d, false
		}
		d.text[i] = start[:width]
	}
	d.rest = s.Rest
	return d, len(d.text[1]) <= 2
}

// yearFirst reports whether the order is beyond doubt.
func (d *numericDate) yearFirst() bool { return len(d.text[0]) > 2 }

// places returns where an order has the month, the day and the year.
func (o Order) places() (month, day, year int) { return dateorder.Order(o.String()).Places() }

// orders returns those of the allowed orders in which the date exists, and whether they
// give different days.
func (d *numericDate) orders(allowed Order) (valid Order, differ bool) {
	var last [3]int64
	for o := DMY; o <= YMD; o <<= 1 {
		m, day, y := o.places()
		reading := [3]int64{d.value[y], d.value[m], d.value[day]}
		if len(d.text[y]) <= 2 {
			reading[0] += 2000 // only leap years matter
		}
		if allowed&o != 0 && len(d.text[day]) <= 2 && calendar.ValidDate(reading[0], reading[1], reading[2]) {
			differ = differ || valid != 0 && reading != last
			valid, last = valid|o, reading
		}
	}
	return valid, differ
}

// rewrite appends the value with the month first, which is how a cast reads it.
func (d *numericDate) rewrite(dst []byte, o Order) []byte {
	month, day, year := o.places()
	dst = append(append(dst, d.text[month]...), '/')
	dst = append(append(dst, d.text[day]...), '/')
	return append(append(dst, d.text[year]...), d.rest...)
}

// classifyDate returns the class of a trimmed value, or other. It also returns the orders
// that the value rules out. The forms are a subset of those of the cast, which also reads
// text such as 20240305 that is better kept as it is.
func classifyDate(p []byte, given Order) (_ class, ruledOut Order) {
	var c class
	var rest []byte
	var stack [64]byte
	var year int64
	switch d, numeric := scanNumericDate(p); {
	case !numeric:
		var ok bool
		if year, rest, ok = scanNamedDate(p); !ok {
			return other, 0
		}
	case d.yearFirst():
		// 2024.1.5 is more often a version.
		if len(d.text[0]) != 4 || len(d.text[2]) > 2 || d.mark == '.' && len(d.text[1])+len(d.text[2]) != 4 {
			return other, 0
		}
		year, rest = d.value[0], d.rest
	default:
		if given == 0 {
			given = allOrders
		}
		valid, differ := d.orders(given)
		if year, rest, ruledOut = d.value[2], d.rest, allOrders&^valid; len(d.text[2]) <= 2 {
			year, c = 2000, shortYear
		} else if len(d.text[2]) != 4 {
			valid = 0
		}
		if valid == 0 {
			return other, 0
		}
		if differ {
			c |= orderNeeded
		}
		if d.mark == '.' {
			c |= dotted
		} else if d.mark == '-' {
			c |= dashed
		}
		p = d.rewrite(stack[:0], valid&-valid)
	}
	if c |= date | classifyClock(rest); year < 1678 || year > 2261 {
		c |= distant
	}
	if c.has(other) {
		return other, 0
	}
	if _, err := casts.ParseTimestamp(p, 1_000_000, c.has(zoned)); err != nil {
		return other, 0
	}
	return c, ruledOut
}

// scanNamedDate reads a date such as 31-Jan-2024 or Tue, March 5, 2024.
func scanNamedDate(p []byte) (year int64, rest []byte, ok bool) {
	s := casts.Scanner{Rest: p}
	name := func(names []string) bool {
		for _, n := range names {
			if ahead := s; casts.IsLetter(s.Peek(2)) && (ahead.AcceptWord(n) || ahead.AcceptWord(n[:3])) && !casts.IsLetter(ahead.Peek(0)) {
				s = ahead
				return true
			}
		}
		return false
	}
	separator := func() bool {
		return s.Accept('-') || s.Accept('/') || s.Accept(',') && s.Spaces() >= 0 || s.Spaces() > 0
	}
	day := func() bool { _, width := s.Digits(2); return width > 0 }
	if name(calendar.DayNames[:]) && !separator() {
		return 0, nil, false
	}
	if casts.IsDigit(s.Peek(0)) {
		ok = day() && separator() && name(calendar.MonthNames[:])
	} else {
		ok = name(calendar.MonthNames[:]) && separator() && day()
	}
	ok = ok && separator()
	year, width := s.Digits(4)
	return year, s.Rest, ok && width == 4
}

// classifyClock returns the class of what follows a date.
func classifyClock(p []byte) class {
	if len(p) == 0 {
		return unzoned
	}
	s := casts.Scanner{Rest: p}
	if s.Accept(','); !s.Accept('T') && s.Spaces() == 0 {
		return other
	}
	hour, width := s.Digits(2)
	if width == 0 || hour > 23 || !s.Accept(':') {
		return other
	}
	if _, width = s.Digits(2); width != 2 {
		return other
	}
	c := clock
	if s.Accept(':') {
		if second, width := s.Digits(2); width != 2 || second > 59 {
			return other
		}
		if s.Accept('.') {
			s.Digits(6)
			if n, _ := s.Digits(3); n != 0 {
				c |= nanos
			}
			for s.Accept('0') {
			}
		}
	}
	s.Spaces()
	if s.AcceptWord("am") || s.AcceptWord("pm") {
		s.Spaces()
	}
	switch sign := s.Peek(0); {
	case s.Done():
		return c | unzoned
	case sign == '+' || sign == '-':
		s.Offset()
	case !s.AcceptWord("z") && !s.AcceptWord("utc") && !s.AcceptWord("gmt"):
		return other // other abbreviations have several meanings
	}
	if !s.Done() {
		return other
	}
	return c | zoned
}
