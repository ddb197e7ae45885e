package jsondoc

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"

	"skein/sqlstate"
)

// The digits that a jsonb number may have, as in PostgreSQL's numeric.
const (
	maxWholeDigits    = 131072
	maxFractionDigits = 16383
)

// decimal is the number ±0.digits × 10^point. Zero has no digits.
type decimal struct {
	negative bool
	digits   []byte // without leading or trailing zeros
	point    int
	scale    int // digits to print after the point
}

// decimal reads a valid JSON number. The digits are valid until the next call.
func (p *Parser) decimal(raw []byte) decimal {
	raw, negative := bytes.CutPrefix(raw, []byte("-"))
	exponent := 0
	if e := bytes.IndexAny(raw, "eE"); e >= 0 {
		n, _ := strconv.ParseInt(string(raw[e+1:]), 10, 31) // an overflow saturates
		raw, exponent = raw[:e], int(n)
	}
	whole, fraction, _ := bytes.Cut(raw, []byte("."))
	p.digits = append(append(p.digits[:0], whole...), fraction...)
	d := decimal{scale: max(len(fraction)-exponent, 0)}
	if digits := bytes.TrimLeft(p.digits, "0"); len(digits) > 0 {
		d.negative, d.digits, d.point = negative, bytes.TrimRight(digits, "0"), len(digits)-len(fraction)+exponent
	}
	return d
}

func (p *Parser) normalizeNumber(dst, raw []byte) ([]byte, error) {
	if raw[0] != '-' && len(raw) <= maxFractionDigits && !slices.ContainsFunc(raw, func(c byte) bool { return c|0x20 == 'e' }) {
		return append(dst, raw...), nil
	}
	d := p.decimal(raw)
	if d.point > maxWholeDigits || d.scale > maxFractionDigits {
		return dst, sqlstate.New(sqlstate.NumericOutOfRange, "the number %.40s is out of range for type jsonb", raw).
			WithHint("A number may have %d digits before the point and %d after it.", maxWholeDigits, maxFractionDigits)
	}
	dst, err := p.grow(dst, max(d.point, 1)+d.scale+2)
	if err != nil {
		return dst, err
	}
	if d.negative {
		dst = append(dst, '-')
	}
	for i := min(0, d.point-1); i < d.point+d.scale; i++ {
		if i == d.point {
			dst = append(dst, '.')
		}
		digit := byte('0')
		if i >= 0 && i < len(d.digits) {
			digit = d.digits[i]
		}
		dst = append(dst, digit)
	}
	return dst, nil
}

// appendKey appends bytes that sort as the number does.
func (d decimal) appendKey(dst []byte) []byte {
	const zero, positive = 0x80, 0x81
	if len(d.digits) == 0 {
		return append(dst, zero)
	}
	start := len(dst)
	dst = binary.BigEndian.AppendUint32(append(dst, positive), uint32(d.point)^1<<31)
	dst = append(append(dst, d.digits...), 0)
	for i := start; d.negative && i < len(dst); i++ {
		dst[i] ^= 0xff
	}
	return dst
}
