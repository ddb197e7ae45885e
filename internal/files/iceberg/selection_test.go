package iceberg

import (
	"encoding/binary"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/lakescan"
	"skein/planner"
)

func longBound(n int) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(n)) }

func TestOnlyNeededManifestsAreReadOnce(test *testing.T) {
	t := newTestTable(test)
	for part := range 3 {
		t.add(1, 1, int64(part), t.data(1, 2, 3))
		t.list[part].Partitions = &[]fieldSummary{{Lower: new(longBound(part)), Upper: new(longBound(part))}}
	}
	t.add(2, 0, nil, t.equality(2))
	t.add(2, 1, int64(1), t.equality(3))
	t.check(os.Remove(storePath(t.list[0].Path)))
	cache := lake.NewCache(64 << 20)
	for _, gone := range []int{1, 2} {
		t.commit()
		s, err := t.snapshot(nil)
		t.check(err)
		table, err := lakescan.NewTable(s, cache)
		t.check(err)
		s, err = table.Select(t.Context(), lake.Demand{}, []int{0, 1}, planner.Equal(planner.ColumnOf(table.Schema, 1), &planner.Literal{Value: int64(1), DataType: catalog.BigInt}))
		t.check(err)
		if rows := laketest.Rows(t, t.store, s); !slices.Equal(rows, []string{"1|1"}) || s.Skipped != 2 {
			t.Errorf("got %v, and %d skipped files", rows, s.Skipped)
		}
		t.check(os.Remove(storePath(t.list[gone].Path)))
	}
}

func TestDistantDeletesAreNotRead(test *testing.T) {
	t := newTestTable(test)
	bounded := func(f contentFile, low, high int, nulls int64) contentFile {
		f.Lower, f.Upper, f.Nulls = byField[[]byte]{{1, longBound(low)}}, byField[[]byte]{{1, longBound(high)}}, byField[int64]{{1, nulls}}
		return f
	}
	distant := bounded(t.equality(3), 3, 3, 0)
	t.check(os.Remove(storePath(distant.Path)))
	t.add(1, 0, nil, bounded(t.data(1, 2, nil), 1, 2, 1))
	t.add(2, 0, nil, distant, bounded(t.equality(2, 9), 2, 9, 0), bounded(t.equality(9, nil), 9, 9, 1))
	t.commit()
	t.has(nil, "1|NULL")
}

func TestDeletesAreMatchedByColumnsThatTheScanOmits(test *testing.T) {
	t := newTestTable(test)
	const upserts = 2 * lake.BatchFiles
	for content, f := range []contentFile{t.data(1), t.equality(1)} {
		files := slices.Repeat([]contentFile{f}, upserts)
		for i := range files {
			bound := byField[[]byte]{{1, longBound(i)}}
			files[i].Lower, files[i].Upper, files[i].Nulls = bound, bound, byField[int64]{{1, 0}}
		}
		t.add(int64(1+content), 0, nil, files...)
		t.list[content].Content = int32(content)
	}
	t.commit()
	s, err := t.snapshot(nil)
	t.check(err)
	s, err = s.Select(t.Context(), lake.Selection{Columns: map[int32]bool{2: true}, Demand: lake.Demand{Counts: true, Merges: true, Rows: 1}})
	t.check(err)
	if len(s.Files) != upserts || slices.ContainsFunc(s.Files, func(f lake.DataFile) bool { return len(f.Equalities.Indexes()) != 1 }) {
		t.Errorf("got %d files, want %d with one delete file each", len(s.Files), upserts)
	}
}

func TestDisjoint(t *testing.T) {
	between := func(low, high any) lake.Bounds { return lake.Bounds{Min: low, Max: high, NoNulls: true} }
	numbers, nulls := lake.Bounds{Min: 0.0, Max: 1.0, NoNaNs: true}, lake.Bounds{AllNull: true}
	for want, pairs := range map[bool][][2]lake.Bounds{
		true: {{numbers, between(2.0, 3.0)}, {nulls, between(nil, nil)}, {between("a", "ab"), between("ac", "b")}},
		false: {
			{numbers, nulls}, {nulls, nulls}, {numbers, between(1.0, 3.0)}, {numbers, between(2.0, nil)}, {numbers, between(3.0, 2.0)},
			{between(0.0, 1.0), between(2.0, 3.0)}, // Both may have NaN.
			{between("a", "ab"), between("abc", "b")}, {between([]byte{1}, []byte{1}), between([]byte{1, 2}, []byte{3})},
		},
	} {
		for _, p := range pairs {
			if disjoint(p[0], p[1]) != want || disjoint(p[1], p[0]) != want {
				t.Errorf("%+v: want %t", p, want)
			}
		}
	}
}

func TestASelectionTestsOnlyNewManifests(test *testing.T) {
	t, cache := newTestTable(test), lake.NewCache(64<<20)
	expect := func(id uint64, tests, rows int) {
		t.Helper()
		t.commit()
		s, err := t.snapshot(nil)
		t.check(err)
		var tested atomic.Int64
		s, err = s.Select(t.Context(), lake.Selection{ID: id, Cache: cache, Filter: func(files []lake.DataFile) []bool {
			if files[0].URL != "" {
				tested.Add(int64(len(files)))
			}
			return slices.Repeat([]bool{true}, len(files))
		}})
		t.check(err)
		if got := len(laketest.Rows(t, t.store, s)); got != rows || int(tested.Load()) != tests {
			t.Errorf("got %d rows after testing %d files, want %d and %d", got, tested.Load(), rows, tests)
		}
	}
	deletes := func(sequence int64, id int) {
		t.add(sequence, 0, nil, t.equality(id))
		t.list[len(t.list)-1].Content = contentPositions
	}
	t.add(1, 0, nil, t.data(1, 2), t.data(3))
	deletes(2, 1)
	expect(1, 2, 2)
	t.add(3, 0, nil, t.data(1, 4))
	deletes(4, 3)
	expect(1, 1, 3)
	expect(2, 3, 3)
	t.add(5, 0, nil, slices.Repeat([]contentFile{t.data(5)}, maxKeptFiles+1)...)
	expect(1, maxKeptFiles+1, maxKeptFiles+4)
	expect(1, maxKeptFiles+1, maxKeptFiles+4)
}
