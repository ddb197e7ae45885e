package aggregate

import (
	"math/rand/v2"
	"testing"
)

func TestPresortKeepsTheSortedOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 60 {
		means, weights := 1<<(round/2), 1+round%2
		var want [maxCentroids]centroid
		for i := range want {
			want[i] = centroid{float64(r.IntN(means)), float64(1 + r.IntN(weights))}
		}
		got := want
		sortCentroids(want[:])
		if presort(&got); weights > 1 {
			sortCentroids(got[:])
		}
		if got != want {
			t.Errorf("the order differs with %d means and %d weights", means, weights)
		}
	}
}
