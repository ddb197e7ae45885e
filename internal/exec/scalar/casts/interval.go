package casts

import (
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/sqlstate"
)

// Unit is a unit of time. Exactly one of its lengths is set.
type Unit struct {
	Name                string // singular
	Months, Days, Nanos int64
}

var (
	unitSecond = Unit{Name: "second", Nanos: 1e9}
	unitMinute = Unit{Name: "minute", Nanos: 60e9}
	unitHour   = Unit{Name: "hour", Nanos: 3600e9}
	unitDay    = Unit{Name: "day", Days: 1}
	unitWeek   = Unit{Name: "week", Days: 7}
	unitMonth  = Unit{Name: "month", Months: 1}
	unitYear   = Unit{Name: "year", Months: 12}
)

// Units maps the spellings of units, in lower case. It must not be modified.
var Units = func() map[string]Unit {
	all := make(map[string]Unit)
	add := func(u Unit, short string) {
		for _, name := range append(strings.Fields(short), u.Name, u.Name+"s") {
			all[name] = u
		}
	}
	add(Unit{Name: "microsecond", Nanos: 1e3}, "us usec usecs usecond useconds")
	add(Unit{Name: "millisecond", Nanos: 1e6}, "ms msec msecs msecond mseconds")
	add(unitSecond, "s sec secs")
	add(unitMinute, "m min mins")
	add(unitHour, "h hr hrs")
	add(unitDay, "d")
	add(unitWeek, "w")
	add(unitMonth, "mon mons")
	add(Unit{Name: "quarter", Months: 3}, "qtr")
	add(unitYear, "y yr yrs")
	add(Unit{Name: "decade", Months: 120}, "dec decs")
	add(Unit{Name: "century", Months: 1_200}, "c cent centuries")
	add(Unit{Name: "millennium", Months: 12_000}, "mil mils millennia")
	return all
}()

// IntervalSum holds the parts of an interval without overflow.
type IntervalSum struct {
	Months, Days, Nanos i128.Int
}

// Add adds n units.
func (s *IntervalSum) Add(n int64, u Unit) {
	s.Months = s.Months.Add(i128.Mul64(n, u.Months))
	s.Days = s.Days.Add(i128.Mul64(n, u.Days))
	s.Nanos = s.Nanos.Add(i128.Mul64(n, u.Nanos))
}

// Value returns the interval. It fails if a part is out of range.
func (s *IntervalSum) Value() (arrow.MonthDayNanoInterval, error) {
	m, ok1 := s.Months.Int64()
	d, ok2 := s.Days.Int64()
	n, ok3 := s.Nanos.Int64()
	iv := arrow.MonthDayNanoInterval{Months: int32(m), Days: int32(d), Nanoseconds: n}
	if !ok1 || !ok2 || !ok3 || m != int64(int32(m)) || d != int64(int32(d)) || calendar.IntervalSign(iv) != 0 {
		return arrow.MonthDayNanoInterval{}, calendar.IntervalRangeError()
	}
	return iv, nil
}

// quantityScale is the denominator of a quantity's fraction.
const quantityScale = 1e18

// quantity is a decimal number in the text of an interval.
type quantity struct {
	sign, whole, fraction int64
	width                 int  // digits of whole
	point                 bool // it has a decimal point
}

// intervalParser adds up the parts of an interval's text.
type intervalParser struct {
	Scanner
	sum      IntervalSum
	overflow bool // a field exceeds its own range
}

func (p *intervalParser) quantity() (q quantity, ok bool) {
	q.sign = p.Sign()
	p.Spaces()
	q.whole, q.width = p.number()
	q.point = p.Peek(0) == '.'
	ok = q.width > 0 || q.point && IsDigit(p.Peek(1))
	q.fraction = p.fraction(18)
	p.overflow = p.overflow || q.whole == math.MaxInt64
	return q, ok
}

// add adds a quantity of a unit. A fraction of years is rounded to months. A fraction of
// months becomes days, at 30 per month, and a fraction of days becomes time.
func (p *intervalParser) add(q quantity, u Unit) {
	p.sum.Add(q.sign*q.whole, u)
	if n := q.sign * q.whole; u.Nanos == 0 && n != int64(int32(n)) {
		p.overflow = true
	}
	times := func(fraction, n int64) (whole, rest int64) {
		w, rest := i128.Mul64(fraction, n).DivMod64(quantityScale)
		return int64(w.Lo), rest
	}
	if u.Months >= 12 {
		months, rest := times(q.fraction, u.Months)
		if rest+months%2 > quantityScale/2 {
			months++
		}
		p.sum.Add(q.sign*months, unitMonth)
		return
	}
	if u.Nanos == 0 {
		days, rest := times(q.fraction, u.Months*30+u.Days)
		p.sum.Add(q.sign*days, unitDay)
		q.fraction, u.Nanos = rest, calendar.NanosPerDay
	}
	nanos, rest := times(q.fraction, u.Nanos)
	p.sum.Add(q.sign*(nanos+rest/(quantityScale/2)), Unit{Nanos: 1})
}

func parseInterval(text []byte) (arrow.MonthDayNanoInterval, error) {
	return ParseInterval(text, unitSecond, false)
}

// ParseInterval reads PostgreSQL's format ("1 year 2 mons 03:04:05 ago"), the SQL
// standard's ("1-2 3 4:05:06") and those of ISO 8601. A last number without a unit
// counts the unit last. With minutesFirst, "4:05" means minutes and seconds.
func ParseInterval(text []byte, last Unit, minutesFirst bool) (iv arrow.MonthDayNanoInterval, err error) {
	p := intervalParser{Scanner: Scanner{trimSpace(text)}}
	if sign := infinitySign(text); sign != 0 {
		return calendar.InfiniteInterval(sign), nil
	}
	ok := len(p.Rest) <= maxDatetimeText
	if ok && p.AcceptWord("p") {
		ok = p.readISO()
	} else if ok {
		ok = p.readFields(last, minutesFirst)
	}
	switch {
	case !ok:
		return iv, invalidDatetime("interval", text)
	case p.overflow:
		return iv, sqlstate.New(sqlstate.IntervalFieldOverflow, "interval field value out of range: %q", text)
	}
	return p.sum.Value()
}

func (p *intervalParser) skipPunctuation() {
	for p.Spaces() > 0 || p.Accept(',') || p.Accept('@') {
	}
}

// readFields reads every format but ISO 8601.
func (p *intervalParser) readFields(last Unit, minutesFirst bool) bool {
	var bare quantity // a number that awaits its unit; sign is 0 if there is none
	var buf wordBuffer
	hasClock, ago := false, false
	p.skipPunctuation()
	for more := true; more; more = !ago && !p.Done() {
		q, ok := p.quantity()
		if !ok {
			return false
		}
		var unit Unit
		switch {
		case !q.point && p.Peek(0) == ':' && !hasClock:
			c := p.clock(q.whole, minutesFirst)
			p.overflow = p.overflow || c.minute > 59 || c.second > 60
			p.sum.Add(q.sign*((c.minute*60+c.second)*1e9+c.nanos), Unit{Nanos: 1})
			q.whole, unit, hasClock = c.hour, unitHour, true
		case !q.point && IsDigit(p.Peek(1)) && p.Accept('-'):
			months, _ := p.number()
			if c := p.Peek(0); c == '-' || c == '.' {
				return false
			}
			p.overflow = p.overflow || months > 11
			p.sum.Add(q.sign*months, unitMonth)
			unit = unitYear
		default:
			p.Spaces()
			if ahead := p.Scanner; IsLetter(p.Peek(0)) && !ahead.AcceptWord("ago") {
				if unit, ok = Units[string(p.word(&buf))]; !ok {
					return false
				}
			}
		}
		if bare.sign != 0 { // A number before hours counts days.
			if unit != unitHour && (unit.Name != "" || last != unitHour || !p.Done()) {
				return false
			}
			p.add(bare, unitDay)
		}
		if bare = q; unit.Name != "" {
			p.add(q, unit)
			bare.sign = 0
		}
		p.skipPunctuation()
		ago = p.AcceptWord("ago")
	}
	if bare.sign != 0 {
		if hasClock && last.Nanos != 0 {
			return false
		}
		p.add(bare, last)
	}
	if ago {
		p.sum = IntervalSum{p.sum.Months.Neg(), p.sum.Days.Neg(), p.sum.Nanos.Neg()}
	}
	return p.Done()
}

// isoSection describes the date or the time of an ISO 8601 duration.
type isoSection struct {
	designators string
	units       []Unit // by designator; the alternative format has the first three
	separator   byte   // of the extended alternative format
	width       int    // of the basic alternative format
}

var (
	isoDate = isoSection{"ymdw", []Unit{unitYear, unitMonth, unitDay, unitWeek}, '-', 8}
	isoTime = isoSection{"hms", []Unit{unitHour, unitMinute, unitSecond}, ':', 6}
)

// readISO reads what follows the P of P1Y2M3DT4H, P0001-02-03T04:05:06 or P00010203T040506.
func (p *intervalParser) readISO() bool {
	return !p.Done() && p.readSection(&isoDate) && (!p.AcceptWord("t") || p.readSection(&isoTime)) && p.Done()
}

func (p *intervalParser) readSection(s *isoSection) bool {
	for first := true; !p.Done() && p.Peek(0)|0x20 != 't'; first = false {
		q, ok := p.quantity()
		if !ok {
			return false
		}
		at := strings.IndexByte(s.designators, p.Peek(0)|0x20)
		if at < 0 {
			return first && p.readAlternative(s, q)
		}
		p.Skip(1)
		p.add(q, s.units[at])
	}
	return true
}

func (p *intervalParser) readAlternative(s *isoSection, q quantity) bool {
	if q.width == s.width && p.Peek(0) != s.separator {
		p.sum.Add(q.sign*(q.whole/10_000), s.units[0])
		p.sum.Add(q.sign*(q.whole/100%100), s.units[1])
		q.whole %= 100
		p.add(q, s.units[2])
		return true
	}
	p.add(q, s.units[0])
	for i := 1; i < 3 && p.Accept(s.separator); i++ {
		q, ok := p.quantity()
		if !ok {
			return false
		}
		p.add(q, s.units[i])
	}
	return true
}
