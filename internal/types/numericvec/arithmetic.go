package numericvec

import (
	"math"
	"math/bits"

	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/types/numeric"
)

//go:generate go run -C ../../base/simd/gen ./words -out ../../../types/numericvec/kernels_amd64.s -stubs ../../../types/numericvec/kernels_amd64.go -pkg numericvec

// vectorized returns how many of n values an AVX2 kernel takes. Those kernels multiply only the low 32 bits, which
// no bias has, so factor bounds the magnitudes that they multiply.
func vectorized(n int, factor int64) int {
	if !simd.Enabled() || factor > math.MaxInt32 {
		return 0
	}
	return n &^ 7
}

// measure sets Bound, and reports whether the numbers fit words. Words of another scale do not.
func (s *Scaled) measure() bool {
	var lanes [4]int64
	done := vectorized(len(s.Values), 0)
	if done > 0 {
		changesAVX2(&lanes, &s.Values[0], done, s.Bias)
	}
	seen := lanes[0] | lanes[1] | lanes[2] | lanes[3]
	for _, x := range s.Values[done:] {
		x -= s.Bias
		seen |= x ^ x<<1 // The highest bit that differs from its neighbour is the lowest sign bit.
	}
	s.Bound = 1 << (bits.Len64(uint64(seen|1)) - 1)
	return uint64(seen) < numeric.WordLimit && s.Scale <= numeric.MaxWordScale
}

// Offset writes each coefficient plus a bias.
func (s Scaled) Offset(out []int64, bias int64) {
	values, done := s.Values[:len(out)], vectorized(len(out), 0)
	if bias -= s.Bias; done > 0 {
		offsetAVX2(&out[0], &values[0], done, bias)
	}
	for i := done; i < len(out); i++ {
		out[i] = values[i] + bias
	}
}

// productBelow reports whether the product of two magnitudes is below a limit.
func productBelow(a, b int64, limit uint64) bool {
	high, low := bits.Mul64(uint64(a), uint64(b))
	return high == 0 && low < limit
}

// Factor returns what brings the coefficients to a scale that is not below theirs. It reports false unless the sum of
// two such coefficients fits a word.
func (s Scaled) Factor(scale int) (int64, bool) {
	if scale-s.Scale >= len(i128.Pow10Int64) {
		return 0, false
	}
	factor := i128.Pow10Int64[scale-s.Scale]
	return factor, productBelow(s.Bound, factor, numeric.WordLimit/2)
}

// Add writes the words of a + b. It returns false if a result might not fit a word.
func Add(a, b Scaled, out []int64) bool { return addSigned(a, b, 1, out) }

// Subtract is Add for a - b.
func Subtract(a, b Scaled, out []int64) bool { return addSigned(a, b, -1, out) }

func addSigned(a, b Scaled, sign int64, out []int64) bool {
	scale := max(a.Scale, b.Scale)
	aFactor, aFits := a.Factor(scale)
	bFactor, bFits := b.Factor(scale)
	if !aFits || !bFits {
		return false
	}
	x, y, bias := a.Values[:len(out)], b.Values[:len(out)], numeric.Bias(scale)
	done := vectorized(len(out), max(a.Bound, b.Bound, aFactor, bFactor))
	if bFactor *= sign; done > 0 {
		sumsAVX2(&out[0], &x[0], done, bias, &y[0], aFactor, bFactor)
	}
	bias -= a.Bias*aFactor + b.Bias*bFactor // exact modulo 2^64
	for i := done; i < len(out); i++ {
		out[i] = x[i]*aFactor + y[i]*bFactor + bias
	}
	return true
}

// Multiply is Add for a * b.
func Multiply(a, b Scaled, out []int64) bool {
	if a.Scale+b.Scale > numeric.MaxWordScale || !productBelow(a.Bound, b.Bound, numeric.WordLimit) {
		return false
	}
	x, y, xBias, yBias, bias := a.Values[:len(out)], b.Values[:len(out)], a.Bias, b.Bias, numeric.Bias(a.Scale+b.Scale)
	done := vectorized(len(out), max(a.Bound, b.Bound))
	if done > 0 {
		productsAVX2(&out[0], &x[0], done, bias, &y[0])
	}
	for i := done; i < len(out); i++ {
		out[i] = (x[i]-xBias)*(y[i]-yBias) + bias
	}
	return true
}
