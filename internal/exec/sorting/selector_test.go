package sorting

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vectest"
	"skein/planner"
)

func TestSelectorEqualsSorting(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	acct := new(mem.Account)
	for name, value := range map[string]func() int64{
		"all of the range": func() int64 { return int64(random.Uint64()) },
		"one value":        func() int64 { return 7 },
		"three values":     func() int64 { return []int64{math.MinInt64, 0, math.MaxInt64}[random.IntN(3)] },
		"skewed":           func() int64 { return random.Int64() >> random.IntN(64) },
		"one outlier":      func() int64 { return random.Int64N(50_000) | int64(random.IntN(20_000)/19_999)<<62 },
	} {
		values := make([]int64, 10*threshold.SelectionRows.Int())
		rows := make([]int32, len(values))
		for i := range values {
			values[i], rows[i] = value(), int32(i)
		}
		store := vectest.Must(rowstore.New(vectest.Schema(catalog.BigInt), acct))
		v := &columnar.Vector{Type: catalog.BigInt, Len: len(values), Data: columnar.Bytes(values)}
		if err := store.Append([]*columnar.Vector{v}, rows, len(rows)); err != nil {
			t.Fatal(err)
		}
		s := NewSelector(store.Cols[0], planner.SortKey{}, acct)
		for _, n := range []int{threshold.SelectionRows.Int() + 1, 1, len(rows), 2 * threshold.RadixRows.Int(), 2*threshold.RadixRows.Int() + 1, 700} {
			want := slices.Sorted(slices.Values(values[:n]))
			for _, ranks := range []int{1, maxSelections + 1} {
				if err := s.Load(rows[:n], ranks); err != nil {
					t.Fatal(err)
				}
				for _, rank := range []int{n / 2, 0, n - 1, n / 3, min(n/3+1, n-1), random.IntN(n)} {
					if got := values[s.Nth(rank)]; got != want[rank] {
						t.Errorf("%s: rank %d of %d is %d, want %d", name, rank, n, got, want[rank])
					}
				}
			}
		}
	}
}
