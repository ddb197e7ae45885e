// Package dateorder decides whether a text such as 03/04/2024 has the day or the month first.
//
// The cast from text follows PostgreSQL, and always takes the month first. DuckDB's dialect therefore rewrites a text in
// that order before the cast. The Evidence of all values of a column chooses the Order in which they are read.
package dateorder

import (
	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

// Setting names the session's setting that chooses an Order.
const Setting = "skein.date_order"

// Order says how to read the dates of three numbers that do not start with a long year. Plans contain its values.
type Order string

// The orders.
const (
	// Auto takes the day first in a date with dots that exists in that order, and the month first in others.
	Auto Order = "auto"
	DMY  Order = "dmy"
	MDY  Order = "mdy"
	YMD  Order = "ymd"
	// Unclear refuses all such dates.
	Unclear Order = "unclear"
	// Pending stands for the order of a column that has not been surveyed. It fails with sqlstate.AmbiguousText for a batch
	// whose results or notices depend on the other values.
	Pending Order = "pending"
)

// decides is the advice in errors and notices.
const decides = "SET " + Setting + " = 'dmy' or 'mdy' decides"

// of returns the order that applies to a date with or without dots.
func (o Order) of(dotted bool) Order {
	switch {
	case o != Auto:
		return o
	case dotted:
		return DMY
	}
	return MDY
}

// Places returns where DMY, MDY or YMD has the month, the day and the year.
func (o Order) Places() (month, day, year int) {
	switch o {
	case DMY:
		return 1, 0, 2
	case YMD:
		return 1, 2, 0
	}
	return 0, 1, 2
}

// number is one of the three numbers of a date. Its digits are text[start:end].
type number struct {
	value      int64
	start, end int
}

func (n number) isShort() bool { return n.end-n.start <= 2 }

// date is the part of a text whose meaning depends on the order.
type date struct {
	numbers [3]number
	dotted  bool
}

// maxDigits bounds the digits of a number. No valid year has more.
const maxDigits = 7

// startsWithYear is the fast test for ISO dates.
func startsWithYear(text []byte) bool {
	return len(text) > 2 && casts.IsDigit(text[0]) && casts.IsDigit(text[1]) && casts.IsDigit(text[2])
}

// scan finds a date in a text, wherever the cast would. It reports false if the text has none whose order is open.
func scan(text []byte) (d date, ok bool) {
	if startsWithYear(text) {
		return d, false
	}
	if d, ok = scanPadded(text); ok {
		return d, true
	}
	s := casts.Scanner{Rest: text}
	skipLead(&s)
	for i := range d.numbers {
		if i > 0 {
			d.dotted = d.dotted || s.Peek(0) == '.'
			if !s.Accept('.') && !s.Accept('/') && !s.Accept('-') && !isFiller(s.Peek(0)) {
				return d, false
			}
			skipFillers(&s)
		}
		start := len(text) - len(s.Rest)
		value, width := s.Digits(maxDigits)
		if width == 0 || i < 2 && width > 2 {
			return d, false
		}
		d.numbers[i] = number{value, start, start + width}
	}
	startsClock := s.Peek(0) == ':' && d.numbers[2].isShort()
	return d, !startsClock
}

// scanPadded is the fast path of scan, for a text that starts like 03/04/2024.
func scanPadded(text []byte) (d date, ok bool) {
	const width = len("03/04/2024")
	hasWidth := len(text) == width || len(text) > width && text[width] == ' '
	if !hasWidth || text[2] != text[5] || text[2] != '/' && text[2] != '.' && text[2] != '-' {
		return d, false
	}
	d = date{numbers: [3]number{{start: 0, end: 2}, {start: 3, end: 5}, {start: 6, end: width}}, dotted: text[2] == '.'}
	for i := range d.numbers {
		n := &d.numbers[i]
		for _, c := range text[n.start:n.end] {
			if !casts.IsDigit(c) {
				return date{}, false
			}
			n.value = n.value*10 + int64(c-'0')
		}
	}
	return d, true
}

// isFiller reports whether the cast ignores a byte between the parts of a date.
func isFiller(c byte) bool {
	return casts.IsSpace(c) || c == ',' || c == '(' || c == ')' || c == '"' || c == '_'
}

func skipFillers(s *casts.Scanner) {
	for isFiller(s.Peek(0)) {
		s.Skip(1)
	}
}

// skipLead consumes a weekday and a time of day before a date.
func skipLead(s *casts.Scanner) {
	skipFillers(s)
	for i := 0; i < len(calendar.DayNames) && casts.IsLetter(s.Peek(0)); i++ {
		if name := calendar.DayNames[i]; s.AcceptWord(name) || s.AcceptWord(name[:3]) {
			skipFillers(s)
		}
	}
	if s.Peek(1) != ':' && s.Peek(2) != ':' {
		return
	}
	for casts.IsDigit(s.Peek(0)) || s.Peek(0) == ':' || s.Peek(0) == '.' {
		s.Skip(1)
	}
	skipFillers(s)
	if s.AcceptWord("am") || s.AcceptWord("pm") {
		skipFillers(s)
	}
}

// in returns the year, month and day in an order, and reports whether that day exists.
func (d *date) in(o Order) (parts [3]int64, exists bool) {
	month, day, year := o.Places()
	parts = [3]int64{d.numbers[year].value, d.numbers[month].value, d.numbers[day].value}
	if d.numbers[year].isShort() {
		parts[0] += 2000 // Only leap years matter.
	}
	return parts, d.numbers[day].isShort() && parts[0] > 0 && calendar.ValidDate(parts[0], parts[1], parts[2])
}

// Append appends a text with its date rewritten so that the month is first. It fails for a date that exists only in
// other orders. All other text is left to the cast.
func (o Order) Append(dst, text []byte) ([]byte, error) {
	d, ok := scan(text)
	if !ok {
		return append(dst, text...), nil
	}
	order := o.of(d.dotted)
	_, exists := d.in(order)
	if !exists && o == Auto { // 04.25.2024 has only one meaning.
		order = MDY
		_, exists = d.in(order)
	}
	if !exists || o == Unclear {
		return o.appendUnreadable(dst, text, &d)
	}
	month, day, year := order.Places()
	copied := 0
	for i, from := range [...]int{month, day, year} {
		dst = append(dst, text[copied:d.numbers[i].start]...)
		dst = append(dst, text[d.numbers[from].start:d.numbers[from].end]...)
		copied = d.numbers[i].end
	}
	return append(dst, text[copied:]...), nil
}

// appendUnreadable is Append for a date that the order cannot read.
func (o Order) appendUnreadable(dst, text []byte, d *date) ([]byte, error) {
	switch {
	case d.evidence() == 0:
		return append(dst, text...), nil
	case o == Unclear:
		return dst, unclearError(text)
	}
	return dst, sqlstate.New(sqlstate.DatetimeOverflow, "date/time field value out of range: %.80q", text).
		WithHint("The date is read in the order %s. %s, and strptime takes a format.", o.of(d.dotted), decides)
}

func unclearError(text []byte) error {
	return sqlstate.New(sqlstate.DatetimeOverflow, "the order of day and month in the date %.80q is unclear", text).
		WithDetail("The dates of its column have both orders, or may start with a two-digit year.").
		WithHint("%s, and strptime takes a format.", decides)
}
