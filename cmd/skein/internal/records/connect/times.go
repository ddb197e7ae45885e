package connect

import (
	"bytes"
	"fmt"
	"math"
	"strconv"

	"skein/internal/exec/scalar/casts"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// The numbers that Debezium sends for PostgreSQL's infinite timestamps. Release 3.8 also sends the limits of int64.
const (
	plusInfinity  = 9223372036825200000
	minusInfinity = -9223372036832400000
)

// infiniteDays has what overflows make of infinite dates, in Debezium's snapshots and in its stream.
var infiniteDays = map[int64]string{
	-622191234: "infinity", -2147472692: "infinity", 2146033979: "infinity",
	-625821272: "-infinity", -2147472691: "-infinity",
}

// hasSignedYear reports whether a JSON string starts like an ISO time outside the years 1 to 9999.
func hasSignedYear(raw []byte) bool {
	signed := len(raw) > 2 && (raw[1] == '+' || raw[1] == '-') && casts.IsDigit(raw[2])
	return signed || bytes.HasPrefix(raw, []byte(`"0000-`))
}

// appendISO appends a JSON string with an ISO time, whose year it spells as SQL does. ISO's year 0 is 1 BC.
func appendISO(dst, raw []byte) []byte {
	if !hasSignedYear(raw) {
		return append(dst, raw...)
	}
	end := 2 + bytes.IndexByte(raw[2:], '-')
	switch year, err := strconv.ParseInt(string(raw[1:end]), 10, 32); {
	case err != nil:
		return append(dst, raw...)
	case year > 0:
		return fmt.Appendf(dst, `"%04d%s`, year, raw[end:])
	default:
		return fmt.Appendf(dst, `"%04d%s BC"`, 1-year, raw[end:len(raw)-1])
	}
}

// appendTime appends the SQL text of the date, time, timestamp or interval that a JSON number encodes.
func (t *Type) appendTime(dst, number []byte) ([]byte, error) {
	if t.encoding == days {
		n, err := strconv.ParseInt(string(number), 10, 32)
		if err != nil {
			return dst, sqlstate.New(sqlstate.DatetimeOverflow, "%.80s is not a valid number of days", number)
		}
		if text, ok := infiniteDays[n]; ok {
			return append(dst, text...), nil
		}
		return casts.AppendEra(casts.AppendDate(dst, n)), nil
	}
	if t.perSecond == 0 {
		return dst, sqlstate.New(sqlstate.InvalidDatetime, "the unit of the time %.80s is unknown", number).
			WithHint("Give --epoch-unit with s, ms, us or ns.")
	}
	n, perSecond, ok := parseUnits(number, t.perSecond)
	micros := ok && t.encoding == timestamp && perSecond == 1e6
	switch {
	case micros && n == math.MaxInt64:
		return append(dst, "infinity"...), nil
	case micros && n == math.MinInt64:
		return append(dst, "-infinity"...), nil
	case !ok, n < 0 && t.encoding == clock, n < minusInfinity:
		return dst, sqlstate.New(sqlstate.DatetimeOverflow, "the time %.80s is out of range", number)
	case t.encoding == timestamp:
		return appendTimestamp(dst, n, perSecond), nil
	case n < 0:
		dst, n = append(dst, '-'), -n
	}
	return casts.AppendClock(dst, n, perSecond), nil
}

// parseUnits reads a count of units. A number with a fraction becomes nanoseconds.
func parseUnits(number []byte, perSecond int64) (n, unitsPerSecond int64, ok bool) {
	if !bytes.ContainsAny(number, ".eE") {
		n, err := casts.ParseInteger[int64](number)
		return n, perSecond, err == nil
	}
	x, err := numeric.Parse(number)
	if err == nil {
		x, err = x.Times(numeric.FromInt64(1e9/perSecond, 0)).Fit(19, 0)
	}
	if err == nil {
		n, err = strconv.ParseInt(x.String(), 10, 64)
	}
	return n, 1e9, err == nil
}

// AppendMillis appends the SQL text of a count of milliseconds since 1970.
func AppendMillis(dst []byte, n int64) []byte { return appendTimestamp(dst, n, 1e3) }

func appendTimestamp(dst []byte, n, perSecond int64) []byte {
	switch millis := perSecond == 1e3; {
	case n == plusInfinity, millis && n == plusInfinity/1000:
		return append(dst, "infinity"...)
	case n == minusInfinity, millis && n == minusInfinity/1000:
		return append(dst, "-infinity"...)
	}
	perDay := 24 * 60 * 60 * perSecond
	day, rest := n/perDay, n%perDay
	if rest < 0 {
		day, rest = day-1, rest+perDay
	}
	dst, bc := casts.AppendDate(dst, day)
	dst = casts.AppendClock(append(dst, ' '), rest, perSecond)
	return casts.AppendEra(append(dst, "+00"...), bc)
}
