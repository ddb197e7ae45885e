package i128

import (
	"math/big"
	"math/rand/v2"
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
