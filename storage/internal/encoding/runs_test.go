package encoding

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// The lengths cross the words of the bitmap, and the stack has the words of earlier calls.
func TestRunsOfEveryLength(t *testing.T) {
	rng, s := rand.New(rand.NewPCG(1, 1)), new(stack)
	for n := 1; n <= 200; n++ {
		values := make([]int64, n)
		for i := 1; i < n; i++ {
			values[i] = values[i-1] + rng.Int64N(4)/3<<rng.IntN(64)
		}
		ends := s.findRuns(values)
		lengths, distinct := make([]int64, ends.count()), make([]int64, ends.count())
		ends.split(values, lengths, distinct)
		s.release(0)
		var expanded []int64
		for run, length := range lengths {
			expanded = append(expanded, slices.Repeat(distinct[run:run+1], int(length))...)
		}
		if !slices.Equal(expanded, values) || !slices.Equal(distinct, slices.Compact(slices.Clone(values))) {
			t.Fatalf("%v has the runs %v of %v", values, lengths, distinct)
		}
	}
}
