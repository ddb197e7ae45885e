package kernel

import (
	"math/big"
	"testing"

	"pgregory.net/rapid"

	"skein/internal/base/i128"
)

func TestInt128MatchesBig(t *testing.T) {
	word := rapid.OneOf(rapid.Int64(), rapid.SampledFrom([]int64{0, 1, -1, 10, 1 << 62, -1 << 63, 1<<63 - 1}))
	wide := rapid.Custom(func(t *rapid.T) i128.Int {
		if rapid.Bool().Draw(t, "short") {
			return i128.From64(word.Draw(t, "value"))
		}
		return i128.Int{Lo: uint64(word.Draw(t, "low")), Hi: word.Draw(t, "high") >> 1}
	})
	rapid.Check(t, func(t *rapid.T) {
		a, b := wide.Draw(t, "a"), wide.Draw(t, "b")
		x, y := a.Big(), b.Big()
		if back, ok := i128.FromBig(x); !ok || back != a {
			t.Fatalf("%s does not survive", x)
		}
		if a.Cmp(b) != x.Cmp(y) {
			t.Fatalf("order of %s and %s", x, y)
		}
		product := new(big.Int).Mul(x, y)
		if got, exact := a.Mul(b); exact != (product.BitLen() <= 127) && product.BitLen() != 128 || exact && got.Big().Cmp(product) != 0 {
			t.Fatalf("%s * %s = %s (%v)", x, y, got.Big(), exact)
		}
		if b.Hi == 0 && b.Lo != 0 {
			q, r := a.DivMod64(b.Lo)
			if new(big.Int).Quo(x, y).Cmp(q.Big()) != 0 || b.Lo < 1<<63 && new(big.Int).Rem(x, y).Int64() != r {
				t.Fatalf("%s / %s = %s rest %d", x, y, q.Big(), r)
			}
		}
	})
}
