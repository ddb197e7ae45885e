package merge

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMergerMatchesStableSort(t *testing.T) {
	type item struct{ key, input int }
	byKey := func(a, b item) int { return cmp.Compare(a.key, b.key) }
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 1))
		keys, coarseness := 1+r.IntN(100), 1+r.IntN(20)
		// The largest keys have the prefix of an input that has ended.
		prefix := func(it item) uint64 { return math.MaxUint64 - uint64((keys-1-it.key)/coarseness) }
		inputs := make([][]item, r.IntN(12))
		for i := range inputs {
			for range r.IntN(40) {
				inputs[i] = append(inputs[i], item{r.IntN(keys), i})
			}
			slices.SortFunc(inputs[i], byKey)
		}
		want := slices.Concat(inputs...)
		slices.SortStableFunc(want, byKey)

		current := func(i int) (uint64, bool) {
			if len(inputs[i]) == 0 {
				return 0, false
			}
			return prefix(inputs[i][0]), true
		}
		m := NewMerger(len(inputs), current, func(i, j int) int { return byKey(inputs[i][0], inputs[j][0]) })
		var got []item
		for i, ok := m.Min(); ok; i, ok = m.Min() {
			got, inputs[i] = append(got, inputs[i][0]), inputs[i][1:]
			if p, ok := current(i); ok {
				m.Advance(p)
			} else {
				m.Remove()
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}
