package sorted

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPatchReversesChanges(t *testing.T) {
	order, random := By(func(e [2]int) int { return e[0] }), rand.New(rand.NewPCG(1, 2))
	list := func() (list [][2]int) {
		for key := range random.IntN(12) {
			if value := random.IntN(3); value > 0 {
				list = append(list, [2]int{key, value})
			}
		}
		return list
	}
	for range 2000 {
		before, after := list(), list()
		var removed []int
		var put [][2]int
		for i, j := range order.Changes(before, after) {
			if i >= 0 && slices.Contains(after, before[i]) {
				t.Fatalf("%v is unchanged from %v to %v", before[i], before, after)
			}
			if j < 0 || i >= 0 && random.IntN(2) == 0 {
				removed = append(removed, before[i][0])
			}
			if j >= 0 {
				put = append(put, after[j])
			}
		}
		if got := order.Patch(before, removed, put); !slices.Equal(got, after) || Same(got, before) != slices.Equal(before, after) {
			t.Fatalf("%v without %v and with %v is %v, want %v", before, removed, put, got, after)
		}
	}
}
