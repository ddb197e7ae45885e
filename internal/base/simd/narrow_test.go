package simd

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestNarrow(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rand.Rand) {
		values := make([]int64, r.IntN(50))
		for i := range values {
			values[i] = int64(r.Uint64()) >> r.IntN(64)
		}
		checkNarrow[uint8](t, values)
		checkNarrow[int16](t, values)
		checkNarrow[int32](t, values)
	})
}

func checkNarrow[T Integer](t *testing.T, values []int64) {
	const guard = 40
	got, want := make([]T, len(values)+guard), make([]T, len(values)+guard)
	for i, value := range values {
		want[i] = T(value)
	}
	if Narrow(got, values); !slices.Equal(got, want) {
		t.Fatalf("%v become %v, want %v", values, got, want)
	}
}
