package storage

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skein/internal/base/keyrange"
	"skein/storage/internal/vectortest"
)

func TestKeyFilterSelectsExactlyItsRows(t *testing.T) {
	l := newTimeline(t, Options{})
	tab, rng := l.tablet(1), rand.New(rand.NewPCG(1, 1))
	const rows = 20_000
	stored := slices.Concat(vectortest.Sequence(0, rows), vectortest.Sequence(3*rows, rows))
	l.upsert(tab, stored[:rows]...)
	l.upsert(tab, stored[rows:]...)
	before := l.after(time.Second)
	l.upsert(tab, slices.DeleteFunc(slices.Clone(stored), func(int64) bool { return rng.IntN(50) > 0 })...)
	for _, ts := range []uint64{before, l.after(time.Second)} {
		snapshot := mustSnapshot(t, tab, ts)
		defer snapshot.Release()
		if runs := snapshot.KeyRuns(0); len(runs) != 2 || runs[0].High != rows-1 || runs[1].Low != 3*rows {
			t.Errorf("the runs are %v", runs)
		}
		for n := range 40 {
			f := &keyrange.Filter{Set: keyrange.Set{First: n%2 == 0}}
			for range n {
				f.Bounds = append(f.Bounds, rng.Int64N(5*rows))
			}
			f.Bounds = slices.Compact(slices.Sorted(slices.Values(f.Bounds)))
			scanners, err := snapshot.Scan(ScanOptions{Columns: []int{0}, Keys: f, Parallelism: 2})
			if err != nil {
				t.Fatal(err)
			}
			var want []int64
			for _, key := range stored {
				if f.HasRange(f.Bounds.Find(key)) {
					want = append(want, key+1e6)
				}
			}
			if got := slices.Sorted(slices.Values(keysOf(t, scanners, func() {}))); !slices.Equal(got, want) {
				t.Fatalf("%v selects %d keys, want %d", f, len(got), len(want))
			}
		}
	}
}

func TestKeyRunsEndInsideBlocks(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	l.upsert(tab, slices.Concat(vectortest.Sequence(0, 19_000), vectortest.Sequence(90_000, 19_000))...)
	snapshot := mustSnapshot(t, tab, l.after(time.Second))
	defer snapshot.Release()
	if runs := snapshot.KeyRuns(0); len(runs) != 2 || runs[0].High < 19_000-pieceRows || runs[1].Low > 90_000+pieceRows {
		t.Errorf("the runs are %v", runs)
	}
}
