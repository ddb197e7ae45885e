package casts

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// fromText makes the kernel that reads a type from text, nil for types that
// cannot be read.
func fromText(to arrow.DataType) kernel.Func {
	switch scalar.KindOf(to) {
	case scalar.Bool:
		return kernel.PerText(ParseBool)
	case scalar.Int2:
		return kernel.PerText(ParseInteger[int16])
	case scalar.Int4:
		return kernel.PerText(ParseInteger[int32])
	case scalar.Int8:
		return kernel.PerText(ParseInteger[int64])
	case scalar.Real:
		return kernel.PerText(ParseReal)
	case scalar.Double:
		return kernel.PerText(ParseDouble)
	case scalar.Decimal:
		return decimalFromText(to)
	case scalar.Date:
		return kernel.PerText(ParseDate)
	case scalar.Time:
		return kernel.PerText(parseTime)
	case scalar.Timestamp, scalar.TimestampTZ:
		per, zone := calendar.UnitsPerSecond(to), scalar.KindOf(to) == scalar.TimestampTZ
		return kernel.PerText(func(p []byte) (int64, error) { return ParseTimestamp(p, per, zone) })
	case scalar.Interval:
		return kernel.PerText(parseInterval)
	case scalar.UUID:
		return kernel.PerText(parseUUID)
	case scalar.Bytea:
		return func(f *kernel.Frame) error {
			v := f.Args[0]
			return f.Text(func(dst []byte, i int) ([]byte, error) { return appendBytea(dst, v.BytesAt(i)) })
		}
	case scalar.Text:
		return scalar.Identity
	}
	return nil
}

func invalidText(typeName string, p []byte) error {
	return sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type %s: %q", typeName, p)
}

// trimSpace strips what C's isspace accepts.
func trimSpace(p []byte) []byte { return bytes.Trim(p, " \t\n\v\f\r") }

// ParseBool accepts PostgreSQL's words and their unique prefixes.
func ParseBool(p []byte) (byte, error) {
	if s := trimSpace(p); len(s) > 0 {
		for _, w := range []struct {
			word  string
			least int
			value byte
		}{{"true", 1, 1}, {"false", 1, 0}, {"yes", 1, 1}, {"no", 1, 0}, {"on", 2, 1}, {"off", 2, 0}, {"1", 1, 1}, {"0", 1, 0}} {
			if len(s) >= w.least && len(s) <= len(w.word) && strings.EqualFold(w.word[:len(s)], string(s)) {
				return w.value, nil
			}
		}
	}
	return 0, invalidText("boolean", p)
}

func integerName[T kernel.Signed]() string {
	switch any(T(0)).(type) {
	case int16:
		return "smallint"
	case int32:
		return "integer"
	}
	return "bigint"
}

// ParseInteger reads an integer as a cast from text does.
func ParseInteger[T kernel.Signed](p []byte) (T, error) {
	if x, scale, ok := shortNumber(p); ok && scale == 0 && int64(T(x)) == x {
		return T(x), nil
	}
	x, err := strconv.ParseInt(string(plainDigits(trimSpace(p))), 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange), err == nil && int64(T(x)) != x:
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "value %q is out of range for type %s", p, integerName[T]())
	case err != nil:
		return 0, invalidText(integerName[T](), p)
	}
	return T(x), nil
}

// ParseReal reads a REAL as a cast from text does.
func ParseReal(p []byte) (float32, error) {
	x, err := parseFloat(p, 32, "real")
	return float32(x), err
}

// ParseDouble reads a DOUBLE PRECISION as a cast from text does.
func ParseDouble(p []byte) (float64, error) {
	// Both operands are exact, so the quotient is rounded once. A zero may have a sign.
	if x, scale, ok := shortNumber(p); ok && x < 1<<53 && x > -1<<53 && (x != 0 || p[0] != '-') {
		return float64(x) / float64(i128.Pow10Int64[scale]), nil
	}
	return parseFloat(p, 64, "double precision")
}

func parseFloat(p []byte, bits int, typeName string) (float64, error) {
	s := string(trimSpace(p))
	if strings.Contains(s, "_") { // Go reads digit separators in a float, SQL does not
		return 0, invalidText(typeName, p)
	}
	x, err := strconv.ParseFloat(s, bits)
	if errors.Is(err, strconv.ErrSyntax) {
		x, err = strconv.ParseFloat(goFloat(s), bits)
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "%q is out of range for type %s", s, typeName)
	case err != nil:
		return 0, invalidText(typeName, p)
	case x == 0 && strings.ContainsAny(mantissa(s), "123456789"):
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "%q is out of range for type %s", s, typeName)
	}
	return x, nil
}

func mantissa(s string) string {
	if i := strings.IndexAny(s, "eEpP"); i >= 0 {
		return s[:i]
	}
	return s
}

func decimalFromText(to arrow.DataType) kernel.Func {
	p, s, _ := kernel.DecimalParts(to)
	if kernel.IsDecimal64(to) {
		return kernel.PerText(func(b []byte) (int64, error) {
			x, err := ParseDecimal(b, p, s)
			return int64(x.Lo), err
		})
	}
	return kernel.PerText(func(b []byte) (i128.Int, error) { return ParseDecimal(b, p, s) })
}

// ParseDecimal reads [sign] digits [. digits] [e exponent] at a scale, rounding
// half away from zero.
func ParseDecimal(text []byte, precision, scale int) (i128.Int, error) {
	if x, given, ok := shortNumber(text); ok && given <= scale && scale-given <= 18 {
		if scaled := i128.Mul64(x, i128.Pow10Int64[scale-given]); kernel.InPrecision(scaled, precision) {
			return scaled, nil
		}
	}
	p := plainDigits(trimSpace(text))
	negative := false
	if len(p) > 0 && (p[0] == '-' || p[0] == '+') {
		negative = p[0] == '-'
		p = p[1:]
	}
	var digits []byte
	var stack [64]byte
	digits = stack[:0]
	point, seen := -1, false
	i := 0
	for ; i < len(p); i++ {
		c := p[i]
		if c >= '0' && c <= '9' {
			seen = true
			if c != '0' || len(digits) > 0 || point >= 0 {
				digits = append(digits, c)
			}
		} else if c == '.' && point < 0 {
			point = len(digits)
		} else {
			break
		}
	}
	if point < 0 {
		point = len(digits)
	}
	exponent := 0
	if i < len(p) && (p[i] == 'e' || p[i] == 'E') && seen {
		e, err := strconv.Atoi(string(p[i+1:]))
		if err != nil || e > 1_000_000 || e < -1_000_000 {
			return i128.Int{}, decimalExponent(text, precision, scale, err)
		}
		exponent, i = e, len(p)
	}
	if !seen || i != len(p) {
		return i128.Int{}, invalidDecimal(text)
	}
	x, ok := scaledDigits(digits, point+exponent+scale)
	if !ok || !kernel.InPrecision(x, precision) {
		return i128.Int{}, kernel.DecimalRangeError(precision, scale)
	}
	if negative {
		x = x.Neg()
	}
	return x, nil
}

// invalidDecimal is the error for a text without a finite number.
func invalidDecimal(text []byte) error {
	switch strings.ToLower(strings.TrimLeft(string(trimSpace(text)), "+-")) {
	case "nan", "inf", "infinity":
		return sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type numeric: %q", text).
			WithHint("A decimal of up to 38 digits has no NaN or infinity. Use NULL, or the type double precision.")
	}
	return invalidText("numeric", text)
}

func decimalExponent(text []byte, precision, scale int, err error) error {
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return invalidText("numeric", text)
	}
	return kernel.DecimalRangeError(precision, scale)
}

// scaledDigits is the number made of the first keep digits (zeros are appended
// when there are fewer), rounded by the next one; false past 38 digits.
func scaledDigits(digits []byte, keep int) (i128.Int, bool) {
	var x i128.Int
	n := 0
	for k := 0; k < keep; k++ {
		d := byte('0')
		if k < len(digits) {
			d = digits[k]
		} else if x.IsZero() {
			break
		}
		if n > 0 || d != '0' {
			n++
		}
		if n > 38 {
			return x, false
		}
		ten, _ := x.Mul(i128.From64(10))
		x = ten.Add(i128.From64(int64(d - '0')))
	}
	if keep >= 0 && keep < len(digits) && digits[keep] >= '5' {
		x = x.Add(i128.From64(1))
	}
	return x, true
}

func parseUUID(text []byte) (u [16]byte, err error) {
	p := trimSpace(text)
	if len(p) > 1 && p[0] == '{' && p[len(p)-1] == '}' {
		p = p[1 : len(p)-1]
	}
	k := 0
	for i := 0; i < len(p); {
		if p[i] == '-' && k > 0 && k%2 == 0 {
			i++
			if i == len(p) || p[i] == '-' {
				return u, invalidText("uuid", text)
			}
		}
		if k == 16 || i+2 > len(p) {
			return u, invalidText("uuid", text)
		}
		if _, err := hex.Decode(u[k:k+1], p[i:i+2]); err != nil {
			return u, invalidText("uuid", text)
		}
		k, i = k+1, i+2
	}
	if k != 16 {
		return u, invalidText("uuid", text)
	}
	return u, nil
}

// appendBytea reads the hex format (\x...) or the escape format.
func appendBytea(dst, p []byte) ([]byte, error) {
	if h, ok := bytes.CutPrefix(p, []byte(`\x`)); ok {
		return DecodeHex(dst, h)
	}
	return DecodeEscape(dst, p)
}

// DecodeHex appends the bytes that pairs of hexadecimal digits stand for. It ignores white space.
func DecodeHex(dst, p []byte) ([]byte, error) {
	out, err := hex.AppendDecode(dst, p)
	if err != nil {
		out, err = hex.AppendDecode(dst, bytes.Join(bytes.Fields(p), nil))
	}
	if err != nil {
		return dst, sqlstate.New(sqlstate.InvalidParameter, "invalid hexadecimal data in a bytea: %v", err)
	}
	return out, nil
}

// DecodeEscape appends the bytes of a text in bytea's escape format.
func DecodeEscape(dst, p []byte) ([]byte, error) {
	for i := 0; i < len(p); i++ {
		switch {
		case p[i] != '\\':
			dst = append(dst, p[i])
		case i+1 < len(p) && p[i+1] == '\\':
			dst = append(dst, '\\')
			i++
		case i+3 < len(p) && isOctal(p[i+1:i+4]):
			dst = append(dst, (p[i+1]-'0')<<6|(p[i+2]-'0')<<3|(p[i+3]-'0'))
			i += 3
		default:
			return dst, invalidText("bytea", p)
		}
	}
	return dst, nil
}

func isOctal(p []byte) bool {
	return p[0] >= '0' && p[0] <= '3' && p[1] >= '0' && p[1] <= '7' && p[2] >= '0' && p[2] <= '7'
}
