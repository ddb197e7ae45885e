package aggregate

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func TestDeviationMatchesSortedDistances(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	choices := []float64{0, 1, 2, 3, 0.1, -7, 50, 1e17, math.MaxFloat64, -math.MaxFloat64, math.Inf(1), math.Inf(-1)}
	for range 20000 {
		values, kinds := make([]float64, 1+random.IntN(12)), 1+random.IntN(len(choices))
		for i := range values {
			values[i] = choices[random.IntN(kinds)]
		}
		slices.Sort(values)
		numbers := len(values)
		values = append(values, slices.Repeat([]float64{math.NaN()}, random.IntN(3)*random.IntN(3))...)
		median := func(s []float64) float64 { return s[(len(s)-1)/2]/2 + s[len(s)/2]/2 }
		var distances []float64
		for _, x := range values {
			distances = append(distances, math.Abs(x-median(values)))
		}
		slices.Sort(distances)
		out := &columnar.Vector{Type: catalog.Double}
		appendDeviation(out, len(values), numbers, random.IntN(20), func(k int) float64 { return values[k] })
		if got, want := columnar.Values[float64](out)[0], median(distances); cmp.Compare(got, want) != 0 {
			t.Fatalf("%v: got %g, want %g", values, got, want)
		}
	}
}
