package jsonpath

import (
	"cmp"
	"math"
	"time"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

// parts is the type of a date or time.
type parts uint8

const (
	hasDate parts = 1 << iota
	hasTime
	hasZone
	instant = hasDate | hasTime | hasZone
)

func (p parts) String() string {
	return [...]string{
		hasDate: "date", hasTime: "time without time zone", hasTime | hasZone: "time with time zone",
		hasDate | hasTime: "timestamp without time zone", instant: "timestamp with time zone",
	}[p]
}

const perSecond = 1e6

// moment is a date or time.
type moment struct {
	local  int64 // microseconds since 1970 or since midnight, on the local clock
	offset int32 // seconds ahead of UTC
	parts  parts
}

func (m moment) utc() int64 { return m.local - int64(m.offset)*perSecond }

// in returns the same instant on the clock of a zone.
func (m moment) in(zone *casts.Zone) moment {
	offset := zone.Ahead(calendar.FloorDiv(m.utc(), perSecond))
	return moment{m.utc() + offset*perSecond, int32(offset), m.parts}
}

func (m moment) append(dst []byte, separator byte) []byte {
	clock, bc := m.local, false
	if m.parts&hasDate != 0 {
		var days int64
		days, clock = calendar.SplitDay(m.local, calendar.MicrosPerDay)
		if dst, bc = casts.AppendDate(dst, days); m.parts&hasTime != 0 {
			dst = append(dst, separator)
		}
	}
	if m.parts&hasTime != 0 {
		dst = casts.AppendClock(dst, clock, perSecond)
	}
	if m.parts&hasZone != 0 {
		if dst = casts.AppendOffset(dst, int64(m.offset)); separator == 'T' && m.offset%3600 == 0 {
			dst = append(dst, ":00"...)
		}
	}
	return casts.AppendEra(dst, bc)
}

func (m moment) appendSQL(dst []byte, zone *casts.Zone) []byte {
	if m.parts == instant {
		m = m.in(zone)
	}
	return m.append(dst, ' ')
}

func datetimeMethod(to parts, args int) *method {
	return &method{args: args, temporal: true, apply: func(e *Evaluator, n *node, it Item) (Item, error) { return e.toDatetime(n, it, to) }}
}

// toDatetime reads a string as a type. If that is 0, the text or the template decides.
func (e *Evaluator) toDatetime(n *node, it Item, to parts) (_ Item, err error) {
	if it.kind() != jsondoc.String {
		return it, e.refuse(invalidDatetimeArgument, n, "a string", it)
	}
	var m moment
	if to == 0 && n.args != nil {
		m, err = e.byTemplate(n, it)
	} else if m = readISO(e.content(it, 0)); !m.parts.convertsTo(to) {
		err = e.refuse(invalidDatetimeArgument, n, "a value of that type in ISO 8601", it)
	} else if to != 0 {
		if m, err = e.convert(m, to); n.args != nil {
			m = m.rounded(n.intArg(0))
		}
	}
	it = e.keep(append(m.append(append(e.computed, '"'), 'T'), '"'))
	it.moment = m
	return it, err
}

func (e *Evaluator) byTemplate(n *node, it Item) (_ moment, err error) {
	if n.template == nil {
		n.template, err = compileTemplate(string(n.text))
		if err != nil {
			return moment{}, err
		}
	}
	m, code := n.template.read(e.content(it, 0))
	if code != "" {
		err = e.refuse(code, n, "a valid value in that form", it)
	}
	return m, err
}

func (m moment) rounded(places int) moment {
	unit := int64(math.Pow10(max(6-places, 0)))
	m.local = calendar.FloorDiv(m.local+unit/2, unit) * unit
	return m
}

func (p parts) convertsTo(to parts) bool {
	switch to {
	case 0:
		return p != 0
	case hasTime:
		return p&hasTime != 0
	case hasTime | hasZone:
		return p&hasTime != 0 && p != hasDate|hasTime
	}
	return p&hasDate != 0
}

func (e *Evaluator) convert(m moment, to parts) (moment, error) {
	gainsZone := to&^m.parts&hasZone != 0
	switch {
	case m.parts == to:
	case e.Zone == nil && ((m.parts^to)&hasZone != 0 || m.parts == instant):
		return m, sqlstate.New(sqlstate.FeatureNotSupported, "a jsonpath cannot convert %s to %s without the session's time zone", m.parts, to).
			WithHint("Use the function whose name ends in _tz.")
	case m.parts == instant:
		m = m.in(e.Zone)
	case gainsZone && to == instant:
		m.offset = int32(e.Zone.AheadAt(calendar.FloorDiv(m.local, perSecond)))
	case gainsZone: // A time of day takes today's offset.
		m.offset = int32(e.Zone.Ahead(time.Now().Unix()))
	}
	if clock := calendar.FloorMod(m.local, calendar.MicrosPerDay); to&hasDate == 0 {
		m.local = clock
	} else if to == hasDate {
		m.local -= clock
	}
	m.parts = to
	if to&hasZone == 0 {
		m.offset = 0
	}
	return m, nil
}

// compareMoments orders two values of which both or neither have a date.
func (e *Evaluator) compareMoments(a, b moment) (_ int, err error) {
	common := a.parts | b.parts
	if a.parts != common {
		a, err = e.convert(a, common)
	} else if b.parts != common {
		b, err = e.convert(b, common)
	}
	if common&hasDate == 0 && a.utc() == b.utc() {
		return cmp.Compare(b.offset, a.offset), err
	}
	return cmp.Compare(a.utc(), b.utc()), err
}
