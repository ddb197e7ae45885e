package sorting

import (
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
)

// TestSortsShareABudget merges the sorts of many tablets, as a large ORDER BY does.
func TestSortsShareABudget(t *testing.T) {
	const sorts, rows, limit = 12, 40_000, 6 << 20
	budget, keys := mem.NewBudget("query", limit, nil), []planner.SortKey{{Column: 1}}
	env := operator.WithLoadSlots(&operator.Env{Budget: budget, SpillDir: t.TempDir(), Spilled: new(atomic.Int64)}, mem.LoadSlots(budget, 2)).Shared()
	schema, batches := exectest.Numbered(rows, func(i int) int64 { return int64(i) })
	var parts []operator.Operator
	for range sorts {
		parts = append(parts, vectest.Must(NewSort(&exectest.Source{Output: schema, Batches: batches}, keys, env)))
	}
	merged, n := vectest.Must(NewMerge(parts, keys, -1, nil)), int64(0)
	for b := vectest.Must(merged.Next(t.Context())); b != nil; b = vectest.Must(merged.Next(t.Context())) {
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
	if most := int64(limit + sorts*vec.BatchBytes); budget.Peak() > most {
		t.Errorf("%d bytes were held, want at most %d", budget.Peak(), most)
	}
	vectest.MustBeEmpty(t, budget)
}

func TestSortSpills(t *testing.T) {
	testtier.Sequential(t)
	schema := vectest.Schema(catalog.BigInt, catalog.Text, catalog.Integer)
	for seed := range uint64(4) {
		g := vectest.NewGenerator(seed)
		g.Distinct = 1 << 12
		batches := g.Batches(schema, 40000)
		keys := []planner.SortKey{{Column: 0, Descending: seed%2 == 0}, {Column: 1}}
		run := func(env *operator.Env) []vectest.Row {
			op := vectest.Must(NewSort(&exectest.Source{Output: schema, Batches: batches}, keys, env))
			rows := exectest.Drain(t, op)
			vectest.MustBeEmpty(t, env.Budget)
			if operator.CanSpill(env) && (len(op.(*sortOp).runs) < 2 || operator.SpillSpace(env).Used() != 0) {
				t.Error("nothing was spilled, or it was not removed")
			}
			return rows
		}
		small := (&operator.Env{Budget: mem.NewBudget("query", 400<<10, nil), SpillDir: t.TempDir()}).Shared()
		got, want := run(small), run(&operator.Env{Budget: mem.NewBudget("query", 0, nil)})
		if len(got) != len(want) {
			t.Fatalf("%d rows instead of %d", len(got), len(want))
		}
		for i := range want {
			if got[i].Text() != want[i].Text() {
				t.Fatalf("row %d is %s instead of %s", i, got[i].Text(), want[i].Text())
			}
		}
	}
}

func TestSortMergesManyRuns(t *testing.T) {
	schema, batches := exectest.Numbered(60000, func(i int) int64 { return int64(i % 5) })
	keys := []planner.SortKey{{Column: 1}}
	want := vectest.ExactTexts(exectest.Drain(t, vectest.Must(NewSort(&exectest.Source{Output: schema, Batches: batches}, keys, &operator.Env{}))))
	schema, batches = exectest.Numbered(60000, func(i int) int64 { return int64(i % 5) })
	env := (&operator.Env{Budget: mem.NewBudget("query", 64<<10, nil), SpillDir: t.TempDir()}).Shared()
	got := exectest.Drain(t, vectest.Must(NewSort(&exectest.Source{Output: schema, Batches: batches}, keys, env)))
	vectest.EqualTexts(t, vectest.ExactTexts(got), want)
	vectest.MustBeEmpty(t, env.Budget)
}

// TestSortMergesSmallRuns sorts rows by a key that many have while there is never room
// for more than one batch: a run each. Rows are not written again for every few of them.
func TestSortMergesSmallRuns(t *testing.T) {
	testtier.Sequential(t)
	keys := []planner.SortKey{{Column: 0}}
	sorted := func(size int) ([]string, int64) {
		schema, batches := exectest.NumberedBy(size, 40000, func(i int) int64 { return int64(i * 7 % 50) })
		env := (&operator.Env{Budget: mem.NewBudget("query", 64<<10, nil), SpillDir: t.TempDir(), Spilled: new(atomic.Int64)}).Shared()
		other := env.Budget.Account("another operator")
		mem.Charge(other, 64<<10)
		got := vectest.ExactTexts(exectest.Drain(t, vectest.Must(NewSort(&exectest.Source{Output: schema, Batches: batches}, keys, env))))
		other.Close()
		vectest.MustBeEmpty(t, env.Budget)
		return got, env.Spilled.Load()
	}
	want, once := sorted(1000) // 40 runs, merged at once
	got, often := sorted(40)
	vectest.EqualTexts(t, got, want)
	if often > 7*once {
		t.Errorf("1000 runs wrote %d bytes, 40 runs %d", often, once)
	}
}
