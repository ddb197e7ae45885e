package jsonpath

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"skein/internal/exec/calendar"
	"skein/sqlstate"
)

// template is the argument of .datetime(). Unlike a pattern of to_timestamp, it must match the
// whole text exactly, and its fields decide the type.
type template struct {
	fields []field
	parts  parts
}

type unit uint8

const (
	literal unit = iota
	year
	month
	day
	hour
	hour12
	meridiem
	minute
	second
	fraction
	zoneHour
	zoneMinute
	zone
	units
)

// field is an element of a template. It is a literal text, a number or one of some words.
type field struct {
	name   string
	unit   unit
	digits int
	words  []string
}

// fields has each name before those that are its prefixes.
var fields = []field{
	{"YYYY", year, 4, nil}, {"YY", year, 2, nil}, {"MM", month, 2, nil}, {"DD", day, 2, nil},
	{"MONTH", month, 0, strings.Fields("january february march april may june july august september october november december")},
	{"MON", month, 0, strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")},
	{"HH24", hour, 2, nil}, {"HH12", hour12, 2, nil}, {"HH", hour12, 2, nil}, {"MI", minute, 2, nil}, {"SS", second, 2, nil},
	{"AM", meridiem, 0, []string{"am", "pm"}}, {"PM", meridiem, 0, []string{"am", "pm"}},
	{"MS", fraction, 3, nil}, {"US", fraction, 6, nil},
	{"FF1", fraction, 1, nil}, {"FF2", fraction, 2, nil}, {"FF3", fraction, 3, nil},
	{"FF4", fraction, 4, nil}, {"FF5", fraction, 5, nil}, {"FF6", fraction, 6, nil},
	{"TZH", zoneHour, 2, nil}, {"TZM", zoneMinute, 2, nil}, {"TZ", zone, 2, nil}, {"OF", zone, 2, nil},
}

func hasPrefixFold[T string | []byte](text T, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(string(text[:len(prefix)]), prefix)
}

func compileTemplate(text string) (*template, error) {
	t := &template{}
	for rest := text; rest != ""; {
		at := slices.IndexFunc(fields, func(f field) bool { return hasPrefixFold(rest, f.name) })
		f := field{name: rest[:1]}
		switch {
		case at >= 0 && !slices.ContainsFunc(t.fields, func(f field) bool { return f.unit == fields[at].unit }):
			f, rest = fields[at], rest[len(fields[at].name):]
		case rest[0] == '"':
			f.name, rest, _ = strings.Cut(rest[1:], `"`)
		case strings.Contains("-./,':; ", f.name):
			rest = rest[1:]
		default:
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%q in the template of the jsonpath method .datetime() is not supported", rest).
				WithHint("Put literal text in double quotes, or extract the string and use to_timestamp.")
		}
		switch t.fields = append(t.fields, f); {
		case f.unit >= zoneHour:
			t.parts |= hasZone
		case f.unit >= hour:
			t.parts |= hasTime
		case f.unit >= year:
			t.parts |= hasDate
		}
	}
	return t, nil
}

// isoTemplates are the forms that need no template.
var isoTemplates = func() (all []*template) {
	forms := []string{"YYYY-MM-DD"}
	for _, date := range []string{`YYYY-MM-DD"T"`, "YYYY-MM-DD ", ""} {
		for _, end := range []string{"", "TZ", ".US", ".USTZ"} {
			forms = append(forms, date+"HH24:MI:SS"+end)
		}
	}
	for _, form := range forms {
		t, _ := compileTemplate(form)
		all = append(all, t)
	}
	return all
}()

// readISO returns the zero moment for a text in none of the forms.
func readISO(text []byte) moment {
	for _, t := range isoTemplates {
		if m, code := t.read(text); code == "" {
			return m
		}
	}
	return moment{}
}

// fieldReader consumes a text field by field.
type fieldReader struct {
	rest          []byte
	values        [units]int64
	west, invalid bool
}

func (r *fieldReader) take(prefix string) bool {
	found := hasPrefixFold(r.rest, prefix)
	if found {
		r.rest = r.rest[len(prefix):]
	}
	return found
}

func (r *fieldReader) number(width int) (value int64, length int) {
	for ; length < min(width, len(r.rest)) && isDigit(r.rest[length]); length++ {
		value = value*10 + int64(r.rest[length]-'0')
	}
	r.rest, r.invalid = r.rest[length:], r.invalid || length == 0
	return value, length
}

// read consumes a field, which has at most width digits.
func (r *fieldReader) read(f *field, width int) {
	if f.unit == literal {
		rest, found := bytes.CutPrefix(r.rest, []byte(f.name))
		r.rest, r.invalid = rest, !found
		return
	}
	r.rest = bytes.TrimLeft(r.rest, blanks)
	switch {
	case f.words != nil:
		r.values[f.unit] = int64(slices.IndexFunc(f.words, r.take) + 1)
		r.invalid = r.values[f.unit] == 0
	case f.unit == zone && (r.take("Z") || r.take("UTC") || r.take("GMT")):
	case f.unit == zone || f.unit == zoneHour:
		r.west = r.take("-")
		if !r.west {
			r.take("+")
		}
		r.values[zoneHour], _ = r.number(width)
		if f.unit == zone && r.take(":") {
			r.values[zoneMinute], _ = r.number(width)
		}
	default:
		value, length := r.number(width)
		if f.unit == fraction {
			value *= int64(math.Pow10(max(6-length, 0)))
			r.invalid = r.invalid || length > 6
			value = moment{local: value}.rounded(f.digits).local
		} else if f.name == "YY" && value < 100 {
			value = 1970 + (value+30)%100
		}
		r.values[f.unit] = value
	}
}

// read returns the value of a text, or the SQLSTATE of its error.
func (t *template) read(text []byte) (moment, sqlstate.Code) {
	r := fieldReader{rest: text, values: [units]int64{month: 1, day: 1, hour12: -1}}
	for i := 0; i < len(t.fields) && !r.invalid; i++ {
		width := 9
		if i+1 < len(t.fields) && t.fields[i+1].digits > 0 && t.fields[i+1].unit != zone {
			width = t.fields[i].digits
		}
		r.read(&t.fields[i], width)
	}
	const maxYear = 290000 // of a timestamp in microseconds
	v := &r.values
	if v[hour12] < 0 && v[meridiem] > 0 {
		v[hour12] = v[hour]
	}
	switch {
	case r.invalid, len(bytes.TrimLeft(r.rest, blanks)) > 0, t.parts.String() == "", v[hour12] == 0, v[hour12] > 12:
		return moment{}, sqlstate.InvalidDatetime
	case v[year] > maxYear, !calendar.ValidDate(v[year], v[month], v[day]), v[hour] > 23, v[minute] > 59, v[second] > 59:
		return moment{}, sqlstate.DatetimeOverflow
	case v[zoneHour] > 15, v[zoneMinute] > 59:
		return moment{}, sqlstate.InvalidZoneDisplacement
	case v[hour12] > 0:
		v[hour] = v[hour12]%12 + v[meridiem]/2*12
	}
	m := moment{((v[hour]*60+v[minute])*60+v[second])*perSecond + v[fraction], int32(v[zoneHour]*60+v[zoneMinute]) * 60, t.parts}
	if r.west {
		m.offset = -m.offset
	}
	if t.parts&hasDate != 0 {
		m.local += calendar.DaysOf(v[year], int(v[month]), int(v[day])) * calendar.MicrosPerDay
	}
	return m, ""
}
