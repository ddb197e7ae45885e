package records

import (
	"bytes"
	"strconv"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// lossCheck says what a column loses of a valid value, or returns "". The text of NULL is empty.
type lossCheck func(text []byte) string

const (
	lostDigits = "rounds values that have more digits than its type"
	lostTime   = "is a date, so times of day are ignored"
	lostOffset = "has no time zone, so offsets are ignored; a timestamptz column applies them"
)

// lossCheckOf returns the check for a type, or nil if it needs none.
func lossCheckOf(dt arrow.DataType) lossCheck {
	if scale, ok := connect.ScaleOf(dt); ok {
		return func(text []byte) string { return lossIf(exceedsScale(text, scale), lostDigits) }
	}
	switch t := dt.(type) {
	case *arrow.Float32Type:
		return func(text []byte) string { return lossIf(len(text) > 7 && roundsAsFloat(text, 32, 9), lostDigits) }
	case *arrow.Float64Type:
		return func(text []byte) string { return lossIf(len(text) > 15 && roundsAsFloat(text, 64, 17), lostDigits) }
	case *arrow.Date32Type:
		return func(text []byte) string { return lossIf(hasTimeOfDay(text), lostTime) }
	case *arrow.Time64Type:
		return func(text []byte) string { return lossIf(places(text) > 6, lostDigits) }
	case *arrow.TimestampType:
		return func(text []byte) string {
			rest := text[min(len(text), len("2006-01-02 15:04")):]
			if t.TimeZone == "" && hasOffset(rest) {
				return lostOffset
			}
			return lossIf(places(rest) > 3*int(t.Unit), lostDigits)
		}
	case *arrow.ListType:
		return eachElement(lossCheckOf(t.Elem()))
	}
	return nil
}

// checkDeclared fails if a column would lose a part of a decimal or timestamp that has a schema, as after the source has widened it.
func (c *column) checkDeclared(declared arrow.DataType, text []byte) error {
	if !isExact(declared) || c.loss(text) == "" {
		return nil
	}
	return sqlstate.New(sqlstate.DataException, "type %s cannot hold all of %.80s, which has the type %s in the record's schema", catalog.TypeName(c.Type), text, catalog.TypeName(declared)).
		WithHint("Widen the column with ALTER TABLE.")
}

func isExact(dt arrow.DataType) bool {
	if list, ok := dt.(*arrow.ListType); ok {
		return isExact(list.Elem())
	}
	return arrow.IsDecimal(dt.ID()) || dt.ID() == arrow.TIMESTAMP || coltype.IsNumeric(dt)
}

func eachElement(check lossCheck) lossCheck {
	if check == nil {
		return nil
	}
	return func(text []byte) string {
		for element := range bytes.SplitSeq(text, []byte(",")) { // Numbers and ISO times have no commas.
			if loss := check(bytes.Trim(element, "[]{}\" \t\r\n")); loss != "" {
				return loss
			}
		}
		return ""
	}
}

func lossIf(lost bool, loss string) string {
	if lost {
		return loss
	}
	return ""
}

// places counts the digits after the first point, without trailing zeros.
func places(text []byte) (n int) {
	point := bytes.IndexByte(text, '.')
	for i := point + 1; point >= 0 && i < len(text) && casts.IsDigit(text[i]); i++ {
		if text[i] != '0' {
			n = i - point
		}
	}
	return n
}

func exponentAt(text []byte) int {
	for i, c := range text {
		if c|0x20 == 'e' {
			return i
		}
	}
	return len(text)
}

func exceedsScale(text []byte, scale int) bool {
	if exponentAt(text) == len(text) {
		return places(text) > scale
	}
	x, err := numeric.Parse(text)
	return err == nil && x.Trim().Scale() > scale
}

// roundsAsFloat reports an integer that a float changes, or a fraction with more digits than any float needs.
func roundsAsFloat(text []byte, bits, digits int) bool {
	if mantissa := text[:exponentAt(text)]; len(mantissa) < len(text) || bytes.IndexByte(text, '.') >= 0 {
		mantissa = bytes.Trim(mantissa, "-0.")
		return len(mantissa)-bytes.Count(mantissa, []byte(".")) > digits
	}
	x, err := strconv.ParseFloat(string(text), bits)
	var printed [32]byte
	return err == nil && casts.IsDigit(text[len(text)-1]) && !bytes.Equal(strconv.AppendFloat(printed[:0], x, 'f', -1, bits), text)
}

func hasTimeOfDay(text []byte) bool {
	rest := text[min(len(text), len(time.DateOnly)):]
	return bytes.IndexByte(rest, ':') >= 0 && bytes.ContainsAny(rest, "123456789")
}

// hasOffset reports whether the end of a timestamp has an offset other than zero.
func hasOffset(rest []byte) bool {
	for i, c := range rest {
		if c == '+' || c == '-' {
			return bytes.ContainsAny(rest[i:], "123456789")
		}
	}
	return false
}
