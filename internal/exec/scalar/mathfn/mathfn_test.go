package mathfn

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"testing"

	"skein/internal/base/floats"
	"skein/internal/exec/doubledouble"
)

func TestLogarithmsOfPowersAreWhole(t *testing.T) {
	for n := -300; n <= 300; n++ {
		x, _ := strconv.ParseFloat("1e"+strconv.Itoa(n), 64)
		if got := logTo(ln10)(x); got != float64(n) {
			t.Errorf("log(%v) = %v", x, got)
		}
	}
}

func TestPowersAreRoundedOnce(t *testing.T) {
	for _, base := range []float64{1.1, 1.05, -0.97, 2} {
		exact := big.NewRat(1, 1)
		for n := range 100 {
			if want, _ := exact.Float64(); precisePow(base, float64(n)) != want {
				t.Errorf("%v^%d = %v, want %v", base, n, precisePow(base, float64(n)), want)
			}
			exact.Mul(exact, new(big.Rat).SetFloat64(base))
		}
	}
}

func TestFastRoundingEqualsRoundingOfDigits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		x := math.Round(r.NormFloat64()*math.Pow10(r.IntN(16))) / math.Pow10(r.IntN(8))
		places, bias := r.IntN(8), float64(r.IntN(2))/2
		got, _ := roundDouble(x, places, bias)
		if want, _ := roundDigits(x, 64, places, bias); got != want {
			t.Fatalf("%v to %d places with bias %v: %v, want %v", x, places, bias, got, want)
		}
	}
}

func TestFastFunctionsEqualPreciseOnes(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	const n = 100_003
	a, b, out := make([]float64, n), make([]float64, n), make([]float64, n)
	check := func(name string, want func(i int) float64) {
		undecided := 0
		for i, got := range out {
			if math.IsNaN(got) {
				undecided++
			} else if math.Float64bits(got) != math.Float64bits(want(i)) {
				t.Fatalf("%s of %v and %v: %v, want %v", name, a[i], b[i], got, want(i))
			}
		}
		if undecided > n/10 {
			t.Errorf("%s leaves %d of %d values undecided", name, undecided, n)
		}
	}
	for _, draw := range []func() float64{
		func() float64 { return 0.6 + r.Float64() },
		func() float64 { return 1 + r.NormFloat64()/math.Pow10(2+r.IntN(14)) },
		func() float64 { return float64(1 + r.IntN(5000)) },
		func() float64 { return math.Exp(r.Float64()*1380 - 690) },
	} {
		for i := range a {
			a[i] = draw()
			b[i] = r.NormFloat64() * 9 / (1 + math.Abs(math.Log(a[i])))
		}
		for _, base := range []doubledouble.Float{{Hi: 1}, doubledouble.Ln2, ln10} {
			scale := doubledouble.Of(1).Div(base)
			floats.Log(a, out, scale.Hi, scale.Lo)
			check("log", func(i int) float64 { return logTo(base)(a[i]) })
		}
		powers(a, b, out)
		check("power", func(i int) float64 { return precisePow(a[i], b[i]) })
		for i := range a {
			a[i] = math.Log(a[i])
		}
		floats.Exp(a, out)
		check("exp", func(i int) float64 { return preciseExp(doubledouble.Of(a[i])) })
	}
}
