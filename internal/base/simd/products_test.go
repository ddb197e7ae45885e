package simd

import (
	"math/rand/v2"
	"testing"
)

func TestSumProductsRoundsLikeOneLoop(t *testing.T) {
	bothWays(t, checkProducts[float32, float32])
	bothWays(t, checkProducts[float32, float64])
	bothWays(t, checkProducts[float64, float32])
	bothWays(t, checkProducts[float64, float64])
}

func checkProducts[X, Y float32 | float64](t *testing.T, r *rand.Rand) {
	var x [4][]X
	var y [4][]Y
	var got, want [4]Products
	shortest := r.IntN(30)
	for k := range x {
		for i := range shortest + r.IntN(6) {
			x[k], y[k] = append(x[k], X(r.NormFloat64())), append(y[k], Y(r.ExpFloat64()))
			a, b, s := float64(x[k][i]), float64(y[k][i]), want[k]
			want[k] = Products{s.XX + a*a, s.YY + b*b, s.XY + a*b, s.DD + (a-b)*(a-b)}
		}
	}
	if SumProducts(&got, &x, &y); got != want {
		t.Fatalf("%v and %v give %v, want %v", x, y, got, want)
	}
}
