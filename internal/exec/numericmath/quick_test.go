package numericmath

import (
	"math/rand/v2"
	"testing"

	"skein/internal/types/numeric"
)

func TestQuickResultsEqualWideOnes(t *testing.T) {
	const rounds = 5000
	for name, f := range map[string]struct {
		quick func(numeric.Value, int) (numeric.Value, bool)
		wide  func(numeric.Value, int) numeric.Value
	}{"sqrt": {quickSqrt, wideSqrt}, "exp": {quickExp, wideExp}, "ln": {quickLn, wideLn}} {
		random, decided := rand.New(rand.NewPCG(1, 2)), 0
		factor := func() numeric.Value { return numeric.FromInt64(1+random.Int64()>>(1+random.IntN(62)), random.IntN(22)) }
		for range rounds {
			x := factor().Times(factor())
			if name == "exp" && random.IntN(2) == 0 {
				x = x.Neg()
			}
			for scale := len(powersOfTen); scale >= 0; scale-- { // The greatest scale that succeeds is the hardest.
				got, ok := f.quick(x, scale)
				if !ok {
					continue
				}
				if want := f.wide(x, scale); got.String() != want.String() {
					t.Fatalf("%s(%s) = %s, want %s", name, x, got, want)
				}
				decided++
				break
			}
		}
		if decided < rounds/2 {
			t.Errorf("%s decided only %d of %d", name, decided, rounds)
		}
	}
}

func TestOrdinaryValuesAllocateNothing(t *testing.T) {
	x, y := numeric.FromInt64(1234, 2), numeric.FromInt64(15, 1)
	if n := testing.AllocsPerRun(1, func() {
		_, _ = Sqrt(x)
		_, _ = Exp(x)
		_, _ = Ln(x)
		_, _ = Log10(x)
		_, _ = Power(x, y)
		_, _ = Power(x, numeric.FromInt64(-3, 0))
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
