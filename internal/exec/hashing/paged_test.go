package hashing

import (
	"math"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vectest"
)

// The keys are first close together, then in distant runs, and at last scattered.
func TestGroupsKeepTheirIDsFromArrayToPagesToHash(t *testing.T) {
	random, budget := rand.New(rand.NewPCG(1, 2)), mem.NewBudget("query", 0, nil)
	acct := budget.Account("test")
	defer acct.Close()
	g := vectest.Must(NewGrouper(vectest.Schema(catalog.BigInt), []int{0}, acct))
	table, want := g.table.(*groupTable), map[any]int32{}
	starts := []int64{-700, math.MinInt64, math.MaxInt64 - 2999, 1 << 40, 5000}
	for round, phase := range "aapppppphh" {
		b, keys := vectest.Must(columnar.NewBuilder(catalog.BigInt)), make([]any, 2000)
		for i := range keys {
			key := starts[0] + random.Int64N(3000)
			if phase == 'p' {
				key = starts[(round+i/500)%len(starts)] + int64(i%500*6) + random.Int64N(6)
			} else if phase == 'h' {
				key = starts[i%len(starts)] + random.Int64N(3000)
			}
			if i%97 == 50 && round > 2 {
				b.AppendNull()
			} else {
				columnar.AppendFixed(b, key)
				keys[i] = key
			}
		}
		batch := &columnar.Batch{Len: len(keys), Cols: []*columnar.Vector{b.Finish()}}
		ids := vectest.Must(g.Assign(batch, func(int) error { return nil }))
		for i, key := range keys {
			if _, known := want[key]; !known {
				want[key] = int32(len(want))
			}
			if ids[i] != want[key] {
				t.Fatalf("round %d: key %v has group %d, want %d", round, key, ids[i], want[key])
			}
		}
		found := make([]int32, len(keys))
		table.Find(g.coder, found)
		for i, key := range keys {
			if found[i] != want[key] {
				t.Fatalf("round %d: key %v is found in group %d, want %d", round, key, found[i], want[key])
			}
		}
		if (table.pages != nil) != (phase == 'p') || (table.hash != nil) != (phase == 'h') {
			t.Fatalf("round %d is not in phase %c", round, phase)
		}
	}
}

// A worker's scan skips the segments of the others, and a shard gets short runs from all workers.
func TestDistantRunsGetPages(t *testing.T) {
	for _, run := range []int{100, 2000} {
		g := vectest.Must(NewGrouper(vectest.Schema(catalog.BigInt), []int{0}, &mem.Account{}))
		for i, start := range []int64{0, 100_000, 0} {
			keys := vectest.Ints(catalog.BigInt, run, func(row int) int64 { return start + int64(row/2) })
			ids := vectest.Must(g.Assign(&columnar.Batch{Len: run, Cols: []*columnar.Vector{keys}}, func(int) error { return nil }))
			for row, id := range ids {
				if int(id) != i%2*run/2+row/2 {
					t.Fatalf("row %d of batch %d is in group %d", row, i, id)
				}
			}
		}
		if g.table.(*groupTable).pages == nil {
			t.Errorf("runs of %d rows have no pages", run)
		}
	}
}
