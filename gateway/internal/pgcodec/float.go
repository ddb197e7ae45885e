package pgcodec

import (
	"bytes"
	"math"
	"math/bits"
	"strconv"
)

// appendFloat prints a float of a size in bits. Digits is Style.FloatDigits.
func appendFloat(dst []byte, x float64, size, digits int) []byte {
	// Fixed notation is used for magnitudes between small and large. Above exact, adjacent floats differ by more than
	// 1.
	small, large, exact := 1e-4, 1e15, float64(1<<53)
	if size == 32 {
		small, large, exact = float64(float32(1e-4)), 1e6, 1<<24
	}
	switch a := math.Abs(x); {
	case math.IsNaN(x):
		return append(dst, "NaN"...)
	case math.IsInf(x, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(x, -1):
		return append(dst, "-Infinity"...)
	case digits > 0 && size == 32:
		return strconv.AppendFloat(dst, x, 'g', max(digits-9, 1), size)
	case digits > 0:
		return strconv.AppendFloat(dst, x, 'g', digits, size)
	case a == 0 || a >= small && a < large:
		return strconv.AppendFloat(dst, x, 'f', -1, size)
	case a < exact:
		return strconv.AppendFloat(dst, x, 'e', -1, size)
	}
	// Go's shortest form may lie exactly halfway to the next float. PostgreSQL prints more digits in that case.
	start := len(dst)
	dst = strconv.AppendFloat(dst, x, 'e', -1, size)
	for {
		n, halfway := isHalfway(dst[start:], x, exact)
		if !halfway {
			return dst
		}
		dst = strconv.AppendFloat(dst[:start], x, 'e', n, size)
	}
}

// isHalfway reports whether a text in exponent notation, which reads back as x, is as near to a
// neighbour of x. It also counts the digits. The mantissa of x is less than limit.
func isHalfway(text []byte, x, limit float64) (digits int, halfway bool) {
	mantissa, exponent, _ := bytes.Cut(text, []byte("e+"))
	var odd uint64
	for _, c := range mantissa {
		if c >= '0' {
			odd, digits = odd*10+uint64(c-'0'), digits+1
		}
	}
	power, _ := strconv.Atoi(string(exponent))
	// Both numbers are near x, so they are equal if their odd factors are.
	odd >>= bits.TrailingZeros64(odd)
	for power -= digits - 1; power > 0 && odd < 1<<60; power-- {
		odd *= 5
	}
	fraction, _ := math.Frexp(math.Abs(x))
	twice := 2 * uint64(fraction*limit)
	return digits, power == 0 && (odd == twice+1 || odd == twice-1)
}
