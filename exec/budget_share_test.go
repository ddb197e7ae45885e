package exec

import (
	"sync/atomic"
	"testing"

	"skein/columnar"
	"skein/planner"
)

// TestSortsShareABudget merges the sorts of many tablets, as a large ORDER BY does.
func TestSortsShareABudget(t *testing.T) {
	const sorts, rows, limit = 12, 40_000, 6 << 20
	budget, keys := NewBudget("query", limit, nil), []planner.SortKey{{Column: 1}}
	env := (&Env{Budget: budget, SpillDir: t.TempDir(), Spilled: new(atomic.Int64), loading: budget.loadSlots(2)}).withSpill()
	schema, batches := numbered(rows, func(i int) int64 { return int64(i) })
	var parts []Operator
	for range sorts {
		parts = append(parts, must(newSort(&memOp{schema: schema, batches: batches}, keys, env)))
	}
	merged, n := must(newMerge(parts, keys, -1, nil)), int64(0)
	for b := must(merged.Next(t.Context())); b != nil; b = must(merged.Next(t.Context())) {
		for _, key := range columnar.Values[int64](b.Cols[1])[:b.Len] {
			if key != n/sorts {
				t.Fatalf("row %d has key %d", n, key)
			}
			n++
		}
	}
	if err := merged.Close(); err != nil || n != sorts*rows || env.Spilled.Load() == 0 {
		t.Errorf("%d rows, %d bytes spilled, error %v", n, env.Spilled.Load(), err)
	}
	if most := int64(limit + sorts*batchBytes); budget.Peak() > most {
		t.Errorf("%d bytes were held, want at most %d", budget.Peak(), most)
	}
	mustBeEmpty(t, budget)
}

func TestScansShareTheNode(t *testing.T) {
	scan := &planner.TabletScan{Table: newWorld(1).table(), Projection: []int{0, 1}} // 4 MiB a part
	lease := scanLease{root: NewBudget("node", 100<<20, nil)}
	for range 2 {
		for _, want := range []int{4, 2, 1, 1} {
			if got := lease.parts(scan, 4); got != want {
				t.Errorf("%d parts, want %d", got, want)
			}
		}
		lease.release()
	}
}
