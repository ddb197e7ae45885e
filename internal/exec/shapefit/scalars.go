package shapefit

import (
	"bytes"
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

const (
	// maxExactInteger bounds the integers that a double holds without gaps.
	maxExactInteger = 1 << 53
	// doubleDigits is the number of digits with which programs print a double.
	doubleDigits = 17
)

// scalarNeed returns the type that a value needs in place of one that is not nested. The value is not null.
func scalarNeed(dt arrow.DataType, v jsondoc.Value) need {
	switch kind := v.Kind(); {
	case coltype.IsJSON(dt), kind == jsondoc.Boolean && dt.ID() == arrow.BOOL:
		return noChange
	case kind == jsondoc.Number:
		return numberNeed(dt, v.Raw())
	case kind == jsondoc.String:
		if text, err := v.Text(); err == nil { // Only JSON holds an escape that is no character.
			return stringNeed(dt, text)
		}
	}
	return needsJSON
}

func numberNeed(dt arrow.DataType, number []byte) need {
	isWhole := !bytes.ContainsAny(number, ".eE")
	switch t := dt.(type) {
	case *arrow.Int64Type:
		if isWhole && isBigInt(number) {
			return noChange
		}
		if isDouble(number, isWhole) {
			return needsDouble
		}
	case *arrow.Float64Type:
		if isDouble(number, isWhole) {
			return noChange
		}
	case *arrow.Decimal128Type:
		if isDecimal(number, t) {
			return noChange
		}
	}
	return needsJSON
}

func isBigInt(number []byte) bool {
	_, err := casts.ParseInteger[int64](number)
	return err == nil
}

// isDouble reports whether a double keeps a number.
func isDouble(number []byte, isWhole bool) bool {
	if isWhole {
		n, err := casts.ParseInteger[int64](number)
		return err == nil && n >= -maxExactInteger && n <= maxExactInteger
	}
	x, err := casts.ParseDouble(number)
	digits := significantDigits(number)
	underflows := x == 0 && digits > 0
	return err == nil && digits <= doubleDigits && !underflows && !math.IsInf(x, 0)
}

// significantDigits counts the digits of a number from the first to the last that is not 0.
func significantDigits(number []byte) int {
	if exponent := bytes.IndexAny(number, "eE"); exponent >= 0 {
		number = number[:exponent]
	}
	number = bytes.Trim(number, "-0.")
	return len(number) - bytes.Count(number, []byte("."))
}

func isDecimal(number []byte, t *arrow.Decimal128Type) bool {
	_, fraction, _ := bytes.Cut(number, []byte("."))
	if bytes.ContainsAny(number, "eE") || len(bytes.TrimRight(fraction, "0")) > int(t.Scale) {
		return false
	}
	_, err := casts.ParseDecimal(number, int(t.Precision), int(t.Scale))
	return err == nil
}

func stringNeed(dt arrow.DataType, text []byte) need {
	var fits bool
	switch t := dt.(type) {
	case *arrow.StringType:
		return noChange
	case *arrow.Float64Type:
		if isNonFinite(text) {
			return noChange
		}
		return needsJSON
	case *arrow.Int64Type:
		if isNonFinite(text) {
			return needsDouble
		}
		return needsJSON
	case *arrow.Time64Type:
		fits = IsTimeOfDay(text)
	case *arrow.Date32Type:
		_, fits = casts.ISODate(text)
	case *arrow.TimestampType:
		fits = isTimestamp(text, t)
	default:
		return needsJSON
	}
	if fits {
		return noChange
	}
	return needsText
}

// isNonFinite reports whether a string stands for a double that JSON has no number for.
func isNonFinite(text []byte) bool {
	return string(text) == "NaN" || string(text) == "Infinity" || string(text) == "-Infinity"
}

// isTimestamp reports whether a text is an ISO timestamp that has no more places than a type, and an offset only if the type has a zone.
func isTimestamp(text []byte, t *arrow.TimestampType) bool {
	day := min(len(text), len(time.DateOnly))
	if _, ok := casts.ISODate(text[:day]); !ok {
		return false
	}
	clock, offset := text[day:], []byte(nil)
	if at := bytes.IndexAny(clock, "Zz+-"); at >= 0 {
		clock, offset = clock[:at], clock[at:]
	}
	clock, fraction, _ := bytes.Cut(clock, []byte("."))
	isZoned := t.TimeZone != ""
	hasClock := len(clock) == 0 || IsTimeOfDay(clock[1:])
	keepsPlaces := len(bytes.TrimRight(fraction, "0")) <= 3*int(t.Unit)
	if !hasClock || !keepsPlaces || isZoned != (offset != nil) {
		return false
	}
	_, err := casts.ParseTimestamp(text, calendar.UnitsPerSecond(t), isZoned)
	return err == nil
}

// IsTimeOfDay reports whether a value is a time such as 9:30 or 09:30:00.5, of which TIME holds all digits.
func IsTimeOfDay(p []byte) bool {
	s := casts.Scanner{Rest: p}
	sixtieths := func() bool {
		n, width := s.Digits(2)
		return width == 2 && n < 60
	}
	if hour, width := s.Digits(2); width == 0 || hour > 23 || !s.Accept(':') || !sixtieths() {
		return false
	}
	if !s.Accept(':') {
		return s.Done()
	}
	if !sixtieths() {
		return false
	}
	if s.Accept('.') {
		if _, width := s.Digits(6); width == 0 {
			return false
		}
		for s.Accept('0') {
		}
	}
	return s.Done()
}
