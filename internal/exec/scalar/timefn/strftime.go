package timefn

import (
	"strings"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	valueFirst, formatFirst := formatForm(compileStrftime, 0, 1), formatForm(compileStrftime, 1, 0)
	parse := func(try bool) []scalar.Overload {
		return []scalar.Overload{form(catalog.Timestamp, makeStrptime(try), scalar.Text, scalar.Text)}
	}
	scalar.Register(
		&scalar.Function{Name: "strftime", Properties: scalar.FormatsTime,
			Doc: "Formats a date or timestamp with a format such as %Y-%m-%d.", Overloads: []scalar.Overload{
				valueFirst(scalar.Timestamp, scalar.Text),
				valueFirst(scalar.TimestampTZ, scalar.Text),
				valueFirst(scalar.TimestampTZ, scalar.Text, scalar.Text),
				formatFirst(scalar.Text, scalar.Timestamp),
				formatFirst(scalar.Text, scalar.TimestampTZ),
				formatFirst(scalar.Text, scalar.TimestampTZ, scalar.Text),
			}},
		&scalar.Function{Name: "strptime", Overloads: parse(false),
			Doc: "Parses a timestamp with a strftime format. A constant format with %z or %Z gives a timestamptz."},
		&scalar.Function{Name: "try_strptime", Doc: "strptime, but NULL for a text that does not match.", MayBeNull: true, Overloads: parse(true)})
}

// specifiers has the fields of strftime by the letter after the percent sign.
var specifiers = map[byte]struct {
	item  item
	width int
}{
	'a': {itemDayName, 3}, 'A': {itemDayName, 9}, 'b': {itemMonthName, 3}, 'h': {itemMonthName, 3}, 'B': {itemMonthName, 9},
	'Y': {itemYear, 4}, 'y': {itemYear, 2}, 'm': {itemMonth, 2}, 'd': {itemDay, 2}, 'j': {itemDayOfYear, 3},
	'H': {itemHour, 2}, 'I': {itemHour12, 2}, 'p': {itemMeridiem, 2}, 'M': {itemMinute, 2}, 'S': {itemSecond, 2},
	'g': {itemFraction, 3}, 'f': {itemFraction, 6}, 'n': {itemFraction, 9}, 'z': {itemOffset, 0}, 'Z': {itemZoneName, 0},
	'G': {itemISOYear, 4}, 'V': {itemISOWeek, 2}, 'u': {itemISOWeekday, 1},
	'w': {itemWeekday0, 1}, 'U': {itemSundayWeek, 2}, 'W': {itemMondayWeek, 2},
}

var shorthands = strings.NewReplacer("%%", "%%", "%c", "%Y-%m-%d %H:%M:%S", "%x", "%Y-%m-%d", "%F", "%Y-%m-%d",
	"%X", "%H:%M:%S", "%T", "%H:%M:%S", "%e", "%-d")

// compileStrftime splits a format of strftime or strptime.
func compileStrftime(format string) ([]patternNode, error) {
	if err := checkPatternLength(format); err != nil {
		return nil, err
	}
	var nodes []patternNode
	for text := shorthands.Replace(format); text != ""; {
		n, size := patternNode{text: text[:1]}, 1
		if strings.HasPrefix(text, "%%") {
			size = 2
		} else if text[0] == '%' {
			unpadded := strings.HasPrefix(text, "%-")
			size = min(2+int(kernel.BoolToByte(unpadded)), len(text))
			s, ok := specifiers[text[size-1]]
			if !ok {
				return nil, sqlstate.New(sqlstate.InvalidParameter, "the specifier %q in the format %q is not recognized", text[:size], format).
					WithHint("Write %%%% for a percent sign.")
			}
			n = patternNode{item: s.item, width: s.width, text: text[:size], fill: unpadded || s.item <= itemDayName}
		}
		nodes, text = append(nodes, n), text[size:]
	}
	return nodes, nil
}

func makeStrptime(try bool) maker {
	return func(*kernel.CallSite) (kernel.Func, error) {
		formats := lastUsed[[]patternNode]{compile: compileStrftime}
		return perRow(func(f *kernel.Frame, i int) (int64, error) {
			nodes, err := formats.of(f.Args[1].BytesAt(i))
			if err != nil {
				return 0, err
			}
			text := f.Args[0].BytesAt(i)
			r := strictReader{Scanner: casts.Scanner{Rest: text}, zone: casts.FixedZone(0)}
			matches := r.read(nodes)
			t, exists := r.timestamp()
			switch {
			case matches && exists:
			case try:
				columnar.ClearBit(f.WritableValid(), i)
			case matches:
				return 0, casts.FieldRangeError(text)
			default:
				return 0, sqlstate.New(sqlstate.InvalidDatetime, "%q does not match the format %q at byte %d", text, formats.text, len(text)-len(r.Rest)+1).
					WithHint("try_strptime returns NULL for such values.")
			}
			return t, nil
		}), nil
	}
}

// strictReader reads a text that must match a strftime format as a whole.
type strictReader struct {
	casts.Scanner
	values [itemCount]int64
	seen   [itemCount]bool
	zone   casts.Zone
}

func (r *strictReader) read(nodes []patternNode) bool {
	r.Spaces()
	for k := range nodes {
		n, ok := &nodes[k], true
		switch {
		case n.item != itemText:
			ok = r.readField(n)
		case !casts.IsSpace(n.text[0]):
			ok = r.Accept(n.text[0])
		case k > 0 && !casts.IsSpace(nodes[k-1].text[0]):
			ok = r.Spaces() > 0
		}
		if !ok {
			return false
		}
	}
	r.Spaces()
	return r.Done()
}

func (r *strictReader) readField(n *patternNode) (ok bool) {
	it, value := n.item, int64(0)
	switch {
	case it == itemZoneName:
		var err error
		r.zone, err = r.Zone()
		if err != nil {
			r.zone = casts.FixedZone(0)
		}
		return err == nil
	case it == itemOffset:
		if c := r.Peek(0); c != '+' && c != '-' {
			return r.Accept('Z')
		}
		value, ok = r.Offset()
		r.zone = casts.FixedZone(value)
	case n.isNumber():
		var digits int
		value, digits = r.Digits(n.width)
		if ok = digits > 0; it == itemFraction {
			value *= i128.Pow10Int64[9-digits]
		} else if it == itemYear && n.width == 2 {
			value = 1969 + (value+31)%100
		}
	default:
		value = readName(&r.Scanner, n)
		if ok = value >= 0; it == itemMonthName {
			it, value = itemMonth, value+1
		}
	}
	r.values[it], r.seen[it] = value, true
	return ok
}

func (r *strictReader) or(it item, absent int64) int64 {
	if r.seen[it] {
		return r.values[it]
	}
	return absent
}

// date returns the day. The missing fields are those of 1900-01-01.
func (r *strictReader) date() (days int64, exists bool) {
	v := &r.values
	year, month, day := r.or(itemYear, 1900), r.or(itemMonth, 1), r.or(itemDay, 1)
	first := calendar.DaysOf(year, 1, 1)
	switch {
	case r.seen[itemMonth] || r.seen[itemDay]:
	case r.seen[itemDayOfYear]:
		days = first + v[itemDayOfYear] - 1
		return days, days >= first && days < calendar.DaysOf(year+1, 1, 1)
	case r.seen[itemISOYear] || r.seen[itemISOWeek]:
		week, weekday := r.or(itemISOWeek, 1), r.or(itemISOWeekday, 1)
		return calendar.ISOYearStart(r.or(itemISOYear, year)) + (week-1)*7 + weekday - 1, min(week, weekday) >= 1 && week <= 53 && weekday <= 7
	case r.seen[itemSundayWeek] || r.seen[itemMondayWeek]:
		start := int64(kernel.BoolToByte(r.seen[itemMondayWeek])) // the weekday on which weeks begin
		week, weekday := r.or(itemMondayWeek, v[itemSundayWeek]), r.or(itemWeekday0, r.or(itemDayName, start))
		return first + (start+7-calendar.Weekday(first))%7 + (week-1)*7 + (weekday+7-start)%7, week <= 53 && weekday <= 6
	}
	return calendar.DaysOf(year, int(month), int(day)), calendar.ValidDate(year, month, day)
}

// timestamp returns microseconds. They are in UTC if the text has a zone.
func (r *strictReader) timestamp() (t int64, exists bool) {
	v := &r.values
	days, exists := r.date()
	hour := r.or(itemHour12, v[itemHour])
	if r.seen[itemMeridiem] {
		exists = exists && hour <= 12
		hour = hour%12 + 12*v[itemMeridiem]
	}
	if h := r.or(itemHour12, 1); !exists || h < 1 || h > 12 || hour > 23 || v[itemMinute] > 59 || v[itemSecond] > 59 {
		return 0, false
	}
	t, err := r.zone.Utc(days*calendar.MicrosPerDay+(hour*3600+v[itemMinute]*60+v[itemSecond])*1e6+(v[itemFraction]+500)/1000, 1e6)
	return t, err == nil
}
