package pgcodec

import (
	"bytes"
	"math/big"
	"slices"
	"strconv"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// The binary format of a numeric has a count of digits, the weight of the first one, a sign, the
// number of decimal places, and digits in base 10,000.
const (
	numericBase = 10000

	numericPositive = 0x0000
	numericNegative = 0x4000
	numericNaN      = 0xC000
	numericInfinity = 0xD000
	numericMinusInf = 0xF000

	maxNumericPlaces = 0x3FFF
	infinityPlaces   = 32 // what PostgreSQL sends
)

// appendNumeric appends the binary format of an unscaled value. With trim, it has no trailing zeros.
func appendNumeric(dst []byte, x i128.Int, scale int, trim bool) []byte {
	sign := uint16(numericPositive)
	if x.Hi < 0 {
		x, sign = x.Neg(), numericNegative
	}
	var digits [12]uint16 // the least significant first
	n := 0
	if partial := scale % 4; partial > 0 {
		var rest int64
		x, rest = divide(x, uint64(i128.Pow10Int64[partial]))
		digits[0], n = uint16(rest*i128.Pow10Int64[4-partial]), 1
	}
	for ; x.Hi != 0; n++ {
		var rest int64
		x, rest = x.DivMod64(numericBase)
		digits[n] = uint16(rest)
	}
	for low := x.Lo; low != 0; n++ {
		digits[n], low = uint16(low%numericBase), low/numericBase
	}
	last, fraction := 0, (scale+3)/4
	for last < n && digits[last] == 0 {
		last++
	}
	weight := n - 1 - fraction
	if last == n {
		weight = 0
	}
	if trim {
		if scale = 0; last < min(n, fraction) {
			scale = 4 * (fraction - last)
			for d := digits[last]; d%10 == 0; d /= 10 {
				scale--
			}
		}
	}
	dst = order.AppendUint64(dst, uint64(n-last)<<48|uint64(uint16(weight))<<32|uint64(sign)<<16|uint64(scale))
	for n--; n >= last; n-- {
		dst = order.AppendUint16(dst, digits[n])
	}
	return dst
}

// numericBinary is the encoder of coltype.NumericType.
func numericBinary(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	x := numeric.Decode(v.BytesAt(i))
	switch small, ok := x.Small(); {
	case ok:
		return appendNumeric(dst, small, x.Scale(), false), nil
	case x.IsFinite():
		return appendWideNumeric(dst, x), nil
	case x.IsNaN():
		return order.AppendUint64(dst, numericNaN<<16), nil
	case x.Sign() > 0:
		return order.AppendUint64(dst, numericInfinity<<16|infinityPlaces), nil
	}
	return order.AppendUint64(dst, numericMinusInf<<16|infinityPlaces), nil
}

// appendWideNumeric appends the binary format of a finite value other than zero.
func appendWideNumeric(dst []byte, x numeric.Value) []byte {
	const zeros = "000"
	sign, fraction := uint64(numericPositive), (x.Scale()+3)/4
	if x.Sign() < 0 {
		sign = numericNegative
	}
	// The zeros at both ends align the groups of four digits with the point.
	text := append(x.Abs().Big().Append([]byte(zeros), 10), zeros[:4*fraction-x.Scale()]...)
	text = text[len(text)%4:]
	weight, count := len(text)/4-1-fraction, (len(bytes.TrimRight(text, "0"))+3)/4
	dst = order.AppendUint64(dst, uint64(count)<<48|uint64(uint16(weight))<<32|sign<<16|uint64(x.Scale()))
	for group := range slices.Chunk(text[:4*count], 4) {
		var digit uint16
		for _, c := range group {
			digit = 10*digit + uint16(c-'0')
		}
		dst = order.AppendUint16(dst, digit)
	}
	return dst
}

func divide(x i128.Int, by uint64) (i128.Int, int64) {
	if x.Hi == 0 {
		return i128.Int{Lo: x.Lo / by}, int64(x.Lo % by)
	}
	return x.DivMod64(by)
}

const (
	// decimalPadding is more trailing zeros than any decimal has.
	decimalPadding = 80
	// maxPaddedBytes bounds the texts of one parameter or batch, in which 10 bytes of input can stand for 147,000 digits.
	maxPaddedBytes = 256 << 20
)

// numericDecoder returns a decoder that builds texts with at most padding trailing zeros more than were sent.
func numericDecoder(padding int) decoder {
	var text []byte
	return func(b *columnar.Builder, p []byte) (err error) {
		if text, err = appendNumericText(text[:0], p, padding); err != nil {
			return err
		}
		if len(text) > 2*len(p)+decimalPadding && len(b.Vector().Data) > maxPaddedBytes {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the digits of the numeric values exceed %d MiB", maxPaddedBytes>>20).
				WithHint("Send fewer values in one statement.")
		}
		return b.AppendBytes(text)
	}
}

// appendNumericText converts the binary format of a numeric to text. An exponent stands for the zeros beyond the padding.
func appendNumericText(dst, p []byte, padding int) ([]byte, error) {
	if len(p) < 8 || len(p) != 8+2*int(order.Uint16(p)) || order.Uint16(p[6:]) > maxNumericPlaces {
		return nil, invalidBinary("numeric")
	}
	weight, places, digits := int(int16(order.Uint16(p[2:]))), int(order.Uint16(p[6:])), p[8:]
	switch order.Uint16(p[4:]) {
	case numericPositive:
	case numericNegative:
		dst = append(dst, '-')
	case numericNaN:
		return append(dst, "NaN"...), nil
	case numericInfinity:
		return append(dst, "Infinity"...), nil
	case numericMinusInf:
		return append(dst, "-Infinity"...), nil
	default:
		return nil, invalidBinary("numeric")
	}
	start := len(dst)
	for at := 0; at < len(digits); at += 2 {
		d := order.Uint16(digits[at:])
		if d >= numericBase {
			return nil, invalidBinary("numeric")
		}
		dst = append(dst, '0'+byte(d/1000), '0'+byte(d/100%10), '0'+byte(d/10%10), '0'+byte(d%10))
	}
	// The value is the digits times 10^exponent. As in PostgreSQL, digits beyond the places do not count.
	exponent := 4 * (weight + 1 - len(digits)/2)
	if hidden := -places - exponent; hidden > 0 {
		dst, exponent = dst[:max(start, len(dst)-hidden)], -places
	}
	if len(dst) == start {
		dst, exponent = append(dst, '0'), -places
	}
	for n := 0; exponent > -places && n < padding; n, exponent = n+1, exponent-1 {
		dst = append(dst, '0')
	}
	switch point := len(dst) + exponent; {
	case exponent == 0:
		return dst, nil
	case exponent < 0 && point > start:
		dst = append(dst, 0)
		copy(dst[point+1:], dst[point:])
		dst[point] = '.'
		return dst, nil
	}
	return strconv.AppendInt(append(dst, 'e'), int64(exponent), 10), nil
}

// digitCounts describes the decimals that some texts need.
type digitCounts struct {
	whole   int // before the point
	places  int // after the point, without trailing zeros
	written int // after the point
	// special is a text that is NaN or infinite, or nil.
	special []byte
}

// add counts the digits of a text. It leaves the check of the syntax to the cast.
func (d *digitCounts) add(text []byte) {
	text = bytes.TrimSpace(text)
	unsigned := bytes.TrimLeft(text, "+-")
	for _, word := range []string{"nan", "inf", "infinity"} {
		if bytes.EqualFold(unsigned, []byte(word)) {
			d.special = text
			return
		}
	}
	if len(unsigned) > 2 && unsigned[0] == '0' && bytes.ContainsAny(unsigned[1:2], "xXoObB") {
		x, _ := casts.ParseDecimal(unsigned, 38, 0)
		unsigned = x.Big().Append(nil, 10)
	}
	exponent := 0
	if at := bytes.IndexAny(unsigned, "eE"); at >= 0 {
		e, _ := strconv.ParseInt(string(bytes.ReplaceAll(unsigned[at+1:], []byte("_"), nil)), 10, 24)
		unsigned, exponent = unsigned[:at], int(e)
	}
	count, point, first, last := 0, -1, -1, 0 // first and last enclose the digits that are not zero
	for _, c := range unsigned {
		switch {
		case c == '.':
			point = count
		case c == '0':
			count++
		case casts.IsDigit(c):
			if first < 0 {
				first = count
			}
			count++
			last = count
		case c != '_':
			return
		}
	}
	if point < 0 {
		point = count
	}
	point += exponent
	d.written = max(d.written, count-point)
	if first >= 0 {
		d.whole, d.places = max(d.whole, point-first), max(d.places, last-point)
	}
}

// refusal says why no decimal holds the texts exactly, or is nil.
func (d *digitCounts) refusal() error {
	switch {
	case d.special != nil:
		return sqlstate.New(sqlstate.NumericOutOfRange, "%s is out of range for type numeric", d.special).
			WithHint("Only real and double precision have NaN and Infinity.")
	case d.whole+d.places > 38:
		return sqlstate.New(sqlstate.NumericOutOfRange, "a numeric has at most 38 digits, but the value needs %d", d.whole+d.places).
			WithHint("Round the value, or send it as double precision.")
	}
	return nil
}

// maxShortened bounds the work of shortenNumeric. The exact value of a double has at most 1,074 places.
const maxShortened = 1200

// shortenNumeric truncates a numeric to 38 digits, and makes the last digit odd. The result then compares with every
// number of fewer decimal places as the original does. It returns nil unless more than scale+1 places remain.
func shortenNumeric(text []byte, scale int) []byte {
	var digits digitCounts
	digits.add(text)
	places := 38 - digits.whole
	if places <= scale+1 || len(text) > maxShortened || digits.places > maxShortened {
		return nil
	}
	x, ok := new(big.Rat).SetString(string(bytes.TrimSpace(text)))
	if !ok {
		return nil
	}
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(places)), nil)
	n := new(big.Int).Abs(x.Num())
	n.Mul(n, unit).Quo(n, x.Denom()).SetBit(n, 0, 1)
	if x.Sign() < 0 {
		n.Neg(n)
	}
	return []byte(x.SetFrac(n, unit).FloatString(places))
}
