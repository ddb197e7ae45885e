package manifest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"skein/internal/types/rowid"
)

func TestRowIDForms(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, tc := range []struct {
		kept   float64
		bitmap bool
	}{{0.001, false}, {0.03, true}, {0.5, true}, {0.95, true}, {0.999, false}} {
		const first, span = 1<<32 - 5000, 20_000 // across the 32-bit halves of a rowid.Set
		var ids []uint64
		var runs []IDRun
		for id := uint64(first); id < first+span; id++ {
			if rng.Float64() < tc.kept {
				runs, ids = AppendID(runs, uint32(len(ids)), id), append(ids, id)
			}
		}
		r := NewRowIDs(runs)
		if (r.words != nil) != tc.bitmap || !slices.Equal(r.Runs(), runs) {
			t.Fatalf("%+v: wrong form or runs", tc)
		}
		for id := ids[0]; id < first+span+100; id++ {
			want, exists := slices.BinarySearch(ids, id)
			if row, ok := r.row(id, len(ids)); ok != exists || (ok && (row != want || r.id(row) != id)) {
				t.Fatalf("%+v: id %d is row %d (%t), want %d (%t)", tc, id, row, ok, want, exists)
			}
		}
		set := rowid.NewSet(ids)
		var got []uint64
		for chunk := range rowid.Chunks(&set, 7) {
			if len(chunk) != min(7, len(ids)-len(got)) {
				t.Fatalf("%+v: a chunk of %d ids", tc, len(chunk))
			}
			got = append(got, chunk...)
		}
		if !slices.Equal(got, ids) {
			t.Fatalf("%+v: the set has other ids", tc)
		}
	}
}
