package manifest

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/internal/types/rowid"
	"skein/storage/internal/segment"
)

func TestLocateDenseAgainstLocate(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	dense := 0
	for range 60 {
		var segments []*Entry
		var ids []uint64
		next := rng.Uint64N(2) * (1<<32 - 5000)
		for range 6 {
			s := &Entry{FirstRow: next, Meta: &segment.Meta{Rows: 500 + rng.IntN(3000)}}
			gaps, spared, stray := rng.Uint64N(3), rng.IntN(4), rng.IntN(4) == 0
			var runs []IDRun
			for row := range s.Meta.Rows {
				if runs = AppendID(runs, uint32(row), next); rng.IntN(4) >= spared {
					ids = append(ids, next)
				}
				step := 1 + rng.Uint64N(1+gaps)
				if next += step; stray && step > 1 {
					ids = append(ids, next-1)
				}
			}
			if len(runs) > 1 {
				s.RowIDs = NewRowIDs(runs)
			}
			segments = append(segments, s)
		}
		want, got, set := make([][]uint32, len(segments)), make([][]uint32, len(segments)), rowid.NewSet(ids)
		absent, _ := Locate(nil, segments, ids, func(i int, rows []uint32) { want[i] = slices.Clone(rows) })
		missing, rest, _ := LocateDense(nil, segments, &set, func(i int, rows Rows) { got[i], dense = slices.Collect(rows.All()), dense+1 })
		more, _ := Locate(nil, segments, rest.ToArray(), func(i int, rows []uint32) { got[i] = append(got[i], rows...) })
		missing += more
		if missing != absent || !slices.EqualFunc(got, want, slices.Equal) || !slices.Equal(set.ToArray(), ids) {
			t.Fatalf("the rows differ, or %d ids are missing instead of %d", missing, absent)
		}
	}
	if dense == 0 {
		t.Error("no segment had enough rows")
	}
}

func TestMarksFromBitmaps(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 8))
	for range 100 {
		total := 1 + rng.IntN(1500)
		var byList, byBitmap *DeleteBitmap
		times := make([]uint64, total)
		for range 1 + rng.IntN(4) {
			var rows Rows
			ts, some := 1+rng.Uint64()>>rng.IntN(64)/2, false
			for range rng.IntN(2 * total) {
				rows.Add(rng.IntN(total))
			}
			for row := range rows.All() {
				if some = some || times[row] != 0; times[row] == 0 {
					times[row] = ts
				}
			}
			if byBitmap.HasAny(rows) != some {
				t.Fatalf("HasAny is not %t", some)
			}
			byList, _ = byList.With(total, slices.Collect(rows.All()), ts)
			byBitmap, _ = byBitmap.WithAll(total, rows, ts)
		}
		if byBitmap == nil {
			continue
		}
		pages := DeletePages{}
		if err := ReadDeletePages(byBitmap.Encode(), pages); err != nil {
			t.Fatal(err)
		}
		read, err := AssembleDeleteBitmap(total, pages)
		entry := Entry{Meta: &segment.Meta{Rows: total}, Deletes: read}
		if err != nil || !slices.Equal(entry.DeleteTimes(), times) || !bytes.Equal(byList.Encode(), byBitmap.Encode()) {
			t.Fatalf("the stored times differ: %v", err)
		}
	}
}
