package aggregate

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
)

func TestSuperaccumulatorRoundsOnce(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 400 {
		var s superaccumulator
		exact, values := new(big.Float).SetPrec(2200), make([]float64, 1+r.IntN(12))
		change := func(x float64, count int64) {
			s.add(x, count)
			want, _ := exact.Add(exact, big.NewFloat(x*float64(count))).Float64()
			if got := s.rounded(); got != want {
				t.Fatalf("the sum of some of %v is %g, want %g", values, got, want)
			}
		}
		least, spread := []int{-1126, -60, 960, -1126}[round%4], []int{60, 110, 12, 2098}[round%4]
		for i := range values { // Few bits make ties likely.
			values[i] = math.Ldexp(float64((r.Int64N(1<<54-1)-1<<53+1)>>r.IntN(2)/(1<<r.IntN(54))), least+r.IntN(spread))
			change(values[i], 1)
		}
		for _, x := range values {
			change(x, -1)
		}
	}
}

func TestSuperaccumulatorForgetsInfinities(t *testing.T) {
	var s superaccumulator
	inf, nan := math.Inf(1), math.NaN()
	for i, step := range []struct {
		x     float64
		count int64
		want  float64
	}{{2, 1, 2}, {inf, 1, inf}, {-inf, 1, nan}, {inf, -1, -inf}, {nan, 1, nan}, {-inf, -1, nan}, {nan, -1, 2}} {
		s.add(step.x, step.count)
		if got := s.rounded(); got != step.want && !(math.IsNaN(got) && math.IsNaN(step.want)) {
			t.Errorf("step %d gives %g, want %g", i, got, step.want)
		}
	}
}
