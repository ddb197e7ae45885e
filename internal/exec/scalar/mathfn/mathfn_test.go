package mathfn

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"testing"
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
