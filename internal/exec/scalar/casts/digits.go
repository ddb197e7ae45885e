package casts

import (
	"bytes"
	"math/big"
	"strings"
)

// shortNumber reads [-]digits[.digits] of at most 18 bytes as x / 10^scale. It is the fast
// path of the number parsers, and reports false for any other text.
func shortNumber(p []byte) (x int64, scale int, ok bool) {
	if len(p) == 0 || len(p) > 18 {
		return 0, 0, false
	}
	digits := p
	if p[0] == '-' {
		digits = p[1:]
	}
	for i, c := range digits {
		switch {
		case IsDigit(c):
			x = x*10 + int64(c-'0')
		case c == '.' && scale == 0 && i > 0 && i < len(digits)-1:
			scale = len(digits) - 1 - i
		default:
			return 0, 0, false
		}
	}
	if p[0] == '-' {
		x = -x
	}
	return x, scale, len(digits) > 0
}

// plainDigits rewrites a number with digit separators, or an integer with the prefix 0x,
// 0o or 0b, in plain decimal digits. It returns other text unchanged.
func plainDigits(p []byte) []byte {
	const maxPrefixed = 1 << 10
	if unsigned := bytes.TrimLeft(p, "+-"); len(unsigned) > 2 && len(p) < maxPrefixed && unsigned[0] == '0' && strings.IndexByte("xXoObB", unsigned[1]) >= 0 {
		if n, ok := new(big.Int).SetString(string(p), 0); ok {
			return n.Append(nil, 10)
		}
		return p
	}
	if bytes.IndexByte(p, '_') < 0 {
		return p
	}
	for i, c := range p {
		if c == '_' && (i == 0 || i == len(p)-1 || p[i-1]-'0' > 9 || p[i+1]-'0' > 9) {
			return p
		}
	}
	return bytes.ReplaceAll(p, []byte{'_'}, nil)
}

// goFloat rewrites the forms of a float that C reads and Go does not: a signed NaN, and
// hexadecimal digits without an exponent.
func goFloat(s string) string {
	switch {
	case strings.EqualFold(s, "-nan"), strings.EqualFold(s, "+nan"):
		return s[1:]
	case strings.ContainsAny(s, "xX") && !strings.ContainsAny(s, "pP"):
		return s + "p0"
	}
	return s
}
