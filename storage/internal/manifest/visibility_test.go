package manifest

import (
	"math/rand/v2"
	"testing"

	"skein/storage/internal/segment"
)

func TestSelectorAgreesWithSingleRows(t *testing.T) {
	rng, selector := rand.New(rand.NewPCG(1, 2)), Selector{}
	for range 500 {
		rows, deleteOneIn := 1+rng.IntN(3000), 1<<rng.IntN(13)
		runs := []CommitRun{{TS: 1 + rng.Uint64N(3)}}
		var marks []Tombstone
		for row := range uint32(rows) {
			if row > 0 && rng.IntN(700) == 0 {
				runs = append(runs, CommitRun{Row: row, TS: 1 + rng.Uint64N(3)})
			}
			if rng.IntN(deleteOneIn) == 0 {
				marks = append(marks, Tombstone{row, 3 + rng.Uint64N(3)})
			}
		}
		s := NewEntry(1, &segment.Meta{Rows: rows}, 0, runs)
		s.Deletes = NewDeleteBitmap(rows, marks)
		ts, from := 1+rng.Uint64N(5), rng.IntN(rows)
		to := from + 1 + rng.IntN(rows-from)
		visible, n := selector.Visible(s, ts, from, to)
		for i := range max(to-from, 64*len(visible)) {
			want := from+i < to && s.Visible(from+i, ts)
			if got := visible == nil || visible[i/64]>>(i%64)&1 == 1; got != want {
				t.Fatalf("row %d of [%d, %d) at %d: visible is %t", from+i, from, to, ts, got)
			}
			if want {
				n--
			}
		}
		if n != 0 {
			t.Fatalf("the count of [%d, %d) at %d is off by %d", from, to, ts, n)
		}
	}
}
