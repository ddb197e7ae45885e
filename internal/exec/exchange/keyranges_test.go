package exchange

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/keyrange"
)

func TestRowsGoToTheOwnerOfTheirRange(t *testing.T) {
	key := rapid.OneOf(rapid.Int64Range(-300, 300), rapid.Int64(), rapid.SampledFrom([]int64{math.MinInt64, math.MaxInt64}))
	rapid.Check(t, func(t *rapid.T) {
		bounds := slices.Compact(slices.Sorted(slices.Values(rapid.SliceOfN(key, 0, 9).Draw(t, "bounds"))))
		m, keys := &keyrange.Map{Bounds: bounds, Owners: []int32{0}}, rapid.SliceOfN(key, 8, 8).Draw(t, "keys")
		for i, bound := range bounds {
			m.Owners, keys = append(m.Owners, int32(i+1)), append(keys, bound-1, bound)
		}
		if rapid.Bool().Draw(t, "in long runs") {
			keys = slices.Sorted(slices.Values(slices.Repeat(keys, 40)))
		}
		valid := append([]byte{0b11110101}, slices.Repeat([]byte{255}, len(keys)/8)...)
		v := &columnar.Vector{Type: catalog.BigInt, Len: len(keys), Data: columnar.Bytes(keys), Valid: valid}
		parts := newDivider(Partitioning{Keys: []int{0}, Ranges: m}).divide(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len}, nil)
		for row, k := range keys {
			want := 0
			for !v.IsNull(row) && want < len(bounds) && bounds[want] <= k {
				want++
			}
			if int(parts[row]) != want {
				t.Fatalf("row %d with key %d goes to %d, want %d", row, k, parts[row], want)
			}
		}
	})
}
