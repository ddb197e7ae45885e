package aggregate

import (
	"math"

	"skein/internal/exec/kernel"
)

func init() {
	register(ofFloats("product", (*factors).add, (*factors).merge, (*factors).product))
	register(ofFloats("geomean", (*factors).add, (*factors).merge, (*factors).geometricMean, "geometric_mean"))
}

// factors holds a product as a fraction and a power of two, so no order of the rows makes it overflow early.
type factors struct {
	n, negatives, exponent int64
	fraction               float64
}

func (f *factors) add(x float64) {
	const bias, exponents = 1022, 0x7ff
	negatives := int64(kernel.BoolToInt(x < 0))
	// A product that is well within the normal range is rounded as that of the fractions is.
	word := math.Float64bits(f.fraction * x)
	if exponent := int64(word >> 52 & exponents); exponent > 1 && exponent < exponents {
		f.n, f.negatives, f.exponent = f.n+1, f.negatives+negatives, f.exponent+exponent-bias
		f.fraction = math.Float64frombits(word&^(exponents<<52) | bias<<52)
		return
	}
	fraction, exponent := math.Frexp(x)
	f.merge(&factors{1, negatives, int64(exponent), fraction})
}

func (f *factors) merge(o *factors) {
	if f.n == 0 {
		*f = *o
	} else if o.n > 0 {
		fraction, exponent := math.Frexp(f.fraction * o.fraction)
		*f = factors{f.n + o.n, f.negatives + o.negatives, f.exponent + o.exponent + int64(exponent), fraction}
	}
}

func (f *factors) product() (float64, bool) { return math.Ldexp(f.fraction, int(f.exponent)), f.n > 0 }

func (f *factors) geometricMean() (float64, bool) {
	if f.n == 0 || f.negatives > 0 {
		return math.NaN(), f.n > 0
	}
	root := math.Exp2((math.Log2(f.fraction) + float64(f.exponent%f.n)) / float64(f.n))
	return math.Ldexp(root, int(f.exponent/f.n)), true
}
