package agg

import (
	"slices"
	"strings"
	"testing"

	"skein/internal/exec/mem"
	"skein/internal/exec/vectest"
)

// TestTextRanksMatchASort has strings with long common prefixes, and with zeros where others end.
func TestTextRanksMatchASort(t *testing.T) {
	pieces := []string{"\x00", "\x00\x00\x00\x00\x00", "a", "\xff", strings.Repeat("a", 7), strings.Repeat("a", 70), strings.Repeat("\x00", 150)}
	for seed := range uint64(60) {
		g, budget := vectest.NewGenerator(seed), mem.NewBudget("query", 0, nil)
		lists := &valueLists{acct: budget.Account("test")}
		pool, texts := newTextPool(lists.acct), make([]string, 1+g.IntN(200))
		vectest.Must(0, lists.reserve(1))
		for i := range texts {
			texts[i] = strings.Repeat("common", int(seed%3*seed))
			for range g.IntN(5) {
				texts[i] += pieces[g.IntN(len(pieces))]
			}
			vectest.Must(0, lists.addAll(0, []int64{vectest.Must(pool.add([]byte(texts[i])))}))
		}
		slices.Sort(texts)
		vectest.Must(0, pool.start(lists, 0))
		for _, rank := range g.Perm(len(texts)) {
			if got := vectest.Must(pool.nth(rank)); string(got) != texts[rank] {
				t.Fatalf("seed %d, rank %d: got %q, want %q", seed, rank, got, texts[rank])
			}
		}
		pool.free()
		lists.free()
		vectest.MustBeEmpty(t, budget)
	}
}
