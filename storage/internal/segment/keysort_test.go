package segment

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/vectortest"
)

func TestSortKeysIsStable(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		n, varying := 1+r.IntN(2000), int64(r.Uint64()>>r.IntN(65)<<r.IntN(64))
		first, second, want := make([]int64, n), make([]int64, n), make([]int32, n)
		for i := range n {
			first[i], second[i], want[i] = int64(r.Uint64())&varying, r.Int64N(5), int32(i)
		}
		keys := catalog.EncodeKeys([]*columnar.Vector{vectortest.Ints(first...), vectortest.Ints(second...)}, n)
		slices.SortStableFunc(want, func(a, b int32) int { return bytes.Compare(keys.Key(int(a)), keys.Key(int(b))) })
		if !slices.Equal(sortKeys(keys, func() {}), want) {
			t.Fatalf("%d keys whose bits %x vary are out of order", n, varying)
		}
	}
}
