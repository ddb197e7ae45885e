package storage

import (
	"reflect"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/storage/internal/idlist"
	"skein/storage/internal/manifest"
	"skein/storage/internal/vectortest"
)

// These tests run the examples in the comments of sortingMerge and manifest.Places. Change both together.

func expectExample[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// keyAndID is a row of a table with one column.
type keyAndID [2]int64

// expectLayout checks the stored rows of each segment, with the deleted ones.
func expectLayout(t *testing.T, tab *Tablet, when string, want ...[]keyAndID) {
	t.Helper()
	v := tab.views.current()
	got := make([][]keyAndID, len(v.manifest))
	for i := range got {
		columns, ids, _, err := storedRowsOf(tab.store.reader(tab.Table(), v), v.manifest[i:i+1])
		noError(t, err)
		for row, key := range columnar.Values[int64](columns[0]) {
			got[i] = append(got[i], keyAndID{key, ids[row]})
		}
	}
	expectExample(t, "the segments "+when, got, want)
}

func placeOf(t *testing.T, tab *Tablet, id uint64) manifest.Place {
	t.Helper()
	v := tab.views.current()
	places, err := manifest.Places(tab.store.reader(tab.Table(), v), v.manifest, []uint64{id})
	noError(t, err)
	return places[0]
}

// cellsOfIDs returns the id map of a small run.
func cellsOfIDs(t *testing.T, tab *Tablet, run *manifest.Run) map[uint64]int {
	t.Helper()
	cells := map[uint64]int{}
	noError(t, tab.store.reader(tab.Table(), tab.views.current()).WithIDMap(run.ID, 0, func(l idlist.List) error {
		for id := run.First; id <= run.Last; id++ {
			cell, found, err := l.Tag(new(idlist.Scratch), id)
			if err != nil {
				return err
			}
			if found {
				cells[id] = cell
			}
		}
		return nil
	}))
	return cells
}

func TestSortedRunsExample(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 4}, catalog.BigInt).sortBy(1)
	l.now = time.Unix(0, 0) // The timestamps below are recent, so no history expires.
	tab := l.tab
	entries := func() []*manifest.Entry { return tab.views.current().manifest }

	insert(t, tab, "first", 10, vectortest.BatchOf(vectortest.Ints(50, 20, 70)))
	insert(t, tab, "second", 20, vectortest.BatchOf(vectortest.Ints(20, 60, 10)))
	expectLayout(t, tab, "after the commits", []keyAndID{{50, 0}, {20, 1}, {70, 2}}, []keyAndID{{20, 3}, {60, 4}, {10, 5}})

	l.settle()
	twoRuns := [][]keyAndID{{{20, 1}, {50, 0}, {70, 2}}, {{10, 5}, {20, 3}, {60, 4}}}
	expectLayout(t, tab, "after the sorts", twoRuns...)
	expectExample(t, "runs after the sorts", len(manifest.Runs(entries())), 2)

	l.pass(30 * time.Second)
	merge := l.beginLongMerge()
	expectExample(t, "members and rows left after one step", []int{len(merge.run.members), merge.merger.Left()}, []int{1, 2})
	mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 30, InlineDelete: []uint64{3}})
	expectLayout(t, tab, "during the merge", twoRuns...)
	expectExample(t, "deletes in the second input", entries()[1].DeleteTimes(), []uint64{0, 30, 0})

	l.turn()
	expectLayout(t, tab, "after the merge", []keyAndID{{10, 5}, {20, 1}, {20, 3}, {50, 0}}, []keyAndID{{60, 4}, {70, 2}})
	expectExample(t, "deletes in the first member", entries()[0].DeleteTimes(), []uint64{0, 0, 30, 0})
	run, second := entries()[0].Run(), entries()[1].ID
	expectExample(t, "the run's ids", []uint64{run.First, run.Last}, []uint64{0, 5})
	expectExample(t, "the run's commits", run.Commits, []manifest.IDCommit{{ID: 0, TS: 10}, {ID: 3, TS: 20}})
	for ts, want := range map[uint64][]int64{15: {20, 50, 70}, 25: {10, 20, 20, 50, 60, 70}, 30: {10, 20, 50, 60, 70}} {
		s := mustSnapshot(t, tab, ts)
		keys := drain(t, s, ScanOptions{Columns: []int{0}}).Cols[0]
		s.Release()
		expectExample(t, "the keys of a read", columnar.Values[int64](keys), want)
	}

	l.quiet()
	expectLayout(t, tab, "after the expiry", []keyAndID{{10, 5}, {20, 1}, {50, 0}}, []keyAndID{{60, 4}, {70, 2}})
	expectExample(t, "the second member", entries()[1].ID, second)
	expectExample(t, "the horizon", tab.OldestTimestamp(), 30)
}

func TestRowIDsExample(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 2}, catalog.BigInt)
	tab, gone := l.tab, manifest.Place{Segment: -1}
	deleteAndCompact := func(ids ...uint64) {
		l.delete(ids...)
		l.pass(2 * time.Minute)
		l.vacuum()
	}

	l.insert(vectortest.Ints(40, 70, 30))
	mustOutcome(t, tab, Staged, stages("second", 0, encoded(t, tab.Table(), vectortest.BatchOf(vectortest.Ints(20, 50, 10))))...)
	own, err := tab.SnapshotWith(l.pass(0), &Uncommitted{Subtransactions: []Subtransaction{{Txn: "second", Segments: 1}}})
	noError(t, err)
	ids := columnar.Values[int64](drain(t, own, ScanOptions{Columns: []int{0}, RowIDs: true}).Cols[1])
	own.Release()
	const staged = rowid.Uncommitted + 131072
	expectExample(t, "the ids before the commit", ids, []int64{0, 1, 2, staged, staged + 1, staged + 2})
	mustOutcome(t, tab, Committed, Commit{Txn: "second", Segments: 1, Timestamp: l.pass(time.Second)})
	expectLayout(t, tab, "after the commits", []keyAndID{{40, 0}, {70, 1}, {30, 2}}, []keyAndID{{20, 3}, {50, 4}, {10, 5}})
	expectExample(t, "id 4 after its commit", placeOf(t, tab, 4), manifest.Place{Segment: 1, Row: 1})

	deleteAndCompact(1)
	expectLayout(t, tab, "after the merge", []keyAndID{{40, 0}, {30, 2}, {20, 3}, {50, 4}, {10, 5}})
	expectExample(t, "the ranges of ids", tab.views.current().manifest[0].RowIDs.Runs(), []manifest.IDRun{{Row: 0, ID: 0}, {Row: 1, ID: 2}})
	expectExample(t, "id 4 after the merge", placeOf(t, tab, 4), manifest.Place{Segment: 0, Row: 3})
	expectExample(t, "id 1 after the merge", placeOf(t, tab, 1), gone)

	l.sortBy(1).vacuum()
	expectLayout(t, tab, "after the sort", []keyAndID{{10, 5}, {20, 3}}, []keyAndID{{30, 2}, {40, 0}}, []keyAndID{{50, 4}})
	idMap := map[uint64]int{0: 1, 2: 1, 3: 0, 4: 2, 5: 0}
	expectExample(t, "the id map", cellsOfIDs(t, tab, tab.views.current().manifest[0].Run()), idMap)
	expectExample(t, "id 0 after the sort", placeOf(t, tab, 0), manifest.Place{Segment: 1, Row: 1})
	expectExample(t, "id 1 after the sort", placeOf(t, tab, 1), gone)

	deleteAndCompact(2, 4)
	expectLayout(t, tab, "after the deletes", []keyAndID{{10, 5}, {20, 3}}, []keyAndID{{40, 0}})
	expectExample(t, "the id map after the deletes", cellsOfIDs(t, tab, tab.views.current().manifest[0].Run()), idMap)
	expectExample(t, "id 0 after the deletes", placeOf(t, tab, 0), manifest.Place{Segment: 1, Row: 0})
	expectExample(t, "id 2 after its removal", placeOf(t, tab, 2), gone)
	expectExample(t, "id 4 after its removal", placeOf(t, tab, 4), gone)

	target := numberedTablet(t, tab.store, tab.Table(), testTablet+1)
	copying := tab.NewCopy(nil, []uint64{0}, tab.HistoryStart())
	defer copying.Release()
	_, err = copying.Round(t.Context(), (&copied{t: t, rng: l.rng, targets: []*Tablet{target}}).take)
	noError(t, err)
	expectLayout(t, target, "of the copy", []keyAndID{{10, 0}, {20, 1}, {40, 2}})
	newIDs := map[uint64]uint64{}
	noError(t, copying.Locate([]uint64{0, 3, 5}, func(old uint64, _ int, id uint64) { newIDs[old] = id }))
	expectExample(t, "the ids in the copy", newIDs, map[uint64]uint64{5: 0, 3: 1, 0: 2})
}
