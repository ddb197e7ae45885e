package timefn

import (
	"cmp"
	"math"
	"time"
	"unicode/utf8"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	scalar.Register(
		&scalar.Function{Name: "to_date", Properties: scalar.PropagatesNulls | scalar.OftenFails, Doc: "Parses a date with a to_char pattern.",
			Overloads: []scalar.Overload{form(catalog.Date, makeToDate, scalar.Text, scalar.Text)}},
		&scalar.Function{Name: "to_timestamp", Properties: scalar.OftenFails | scalar.Increasing,
			Doc: "Parses a timestamp with a pattern and an optional time zone, or converts seconds since 1970.",
			Overloads: []scalar.Overload{
				form(catalog.TimestampTZ, makeToTimestamp, scalar.Text, scalar.Text),
				form(catalog.TimestampTZ, makeToTimestamp, scalar.Text, scalar.Text, scalar.Text),
				form(catalog.TimestampTZ, makeTimestampOfEpoch, scalar.Double),
			}})
}

func timestampOfEpoch(seconds float64) (int64, error) {
	if math.IsInf(seconds, 0) {
		return calendar.InfiniteTimestamp(int64(math.Copysign(1, seconds)), 1e6)
	}
	if !(seconds >= -210866803200 && seconds < math.MaxInt64/1_000_000) {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "timestamp out of range: \"%g\"", seconds)
	}
	whole, fraction := math.Modf(seconds)
	return int64(whole)*1e6 + int64(math.RoundToEven(fraction*1e6)), nil
}

func makeToDate(*kernel.CallSite) (kernel.Func, error) {
	patterns := lastUsed[[]patternNode]{compile: compilePattern}
	return perRow(func(f *kernel.Frame, i int) (int32, error) {
		nodes, err := patterns.of(f.Args[1].BytesAt(i))
		if err != nil {
			return 0, err
		}
		r := patternReader{text: f.Args[0].BytesAt(i)}
		days, _, err := r.parse(nodes)
		if err != nil {
			return 0, err
		}
		return calendar.ToDate(days)
	}), nil
}

func makeToTimestamp(site *kernel.CallSite) (kernel.Func, error) {
	patterns, zones := lastUsed[[]patternNode]{compile: compilePattern}, newZoneArg(site, 2)
	return perRow(func(f *kernel.Frame, i int) (int64, error) {
		nodes, err := patterns.of(f.Args[1].BytesAt(i))
		if err != nil {
			return 0, err
		}
		r := patternReader{text: f.Args[0].BytesAt(i)}
		days, micros, err := r.parse(nodes)
		if err != nil {
			return 0, err
		}
		if r.zoneHistory != nil {
			local, err := calendar.JoinDay(days, micros, calendar.MicrosPerDay)
			if err != nil {
				return 0, err
			}
			return (&casts.Zone{Location: r.zoneHistory}).Utc(local, 1e6)
		}
		offset := r.zoneSign * (r.values[itemZoneHour]*60 + r.values[itemZoneMinute]) * 60e6
		t, err := calendar.JoinDay(days, micros-offset, calendar.MicrosPerDay)
		if err != nil || r.zoneSign != 0 {
			return t, err
		}
		z, err := zones.at(f, i)
		if err != nil {
			return 0, err
		}
		return z.Utc(t, 1e6)
	}), nil
}

// patternReader reads a text by a to_char pattern. It stops at the end of either.
type patternReader struct {
	casts.Scanner
	text []byte

	values               [itemCount]int64 // 0 for absent fields
	iso, gregorian       bool             // which kinds of date fields were read
	clock12, hasMeridiem bool
	shortYear            bool           // the year was read by Y or YY
	fractionStep         int64          // microseconds to which FF rounds
	zoneSign             int64          // 0 if the text has no zone
	zoneHistory          *time.Location // replaces the offset, unless nil
	skipped              int            // separators that the text had in excess of the pattern
}

// parse returns the day and the local time. The missing fields are those of 0001-01-01 BC.
func (r *patternReader) parse(nodes []patternNode) (days, micros int64, err error) {
	r.Rest = r.text
	exact := false
	for k := 0; k < len(nodes) && !r.Done(); k++ {
		n := &nodes[k]
		exact = exact || n.item == itemExact
		if !exact && (k == 0 || n.item > itemExact) {
			r.skipped += r.Spaces()
		}
		switch {
		case n.item == itemExact, r.Done():
		case n.item > itemExact:
			if err := r.readField(nodes, k); err != nil {
				return 0, 0, err
			}
			if !exact {
				r.skipped = r.Spaces()
			}
		case exact, n.item == itemText && r.skipped <= 0, n.item == itemSeparator && isSeparator(r.Peek(0)):
			_, size := utf8.DecodeRune(r.Rest)
			r.Skip(size)
		default:
			r.skipped--
		}
	}
	if micros, err = r.clock(); err == nil {
		days, err = r.date()
	}
	return days, micros, err
}

func (r *patternReader) invalid(n *patternNode) error {
	return sqlstate.New(sqlstate.InvalidDatetime, "invalid value %q for %q in %q", r.Rest, n.text, r.text)
}

func (r *patternReader) set(n *patternNode, it item, value int64) error {
	if old := r.values[it]; old != 0 && old != value {
		return sqlstate.New(sqlstate.InvalidDatetime, "conflicting values for %q in %q", n.text, r.text)
	}
	r.values[it] = value
	return nil
}

// readName consumes the longest name of a field and returns its index, or -1.
func readName(s *casts.Scanner, n *patternNode) int64 {
	names := n.names()
	for i := len(names) - 1; i >= 0; i-- { // A Roman numeral follows its prefixes.
		if s.AcceptWord(names[i][:min(len(names[i]), n.width)]) {
			return int64(i)
		}
	}
	return -1
}

func (r *patternReader) readField(nodes []patternNode, k int) error {
	n := &nodes[k]
	switch n.item {
	case itemISOYear, itemISOWeek, itemISOWeekday, itemISODayOfYear:
		r.iso = true
	case itemYear, itemCommaYear, itemMonth, itemMonthName, itemRomanMonth, itemDay, itemDayOfYear, itemWeekday, itemWeekOfMonth, itemWeekOfYear:
		r.gregorian = true
	case itemZone, itemOffset, itemZoneHour:
		return r.readZone(nodes, k)
	}
	if r.iso && r.gregorian {
		return sqlstate.New(sqlstate.InvalidDatetime, "the pattern mixes ISO week fields and Gregorian fields at %q", n.text).
			WithHint("Use either IYYY, IW, ID and IDDD, or YYYY, MM, DD and DDD.")
	}
	if n.isNumber() {
		return r.readNumber(nodes, k)
	}
	index := readName(&r.Scanner, n)
	switch {
	case index < 0:
		return r.invalid(n)
	case n.item == itemDayName:
		return r.set(n, itemWeekday, index+1)
	case n.item == itemMonthName || n.item == itemRomanMonth:
		return r.set(n, itemMonth, index+1)
	}
	r.hasMeridiem = r.hasMeridiem || n.item == itemMeridiem
	return r.set(n, n.item, index)
}

func (r *patternReader) readZone(nodes []patternNode, k int) (err error) {
	n := &nodes[k]
	if n.item == itemZone {
		if seconds, history, ok := r.Abbreviation(); ok {
			r.zoneHistory = history
			r.zoneSign = 1
			if seconds < 0 {
				r.zoneSign, seconds = -1, -seconds
			}
			r.values[itemZoneHour], r.values[itemZoneMinute] = seconds/3600, seconds/60%60
			return nil
		}
	}
	// A separator of the pattern may have consumed the sign.
	if at := len(r.text) - len(r.Rest); r.skipped > 0 && casts.IsDigit(r.Peek(0)) && r.text[at-1] == '-' {
		r.Rest = r.text[at-1:]
	}
	r.zoneSign = r.Sign()
	r.values[itemZoneHour], _, err = r.integer(nodes, k, 2)
	if err == nil && n.item != itemZoneHour && r.Accept(':') {
		r.values[itemZoneMinute], _, err = r.integer(nodes, k, 2)
	}
	return err
}

// integer reads a signed number. Directly before another number it has a fixed width.
func (r *patternReader) integer(nodes []patternNode, k, width int) (value int64, digits int, err error) {
	n, last := &nodes[k], k+1 == len(nodes)
	fixed := !last && !n.fill && n.ordinal == "" && (nodes[k+1].isNumber() || casts.IsDigit(nodes[k+1].text[0]))
	// The pattern may end before the digits do, as YYYYMMDD does in 20240305103000.
	cut := last && (n.item == itemMillisecond || k > 0 && nodes[k-1].isNumber() && width == 2 && n.item != itemYear)
	r.Spaces()
	s := r.Scanner
	sign := s.Sign()
	width -= len(r.Rest) - len(s.Rest)
	limit := len(s.Rest)
	if fixed || cut {
		limit = width
	}
	value, digits = s.Digits(limit)
	switch {
	case digits == 0, fixed && digits < width:
		return 0, 0, r.invalid(n)
	case value > math.MaxInt32:
		return 0, 0, casts.FieldRangeError(r.text)
	}
	r.Scanner = s
	return sign * value, digits, nil
}

func (r *patternReader) readNumber(nodes []patternNode, k int) error {
	n := &nodes[k]
	it, thousands, width := n.item, int64(0), n.width
	if it == itemCommaYear {
		if thousands, width = r.Digits(6); width == 0 || !r.Accept(',') {
			return r.invalid(n)
		}
		width = 3
	}
	value, digits, err := r.integer(nodes, k, width)
	if err != nil {
		return err
	}
	r.Skip(len(n.ordinal))
	switch it {
	case itemQuarter: // It does not determine a day.
		return nil
	case itemHour12:
		it, r.clock12 = itemHour, true
	case itemMillisecond:
		value *= i128.Pow10Int64[max(3-digits, 0)]
	case itemFraction:
		value = value * i128.Pow10Int64[max(6-digits, 0)] / i128.Pow10Int64[min(max(digits-6, 0), 18)]
		r.fractionStep = i128.Pow10Int64[6-n.width]
	case itemYear, itemISOYear, itemCommaYear:
		if n.width < 4 && digits < 4 {
			value = nearestYear(value)
		}
		it, value, r.shortYear = itemYear, thousands*1000+value, n.width <= 2
	case itemISOWeekday:
		it, value = itemWeekday, min(value, 7)%7+1
	case itemISODayOfYear:
		it = itemDayOfYear
	case itemZoneMinute:
		r.zoneSign = cmp.Or(r.zoneSign, 1)
	}
	return r.set(n, it, value)
}

// nearestYear returns the year closest to 2020 that ends in these digits.
func nearestYear(digits int64) int64 {
	switch {
	case digits >= 520:
		return digits + 1000
	case digits >= 70 && digits < 100:
		return digits + 1900
	}
	return digits + 2000
}

// clock returns the time of day in microseconds.
func (r *patternReader) clock() (int64, error) {
	v := &r.values
	seconds := v[itemSecondOfDay]
	hour, minute, second := cmp.Or(v[itemHour], seconds/3600), cmp.Or(v[itemMinute], seconds/60%60), cmp.Or(v[itemSecond], seconds%60)
	if r.clock12 || r.hasMeridiem {
		if (hour < 1 || hour > 12) && (r.clock12 || hour/12 != v[itemMeridiem]) {
			return 0, sqlstate.New(sqlstate.InvalidDatetime, "hour \"%d\" is invalid for the 12-hour clock", hour).WithHint("Use HH24.")
		}
		hour = hour%12 + 12*v[itemMeridiem]
	}
	micros := v[itemMillisecond]*1000 + v[itemFraction]
	if min(hour, minute, second, micros) < 0 || hour > 23 || minute > 59 || second > 59 || micros >= 1e6 {
		return 0, casts.FieldRangeError(r.text)
	}
	if h, m := v[itemZoneHour], v[itemZoneMinute]; min(h, m) < 0 || h*3600 >= casts.MaxZoneOffset || m > 59 {
		return 0, casts.OffsetRangeError(r.text)
	}
	if step := r.fractionStep; step > 1 {
		micros = (micros + step/2) / step * step
	}
	return (hour*3600+minute*60+second)*1e6 + micros, nil
}

// year returns the astronomical year.
func (r *patternReader) year() int64 {
	year := r.values[itemYear]
	if century := r.values[itemCentury]; century != 0 && (year == 0 || r.shortYear) {
		within := cmp.Or(year%100, 100)
		if year == 0 && (century < 0) == (r.values[itemEra] == 1) {
			within = 1
		}
		if year = (century-1)*100 + within; century < 0 {
			year = (century+1)*100 - within
		}
	}
	if r.values[itemEra] == 1 {
		year = -year
	}
	if year < 0 {
		year++
	}
	return year
}

func (r *patternReader) date() (int64, error) {
	v := &r.values
	year, month, day := r.year(), 1, 1
	dayOfYear := v[itemDayOfYear]
	if v[itemWeekOfYear] != 0 {
		dayOfYear = v[itemWeekOfYear]*7 - 6
	}
	switch {
	case v[itemJulian] != 0:
		year, month, day = calendar.Civil(v[itemJulian] - calendar.JulianEpoch)
	case v[itemISOWeek] != 0:
		sinceMonday := (cmp.Or(v[itemWeekday], 2) + 5) % 7
		year, month, day = calendar.Civil(calendar.ISOYearStart(year) + (v[itemISOWeek]-1)*7 + sinceMonday)
	case dayOfYear == 0:
	case year == 0 && v[itemEra] == 0 && v[itemMonth]*v[itemDay] == 0:
		return 0, sqlstate.New(sqlstate.InvalidDatetime, "the day of the year in %q needs a year", r.text)
	case r.iso:
		year, month, day = calendar.Civil(calendar.ISOYearStart(year) + dayOfYear - 1)
	default:
		var actual int64
		if actual, month, day = calendar.Civil(calendar.DaysOf(year, 1, 1) + dayOfYear - 1); actual != year {
			return 0, casts.FieldRangeError(r.text)
		}
	}
	if v[itemWeekOfMonth] != 0 {
		v[itemDay] = v[itemWeekOfMonth]*7 - 6
	}
	m, d := cmp.Or(v[itemMonth], int64(month)), cmp.Or(v[itemDay], int64(day))
	if !calendar.ValidDate(year, m, d) {
		return 0, casts.FieldRangeError(r.text)
	}
	return calendar.DaysOf(year, int(m), int(d)), nil
}
