package floats

import (
	"math"
	"math/big"
	"sync"
)

// The functions in this file use Ziv's strategy. They compute a result as the sum of two
// doubles, with a known bound of its error. If all numbers within that bound round to one
// double, it is the correctly rounded result. Otherwise they return NaN, and the caller
// computes that value in another way. They do so for about 1 % of ordinary arguments, and
// for all whose result is an error, infinite or close to the limits of a double.

// margin bounds the relative error of a logarithm or an exponential.
const margin = 0x1p-61

// logStart is the bits of the least reduced argument. The range from it to its double has
// 16 parts, and 1 is in the middle of one.
const logStart = 0x3fe6800000000000

// logTable has the constants of the logarithm, in the layout that the kernel reads.
type logTable struct {
	inverse, high, low [16]float64 // by part: 1/c and log c for a point c in it
	ln2High, ln2Low    float64
	series             [12]float64 // of (log(1+r) - r + r²/2) / r³, the highest power first
}

type expTable struct{ high, low [32]float64 } // 2^(i/32)

const (
	tableBits = 128
	// ln2High has 37 bits, so its product with an exponent is exact.
	ln2High = 0x1.62e42fefap-1
	ln2Low  = math.Ln2 - ln2High
)

func wide(x float64) *big.Float { return big.NewFloat(x).SetPrec(tableBits) }

var logs = sync.OnceValue(func() *logTable {
	t := &logTable{ln2High: ln2High, ln2Low: ln2Low}
	for i := range t.inverse {
		t.inverse[i] = 1 / math.Float64frombits(logStart+uint64(2*i+1)<<47)
		// log c = 2 atanh s, for s = (1 - 1/c) / (1 + 1/c).
		s, sum := wide(1), wide(0)
		s.Quo(s.Sub(s, wide(t.inverse[i])), wide(0).Add(wide(1), wide(t.inverse[i])))
		for n, power := 1.0, wide(0).Add(s, s); n < 50; n += 2 {
			sum.Add(sum, wide(0).Quo(power, wide(n)))
			power.Mul(power.Mul(power, s), s)
		}
		rough, _ := sum.Float64()
		t.high[i] = math.Round(rough*0x1p40) / 0x1p40 // adding a multiple of ln2High is exact
		t.low[i], _ = sum.Sub(sum, wide(t.high[i])).Float64()
	}
	for i := range t.series {
		t.series[i] = float64(2*(i%2)-1) / float64(14-i)
	}
	return t
})

// laneTable is a logTable in the layout that the AVX2 kernel reads.
type laneTable struct {
	parts     [16][4]float64 // inverse, high and low
	constants [22][4]float64 // each in all lanes
}

var lanes = sync.OnceValue(func() *laneTable {
	t, l := logs(), &laneTable{}
	for i := range l.parts {
		l.parts[i] = [4]float64{t.inverse[i], t.high[i], t.low[i]}
	}
	// The bias turns an exponent of 12 bits in two's complement into a double.
	start, exponent, bias := math.Float64frombits(logStart), math.Inf(-1), 0x1p52+2048
	for i, c := range append([]float64{start, exponent, bias, 1, -0.5, margin, 0x1p-1022, math.MaxFloat64, ln2High, ln2Low}, t.series[:]...) {
		l.constants[i] = [4]float64{c, c, c, c}
	}
	return l
})

var exps = sync.OnceValue(func() *expTable {
	t, root, power := &expTable{}, wide(2), wide(1)
	for range 5 {
		root.Sqrt(root)
	}
	for i := range t.high {
		t.high[i], _ = power.Float64()
		t.low[i], _ = wide(0).Sub(power, wide(t.high[i])).Float64()
		power.Mul(power, root)
	}
	return t
})

func isPlusNormal(x float64) bool { return x >= 0x1p-1022 && x <= math.MaxFloat64 }

// logParts returns the logarithm of a positive normal number, with an absolute error below
// 2^-66. It writes x as 2^k c (1+r). Conversions keep the compiler from fusing products.
func (t *logTable) logParts(x float64) (high, low float64) {
	offset := math.Float64bits(x) - logStart
	i, exponent := offset>>48&15, int64(offset)>>52
	z, k := math.Float64frombits(math.Float64bits(x)-uint64(exponent)<<52), float64(exponent)
	p := float64(z * t.inverse[i])
	r := p - 1
	square, half := float64(r*r), r*-0.5
	low = float64(math.FMA(z, t.inverse[i], -p) * (1 - r) * (1 + square))
	base := k*ln2High + t.high[i]
	first, term := base+r, float64(r*half)
	high = first + term
	c, fourth := &t.series, square*square
	series := (c[11] + c[10]*r + (c[9]+c[8]*r)*square) +
		fourth*((c[7]+c[6]*r+(c[5]+c[4]*r)*square)+fourth*(c[3]+c[2]*r+(c[1]+c[0]*r)*square))
	low += k*ln2Low + t.low[i]
	low += base - first + r
	low += first - high + term + math.FMA(r, half, -term)
	return high, low + square*r*series
}

// rounded returns high + low, or NaN if a relative error could change that sum.
func rounded(high, low, relative float64) float64 {
	if r := high + (low + high*relative); r == high+(low-high*relative) {
		return r
	}
	return math.NaN()
}

func (t *logTable) logOne(x, scale, scaleLow float64) float64 {
	if !isPlusNormal(x) {
		return math.NaN()
	}
	high, low := t.logParts(x)
	p := float64(high * scale)
	return rounded(p, math.FMA(high, scale, -p)+high*scaleLow+low*scale, margin)
}

// Log computes natural logarithms times scale + scaleLow. Each result is correctly rounded
// or NaN. The kernel and the portable loop may differ in which results are NaN.
func Log(a, out []float64, scale, scaleLow float64) {
	t, n := logs(), vectorized(len(a))
	if n > 0 && hasAVX512 {
		logAVX512(&out[:n][0], &a[0], n, &t.inverse[0], scale, scaleLow)
	} else if n > 0 {
		logAVX2(&out[:n][0], &a[0], n, lanes(), scale, scaleLow)
	}
	for i := n; i < len(a); i++ {
		out[i] = t.logOne(a[i], scale, scaleLow)
	}
}

// expOne returns e^(x + low), for an argument with the given absolute error. It writes the
// argument as k ln(2)/32 + r.
func (t *expTable) expOne(x, low, inherited float64) float64 {
	if !(math.Abs(x) < 700) {
		return math.NaN()
	}
	const shift = 0x1.8p52 // adding it rounds to an integer
	k := float64(x*(32/math.Ln2)+shift) - shift
	exact, rest := x-k*(ln2High/32), low-k*(ln2Low/32)
	r := exact + rest
	part := r - exact
	rest = (exact - (r - part)) + (rest - part)
	square := r * r
	series := square * (1.0/2 + r*(1.0/6) + square*(1.0/24+r*(1.0/120)+square*(1.0/720+r*(1.0/5040)+square*(1.0/40320))))
	n := int64(k)
	c := t.high[n&31]
	p := float64(c * r)
	high := c + p
	low = (c - high + p) + math.FMA(c, r, -p) + t.low[n&31]*(1+r) + c*(series+rest*(1+r))
	return rounded(high, low, margin+inherited) * math.Float64frombits(uint64(n>>5+1023)<<52)
}

// Exp computes exponentials. Each result is correctly rounded or NaN.
func Exp(a, out []float64) {
	t := exps()
	for i, x := range a {
		out[i] = t.expOne(x, 0, 0)
	}
}

// Pow computes a^b for positive a. Each result is correctly rounded or NaN.
func Pow(a, b, out []float64) {
	l, e := logs(), exps()
	for i, x := range a {
		out[i] = math.NaN()
		if !isPlusNormal(x) || !(math.Abs(b[i]) < 256) {
			continue
		}
		high, low := l.logParts(x)
		p := float64(high * b[i])
		out[i] = e.expOne(p, math.FMA(high, b[i], -p)+low*b[i], math.Abs(b[i])*0x1p-65)
	}
}
