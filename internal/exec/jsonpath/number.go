package jsonpath

import (
	"bytes"
	"cmp"
	"math/big"
	"slices"
	"strconv"

	"skein/internal/base/jsondoc"
)

// A number is the text of a jsonb number: digits with an optional minus sign and point.

// The bounds of PostgreSQL's numeric.
const (
	maxWholeDigits = 131072
	maxScale       = 16383
	maxPrecision   = 1000 // of a declared type, and the places of a quotient
)

var point, minus = []byte("."), []byte("-")

func isZero(number []byte) bool { return len(bytes.TrimLeft(number, "0.")) == 0 }

func appendNegated(dst, number []byte) []byte {
	number, negative := bytes.CutPrefix(number, minus)
	if !negative && !isZero(number) {
		dst = append(dst, '-')
	}
	return append(dst, number...)
}

// magnitude returns the least m for which a number other than zero is below 10^m.
func magnitude(number []byte) int {
	whole, fraction, _ := bytes.Cut(bytes.TrimLeft(number, "-0"), point)
	return cmp.Or(len(whole), len(bytes.TrimLeft(fraction, "0"))-len(fraction))
}

func compareNumbers(a, b []byte) int {
	switch {
	case a[0] == '-' && b[0] == '-':
		a, b = b[1:], a[1:]
	case a[0] == '-' || b[0] == '-':
		return cmp.Compare(a[0], b[0])
	}
	a, aFraction, _ := bytes.Cut(a, point)
	b, bFraction, _ := bytes.Cut(b, point)
	return cmp.Or(len(a)-len(b), bytes.Compare(a, b), bytes.Compare(bytes.TrimRight(aFraction, "0"), bytes.TrimRight(bFraction, "0")))
}

// normalNumber appends the number that SQL's text stands for, as in +01., .5 and 1_000e3.
func normalNumber(p *jsondoc.Parser, dst, text []byte) ([]byte, error) {
	start := len(dst)
	if len(text) > 0 && text[0] == '-' {
		dst = append(dst, '-')
	}
	if text = bytes.TrimLeft(text, "+-0_"); len(text) == 0 || !isDigit(text[0]) {
		dst = append(dst, '0')
	}
	for i, c := range text {
		if c != '_' && (c != '.' || i+1 < len(text) && isDigit(text[i+1])) {
			dst = append(dst, c)
		}
	}
	end := len(dst)
	dst, err := p.Normalize(dst, dst[start:])
	return append(dst[:start], dst[end:]...), err
}

// calculator computes with numbers. It reuses its memory.
type calculator struct {
	x, y, power, rest big.Int
	digits            []byte
	parser            jsondoc.Parser
}

// load sets z to the digits of a number, and returns its scale.
func (c *calculator) load(z *big.Int, number []byte) (scale int) {
	whole, fraction, _ := bytes.Cut(number, point)
	if c.digits = append(append(c.digits[:0], whole...), fraction...); len(c.digits) <= 18 {
		n, _ := strconv.ParseInt(string(c.digits), 10, 64)
		z.SetInt64(n)
	} else {
		z.SetString(string(c.digits), 10)
	}
	return len(fraction)
}

// result appends x at a scale.
func (c *calculator) result(dst []byte, scale int) []byte {
	if c.x.Sign() < 0 {
		dst = append(dst, '-')
	}
	if c.x.Abs(&c.x); c.x.IsUint64() {
		c.digits = strconv.AppendUint(c.digits[:0], c.x.Uint64(), 10)
	} else {
		c.digits = c.x.Append(c.digits[:0], 10)
	}
	for range scale + 1 - len(c.digits) {
		dst = append(dst, '0')
	}
	if dst = append(dst, c.digits...); scale > 0 {
		dst = slices.Insert(dst, len(dst)-scale, '.')
	}
	return dst
}

// shift multiplies z by a power of ten, if the exponent is positive.
func (c *calculator) shift(z *big.Int, exponent int) *big.Int {
	for ; exponent > 0; exponent -= 18 {
		factor := int64(1)
		for range min(exponent, 18) {
			factor *= 10
		}
		z.Mul(z, c.power.SetInt64(factor))
	}
	return z
}

// rounding is the direction in which a result is rounded.
type rounding int

const (
	down    rounding = -1
	nearest rounding = 0 // half away from zero
	up      rounding = 1
)

// divide sets x to x × 10^exponent / y.
func (c *calculator) divide(exponent int, mode rounding) {
	sign := c.x.Sign() * c.y.Sign()
	c.x.QuoRem(c.shift(&c.x, exponent), c.shift(&c.y, -exponent), &c.rest)
	if c.rest.Sign() != 0 && (int(mode) == sign || mode == nearest && c.rest.Lsh(&c.rest, 1).CmpAbs(&c.y) >= 0) {
		c.x.Add(&c.x, c.rest.SetInt64(int64(sign)))
	}
}

// round appends a number with the given scale, which may be negative.
func (c *calculator) round(dst, number []byte, scale int, mode rounding) []byte {
	c.y.SetInt64(1)
	c.divide(scale-c.load(&c.x, number), mode)
	c.shift(&c.x, -scale)
	return c.result(dst, max(scale, 0))
}

// apply appends the result of an operator. A divisor must not be zero.
func (c *calculator) apply(dst []byte, operator byte, a, b []byte) []byte {
	aScale, bScale := c.load(&c.x, a), c.load(&c.y, b)
	scale := max(aScale, bScale)
	switch operator {
	case '+':
		c.x.Add(c.shift(&c.x, scale-aScale), c.shift(&c.y, scale-bScale))
	case '-':
		c.x.Sub(c.shift(&c.x, scale-aScale), c.shift(&c.y, scale-bScale))
	case '%':
		c.rest.QuoRem(c.shift(&c.x, scale-aScale), c.shift(&c.y, scale-bScale), &c.power)
		c.x.Set(&c.power)
	case '*':
		scale = min(aScale+bScale, maxScale)
		c.x.Mul(&c.x, &c.y)
		c.y.SetInt64(1)
		c.divide(scale-aScale-bScale, nearest)
	case '/':
		scale = min(max(scale, quotientScale(a, b)), maxPrecision)
		c.divide(scale-aScale+bScale, nearest)
	}
	return c.result(dst, scale)
}

// quotientScale gives a quotient at least 16 significant digits. PostgreSQL counts them in groups of four.
func quotientScale(a, b []byte) int {
	aWeight, aGroup := leadingGroup(a)
	bWeight, bGroup := leadingGroup(b)
	if aGroup <= bGroup {
		aWeight--
	}
	return 16 - 4*(aWeight-bWeight)
}

// leadingGroup returns the position and the value of a number's first digit in base 10,000.
func leadingGroup(number []byte) (weight, group int) {
	if isZero(number) {
		return 0, 0
	}
	exponent := magnitude(number) - 1
	number = bytes.TrimLeft(number, "-0.")
	for range exponent&3 + 1 {
		if group, number = group*10, bytes.TrimPrefix(number, point); len(number) > 0 {
			group, number = group+int(number[0]-'0'), number[1:]
		}
	}
	return exponent >> 2, group
}
