package i128

import (
	"math"
	"math/bits"
)

// maxPowerOfFive is the exponent of the greatest power of five that has 64 bits.
const maxPowerOfFive = 27

var powersOfFive = func() (powers [maxPowerOfFive + 1]uint64) {
	powers[0] = 1
	for i := 1; i < len(powers); i++ {
		powers[i] = 5 * powers[i-1]
	}
	return powers
}()

// ScaledFloat returns the double that is nearest to a / 10^scale. The scale is between 0 and 38.
func (a Int) ScaledFloat(scale int) float64 {
	if a.IsZero() {
		return 0
	}
	size := a.Abs()
	hi, lo, exponent := uint64(size.Hi), size.Lo, -scale
	if hi == 0 {
		hi, lo, exponent = lo, 0, exponent-64
	}
	shift := bits.LeadingZeros64(hi)
	hi, lo, exponent = hi<<shift|lo>>(64-shift), lo<<shift, exponent-shift

	// The exponent has taken 2^scale. Dividing by 5^scale leaves at least 64 bits of the 128,
	// and at least 100 of 192 for the greater scales. rest is 0 if no bit was dropped.
	var rest uint64
	if scale > maxPowerOfFive {
		d := powersOfFive[maxPowerOfFive]
		var top uint64
		top, rest = hi/d, hi%d
		hi, rest = bits.Div64(rest, lo, d)
		lo, rest = bits.Div64(rest, 0, d)
		// top has at most 2 bits.
		rest |= lo & 3
		hi, lo, exponent, scale = top<<62|hi>>2, hi<<62|lo>>2, exponent-62, scale-maxPowerOfFive
	}
	d := powersOfFive[scale]
	// With one bit less than the divisor in its high word, the quotient has 63 or 64 bits.
	excess := bits.Len64(hi) - bits.Len64(d) + 1
	rest |= lo << (64 - excess)
	quotient, dropped := bits.Div64(hi>>excess, hi<<(64-excess)|lo>>excess, d)
	// The lowest bit lies beyond a double's 53. It tells a tie from a value above the tie.
	f := float64(quotient|min(rest|dropped, 1)) * math.Float64frombits(uint64(1023+exponent+excess)<<52)
	if a.Hi < 0 {
		return -f
	}
	return f
}

// FloatDigits rounds f to at most 15 significant decimal digits, half to even. The result is
// n / 10^scale. It returns false if that scale would be negative or above 27.
func FloatDigits(f float64, digits int) (n int64, scale int, ok bool) {
	if f == 0 {
		return 0, 0, true
	}
	raw := math.Float64bits(f)
	exponent, mantissa := int(raw>>52&0x7ff)-1023, raw&(1<<52-1)|1<<52
	// 78913 / 2^18 is log10(2), so the first scale is right or too high by one.
	for scale = digits - 1 - exponent*78913>>18; 0 <= scale && scale <= maxPowerOfFive; scale-- {
		hi, lo := bits.Mul64(mantissa, powersOfFive[scale])
		shift, rest := uint(52-exponent-scale), uint64(0) // between 2 and 116
		if shift > 64 {
			hi, lo, rest, shift = 0, hi, lo, shift-64
		}
		whole, fraction := hi<<(64-shift)|lo>>shift, lo<<(64-shift)
		if whole >= uint64(Pow10Int64[digits]) {
			continue
		}
		if fraction > 1<<63 || fraction == 1<<63 && (rest != 0 || whole&1 != 0) {
			whole++
		}
		if f < 0 {
			return -int64(whole), scale, true
		}
		return int64(whole), scale, true
	}
	return 0, 0, false
}
