package numeric

import (
	"bytes"
	"math"
	"math/big"
	"strconv"

	"skein/internal/base/i128"
	"skein/sqlstate"
)

// appendDigits appends the digits of the coefficient, without a sign.
func (v Value) appendDigits(dst []byte) []byte {
	if v.wide != nil {
		return new(big.Int).Abs(v.wide).Append(dst, 10)
	}
	const group = 1e18
	var groups [2]int64
	x, n := v.small.Abs(), 0
	for ; x.Hi != 0; n++ {
		x, groups[n] = x.DivMod64(group)
	}
	dst = strconv.AppendUint(dst, x.Lo, 10)
	for n--; n >= 0; n-- {
		var padded [20]byte
		dst = append(dst, strconv.AppendInt(padded[:0], group+groups[n], 10)[1:]...)
	}
	return dst
}

// AppendText appends v as PostgreSQL prints it.
func (v Value) AppendText(dst []byte) []byte {
	if v.Sign() < 0 {
		dst = append(dst, '-')
	}
	switch {
	case v.IsNaN():
		return append(dst, "NaN"...)
	case v.IsInfinite():
		return append(dst, "Infinity"...)
	case v.scale == 0:
		return v.appendDigits(dst)
	}
	for range v.Scale() + 1 - max(v.Digits(), 1) {
		dst = append(dst, '0')
	}
	dst = append(v.appendDigits(dst), 0)
	point := len(dst) - 1 - v.Scale()
	copy(dst[point+1:], dst[point:])
	dst[point] = '.'
	return dst
}

func (v Value) String() string { return string(v.AppendText(nil)) }

// Parse reads what PostgreSQL accepts as a numeric, with its scale.
func Parse(text []byte) (Value, error) {
	trimmed := bytes.Trim(text, " \t\n\v\f\r")
	s, negative := cutSign(trimmed)
	v, ok, err := parseDecimal(s)
	switch {
	case ok:
	case bytes.EqualFold(trimmed, []byte("nan")):
		return NaN(), nil
	case bytes.EqualFold(s, []byte("inf")), bytes.EqualFold(s, []byte("infinity")):
		v, ok = Infinity(1), true
	default:
		v, ok, err = parsePrefixed(s)
	}
	if !ok {
		return Value{}, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type numeric: %.200q", string(text))
	}
	if negative {
		v = v.Neg()
	}
	return v, err
}

func cutSign(s []byte) (rest []byte, negative bool) {
	if len(s) > 0 && (s[0] == '-' || s[0] == '+') {
		return s[1:], s[0] == '-'
	}
	return s, false
}

// cutDigits appends the digits at the start of s to dst. Single underscores may separate them.
func cutDigits(dst, s []byte) (digits, rest []byte) {
	isDigit := func(i int) bool { return i < len(s) && s[i]-'0' <= 9 }
	for i := 0; ; i++ {
		if isDigit(i) {
			dst = append(dst, s[i])
		} else if i == 0 || !isDigit(i+1) || s[i] != '_' {
			return dst, s[i:]
		}
	}
}

// parseDecimal reports whether s is an unsigned decimal number. The error says that it is out of range.
func parseDecimal(s []byte) (_ Value, ok bool, _ error) {
	var buffer [64]byte
	digits, s := cutDigits(buffer[:0], s)
	whole := len(digits)
	if len(s) > 0 && s[0] == '.' {
		digits, s = cutDigits(digits, s[1:])
	}
	exponent, ok := parseExponent(s)
	if !ok || len(digits) == 0 {
		return Value{}, false, nil
	}
	scale := len(digits) - whole - exponent
	digits = bytes.TrimLeft(digits, "0")
	if exponent > maxExponent || scale > MaxScale || len(digits) > 0 && len(digits)-scale > MaxWholeDigits {
		return Value{}, true, Overflow()
	}
	return fromDigits(digits, scale), true, nil
}

const maxExponent = math.MaxInt32 / 2

// parseExponent reads nothing, or an exponent. One beyond maxExponent stands for all larger ones.
func parseExponent(s []byte) (exponent int, ok bool) {
	if len(s) == 0 || s[0]|0x20 != 'e' {
		return 0, len(s) == 0
	}
	var buffer [16]byte
	s, negative := cutSign(s[1:])
	digits, s := cutDigits(buffer[:0], s)
	for _, d := range digits {
		exponent = min(exponent*10+int(d-'0'), maxExponent+1)
	}
	if negative {
		exponent = -exponent
	}
	return exponent, len(digits) > 0 && len(s) == 0
}

// fromDigits is FromBig for a coefficient in ASCII digits.
func fromDigits(digits []byte, scale int) Value {
	if len(digits) > smallDigits {
		wide, _ := new(big.Int).SetString(string(digits), 10)
		return FromBig(wide, scale)
	}
	v := Value{scale: int32(scale)}
	for len(digits) > 0 {
		n, group := min(len(digits), 18), int64(0)
		for _, d := range digits[:n] {
			group = group*10 + int64(d-'0')
		}
		v.small, _ = v.small.Mul(i128.Pow10[n])
		v.small, digits = v.small.Add(i128.From64(group)), digits[n:]
	}
	return v.Round(max(scale, 0), Truncate)
}

// parsePrefixed is parseDecimal for an integer after 0x, 0o or 0b.
func parsePrefixed(s []byte) (_ Value, ok bool, err error) {
	if len(s) < 3 || s[0] != '0' || !bytes.ContainsAny(s[1:2], "xXoObB") {
		return Value{}, false, nil
	}
	if len(s) > 8*MaxWholeDigits { // even for bits with an underscore each
		return Value{}, true, Overflow()
	}
	wide, ok := new(big.Int).SetString(string(s), 0)
	if !ok {
		return Value{}, false, nil
	}
	v, err := FromBig(wide, 0).Checked()
	return v, true, err
}

// FromFloat converts a float of 32 or 64 bits. As in PostgreSQL, it keeps 6 or 15 significant digits.
func FromFloat(f float64, bitSize int) Value {
	digits := 15
	if bitSize == 32 {
		digits = 6
	}
	if n, scale, ok := i128.FloatDigits(f, digits); ok {
		return FromInt64(n, scale).Trim()
	}
	var buffer [32]byte
	v, _ := Parse(strconv.AppendFloat(buffer[:0], f, 'e', digits-1, bitSize)) // Every float is in range.
	return v.Trim()
}

// Float returns the nearest float of 32 or 64 bits. It reports false if v is too large or too close to zero for one.
func (v Value) Float(bitSize int) (float64, bool) {
	if bitSize == 64 && v.isSmall() && v.scale <= smallDigits {
		if n, ok := v.small.Abs().Int64(); ok && n < 1<<53 && v.scale <= 22 {
			return float64(int64(v.small.Lo)) / math.Pow10(v.Scale()), true // Both are exact, so it rounds once.
		}
		return v.small.ScaledFloat(v.Scale()), true
	}
	var buffer [48]byte
	f, err := strconv.ParseFloat(string(v.AppendText(buffer[:0])), bitSize)
	return f, err == nil && (f != 0 || v.IsZero())
}
