package i128

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

// roundedQuotient is a * 10^shift / b, rounded half away from zero.
func roundedQuotient(a *big.Int, shift int, b *big.Int) (Int, bool) {
	power := func(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
	a, b = new(big.Int).Mul(a, power(max(shift, 0))), new(big.Int).Mul(b, power(max(-shift, 0)))
	q, r := new(big.Int).QuoRem(a, b, new(big.Int))
	if r.Lsh(r, 1).CmpAbs(b) >= 0 {
		q.Add(q, big.NewInt(int64(a.Sign()*b.Sign())))
	}
	return FromBig(q)
}

func TestWideMatchesBig(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	word := func() uint64 {
		return []uint64{0, 1, 5, 1 << 63, 1<<63 - 1, 1<<64 - 1, random.Uint64(), random.Uint64() >> random.IntN(64)}[random.IntN(8)]
	}
	draw := func() Int {
		x := []Int{{word(), 0}, {word(), int64(word() >> 1)}, Pow10[random.IntN(len(Pow10))]}[random.IntN(3)]
		if random.IntN(2) == 0 {
			return x.Neg()
		}
		return x
	}
	for range 50_000 {
		a, b, c, d, shift := draw(), draw(), draw(), draw(), random.IntN(100)-40
		w, exact := Product(a, b), new(big.Int).Mul(a.Big(), b.Big())
		if carry := int64(word()) >> 1; random.IntN(2) == 0 {
			w = w.Add(WithCarry(c, carry))
			exact.Add(exact, c.Big()).Add(exact, new(big.Int).Lsh(big.NewInt(carry), 128))
		}
		want, fits := roundedQuotient(exact, -max(shift, 0), big.NewInt(1))
		if got, ok := w.Round(max(shift, 0)); ok != fits || ok && got != want {
			t.Fatalf("%s without %d digits is %s (%v), want %s (%v)", exact, shift, got.Big(), ok, want.Big(), fits)
		}
		if d.IsZero() {
			continue
		}
		want, fits = roundedQuotient(exact, shift, d.Big())
		if got, ok := w.Quotient(shift, d); ok != fits || ok && got != want {
			t.Fatalf("%s * 10^%d / %s is %s (%v), want %s (%v)", exact, shift, d.Big(), got.Big(), ok, want.Big(), fits)
		}
	}
}
