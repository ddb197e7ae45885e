package kernel

import (
	"math/rand/v2"
	"testing"

	"skein/internal/base/i128"
)

func TestRoundedDivisionEqualsRoundTo(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		digits, mode := r.IntN(19), RoundMode(r.IntN(4))
		d := newRoundedDivision(uint64(i128.Pow10Int64[digits]), mode)
		x := r.Int64N(2e18) - 1e18
		x -= x % (5 * i128.Pow10Int64[r.IntN(18)]) * r.Int64N(2)
		if got, want := i128.From64(d.short(x)), RoundTo(i128.From64(x), digits, mode); got != want {
			t.Fatalf("%d without %d digits in mode %d: %v, want %v", x, digits, mode, got, want)
		}
		wide := i128.Mul64(x, r.Int64()>>r.IntN(64))
		if got, want := d.long(wide), RoundTo(wide, digits, mode); got != want {
			t.Fatalf("%v without %d digits in mode %d: %v, want %v", wide, digits, mode, got, want)
		}
	}
}
