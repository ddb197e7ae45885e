package i128

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestScaledFloatIsTheNearest(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for scale := range 39 {
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
		check := func(n *big.Int) {
			a, ok := FromBig(n)
			if want, _ := new(big.Rat).SetFrac(n, unit).Float64(); ok && (a.ScaledFloat(scale) != want || a.Neg().ScaledFloat(scale) != -want) {
				t.Fatalf("%v / 10^%d is %v, want %v", n, scale, a.ScaledFloat(scale), want)
			}
		}
		for range 1000 {
			n := Int{r.Uint64(), r.Int64()}.Big()
			check(n.Rsh(n, r.UintN(128)))
			// An odd number of 54 bits lies between two doubles.
			tie := new(big.Int).Mul(big.NewInt(1<<53|r.Int64N(1<<53)|1), unit)
			tie.Rsh(tie.Lsh(tie, 70), r.UintN(160))
			for _, step := range []int64{-1, 1, 1} {
				check(tie.Add(tie, big.NewInt(step)))
			}
		}
	}
}

func TestFloatDigitsAreThoseOfTheText(t *testing.T) {
	r, served := rand.New(rand.NewPCG(3, 4)), 0
	values := []float64{0, math.Inf(1), math.NaN(), math.SmallestNonzeroFloat64, math.MaxFloat64}
	for range 5000 {
		power := math.Pow10(r.IntN(50) - 30)
		values = append(values, r.NormFloat64()*power, power, math.Nextafter(power, 0),
			math.Ldexp(float64(r.Int64N(1<<r.IntN(54))), -r.IntN(30))) // The last has ties.
	}
	for _, f := range values {
		for _, digits := range []int{6, 15} {
			n, scale, ok := FloatDigits(f, digits)
			if !ok {
				continue
			}
			served++
			want, _ := new(big.Rat).SetString(strconv.FormatFloat(f, 'e', digits-1, 64))
			if got := new(big.Rat).SetFrac(big.NewInt(n), Pow10[scale].Big()); got.Cmp(want) != 0 {
				t.Fatalf("%v to %d digits is %v, want %v", f, digits, got, want)
			}
		}
	}
	if served < len(values) {
		t.Errorf("only %d of %d were converted", served, 2*len(values))
	}
}
