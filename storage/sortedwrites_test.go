package storage

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
	"skein/storage/internal/vectortest"
)

// sortingReplicas get one log. The first never sorts, and all others must agree with it.
type sortingReplicas struct {
	*testing.T
	rng     *rand.Rand
	tablets [3]*Tablet
	ts      uint64
	open    []Commit // of staged or prepared transactions
}

const sortingKeys = 400

func newSortingReplicas(t *testing.T, seed uint64) *sortingReplicas {
	w := &sortingReplicas{T: t, rng: rand.New(rand.NewPCG(seed, 7)), ts: 10}
	table := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt, catalog.BigInt)
	table.Indexes = []catalog.Index{{Name: "x", Unique: true, Columns: []int{table.ColumnID(1)}}}
	for i := range w.tablets {
		w.tablets[i] = mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), table)
	}
	w.apply(Commit{Txn: "first", Timestamp: w.ts, Inline: w.rows(100).Parts()[0]})
	return w
}

func (w *sortingReplicas) agree(what string, ask func(*Tablet) any) {
	w.Helper()
	want := ask(w.tablets[0])
	for _, tab := range w.tablets[1:] {
		if got := ask(tab); !reflect.DeepEqual(got, want) {
			w.Fatalf("%s at %d: %+v, want %+v", what, w.ts, got, want)
		}
	}
}

func (w *sortingReplicas) apply(commands ...Command) {
	w.agree("results", func(tab *Tablet) any { return fmt.Sprintf("%+v", apply(w, tab, commands...)) })
}

func (w *sortingReplicas) rows(n int) *Segment {
	column := func() *columnar.Vector { return vectortest.Ints(scattered(w.rng, n, sortingKeys)...) }
	return encoded(w, w.tablets[0].Table(), vectortest.BatchOf(column(), column(), column()))
}

// someIDs returns a share of the live rows of some segments of the first replica.
func (w *sortingReplicas) someIDs(entries []*manifest.Entry, oneIn int) (ids []uint64) {
	for _, s := range entries {
		for _, row := range livePositions(s) {
			if s.Dropped == 0 && w.rng.IntN(oneIn) == 0 {
				ids = append(ids, s.RowID(int(row)))
			}
		}
	}
	return ids
}

// begin stages a patch, or new rows and deletes, and may prepare them.
func (w *sortingReplicas) begin() {
	txn, entries := fmt.Sprint("t", w.ts), w.tablets[0].state.local.manifest
	if ids := w.someIDs(entries[w.rng.IntN(len(entries)):][:1], 2); len(ids) > 0 && w.rng.IntN(3) == 0 {
		w.apply(patchOf(w, w.tablets[0], txn, 2, ids, vectortest.Ints(scattered(w.rng, len(ids), sortingKeys)...))...)
	} else {
		c := stages(txn, 0, w.rows(1+w.rng.IntN(1<<w.rng.IntN(7))))[0].(Stage)
		c.OnConflict = []ConflictMode{OnConflictError, OnConflictIgnore, OnConflictReplace, OnConflictReplace}[w.rng.IntN(4)]
		w.apply(c, StageDelete{Txn: txn, Rows: w.someIDs(entries, 1<<w.rng.IntN(11))})
	}
	if w.open = append(w.open, Commit{Txn: txn, Segments: 1, Deletes: 1}); w.rng.IntN(3) == 0 {
		w.apply(Prepare{Txn: txn, Primary: w.tablets[0].ID(), Segments: 1, Deletes: 1, Floor: w.ts})
	}
}

func (w *sortingReplicas) commit() {
	at := w.rng.IntN(len(w.open))
	w.open[at].Timestamp = w.ts
	w.apply(w.open[at])
	w.open = slices.Delete(w.open, at, at+1)
}

func (w *sortingReplicas) local() {
	i := 1 + w.rng.IntN(2)
	switch tab, n := w.tablets[i], w.rng.IntN(40); {
	case n == 0:
		w.tablets[i] = restarted(w.T, tab)
	case n == 1:
		noError(w, tab.InstallSnapshot(bytes.NewReader(saved(w, w.tablets[3-i])), nil))
	case n < 14:
		sortForTest(w, tab, w.rng.IntN(3), 20+w.rng.IntN(200))
	case n < 30:
		tab.indexer.step()
	default:
		indexFully(w, tab)
	}
}

func (w *sortingReplicas) compare() {
	past, end, txn := max(w.ts-w.rng.Uint64N(10), 10), w.rng.Uint64N(w.tablets[0].state.replicated.counters.nextRow), "none"
	if len(w.open) > 0 {
		txn = w.open[0].Txn
	}
	own := &Uncommitted{Deleted: rowid.NewSet(w.someIDs(w.tablets[0].state.local.manifest, 20))}
	var keys [][]byte
	for _, key := range scattered(w.rng, 1<<w.rng.IntN(8), sortingKeys) {
		keys = append(keys, intKey(key))
	}
	w.agree("checksum", func(tab *Tablet) any { return checksumOf(w, tab, tab.Table()) })
	w.agree("keys", func(tab *Tablet) any {
		found := map[string]uint64{}
		noError(w, tab.FindKeys(past, own, keys, func(key []byte, id uint64) bool { found[string(key)] = id; return true }))
		return found
	})
	w.agree("deleted rows", func(tab *Tablet) any {
		deleted, err := tab.DeletedAmong(new(rowid.NewSet(idsFrom(int(end), 30))))
		noError(w, err)
		return deleted.String()
	})
	value := w.rng.Int64N(sortingKeys)
	idsIn := func(s *Snapshot, err error) any {
		noError(w, err)
		defer s.Release()
		return [...][]uint64{w.idsWith(s), w.idsWith(s, Predicate{Column: 1, Op: OpEqual, Values: []any{value}})}
	}
	w.agree("validation", func(tab *Tablet) any { return idsIn(tab.ValidationSnapshot(past, txn)) })
	w.agree("prechecked rows", func(tab *Tablet) any { return idsIn(tab.PrecheckedSnapshot(past, txn, end)) })
	w.agree("certain rows", func(tab *Tablet) any { return idsIn(tab.CertainSnapshot(past, txn)) })
}

// idsWith returns the ids of the rows, of which at most one equality on the indexed column is asked.
func (w *sortingReplicas) idsWith(s *Snapshot, equal ...Predicate) (ids []uint64) {
	scanners, err := s.Scan(ScanOptions{Columns: []int{1}, RowIDs: true, Predicates: equal})
	noError(w, err)
	for {
		b, err := scanners[0].Next(w.Context())
		if noError(w, err); b == nil {
			slices.Sort(ids)
			return ids
		}
		b = b.Clone()
		values, _ := b.Cols[0].Flatten()
		for row, id := range columnar.Values[uint64](b.Cols[1])[:b.Len] {
			if len(equal) == 0 || equal[0].Values[0] == columnar.Values[int64](values)[row] {
				ids = append(ids, id)
			}
		}
	}
}

func TestReplicasThatSortAtDifferentTimesAgree(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if seed > 0 {
				t.Cleanup(threshold.Shrink())
			}
			w := newSortingReplicas(t, seed)
			for range 120 {
				if w.ts++; w.rng.IntN(4) < len(w.open) {
					w.commit()
				} else {
					w.begin()
				}
				w.local()
				w.compare()
			}
		})
	}
}

// sortedTablet has the keys and row ids 0 to 2,999 in 20 members, of which no id has been read.
func sortedTablet(t *testing.T) *Tablet {
	tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), vectortest.IntsTable())
	values := scattered(rand.New(rand.NewPCG(1, 1)), 3000, 10_000)
	insert(t, tab, "load", 10, vectortest.BatchOf(vectortest.Ints(vectortest.Sequence(0, 3000)...), vectortest.Ints(values...)))
	sortForTest(t, tab, 1, 150)
	return tab
}

func TestSortedRunIsStoredAndFreed(t *testing.T) {
	tab := sortedTablet(t)
	sortForTest(t, tab, 0, 150)
	noError(t, tab.compactor.collect())
	expectOnlyLiveParts(t, tab)
	want, bytes := checksumOf(t, tab, tab.Table()), tab.Bytes()
	var at VerifyPosition
	for run := range 21 {
		err := VerifyFrom(t.Context(), tab, &at, func(context.Context, int) error { return context.Canceled })
		if (err == nil) != (run == 20) {
			t.Fatalf("verification %d ends at %+v: %v", run, at, err)
		}
	}
	var summaries []Record
	for _, s := range tab.state.local.manifest {
		summaries = append(summaries, Record{Key: summaryKey(s.ID), Value: summaryRecord(s.Meta)})
	}
	noError(t, tab.writeLocal(tab.state.local.space, summaries))
	if tab = restarted(t, tab); !tab.state.local.manifest[0].Meta.Saved || checksumOf(t, tab, tab.Table()) != want {
		t.Fatal("the saved summaries do not lead to the same rows")
	}
	noError(t, tab.store.Close())
	if r, err := Check(tab.store.opts.Dir); err != nil || len(r.Problems)+r.Orphans > 0 || r.Bytes != bytes {
		t.Fatalf("the check says %+v, %v", r, err)
	}
	into := filepath.Join(t.TempDir(), "new")
	_, err := Salvage(t.Context(), tab.store.opts.Dir, into, SalvageOptions{})
	noError(t, err)
	if tab = mustTablet(t, openQuiet(t, into, Options{}), tab.Table()); checksumOf(t, tab, tab.Table()) != want {
		t.Fatal("the salvage has other rows")
	}
	mustOutcome(t, tab, Committed, Commit{Txn: "one", Timestamp: 11, InlineDelete: []uint64{0}})
	mustOutcome(t, tab, Committed, Commit{Txn: "rest", Timestamp: 12, InlineDelete: idsFrom(1, 2999)})
	if settle(t, tab); partCount(t, tab) > 0 || restarted(t, tab).Bytes() > 0 {
		t.Fatal("an empty tablet has parts")
	}
}

func TestKeyRunsFollowSortedRows(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	tab := sortedTablet(t)
	indexFully(t, tab)
	before, live := tab.state.local.runs[hashrun.PrimaryKey].Bytes(), scanned(t, mustSnapshot(t, tab, 10))
	gone := scanned(t, mustSnapshot(t, tab, 10), Predicate{Column: 1, Op: OpLess, Values: []any{int64(7000)}})
	mustOutcome(t, tab, Committed, Commit{Txn: "most", Timestamp: 11, InlineDelete: slices.Sorted(maps.Values(gone))})
	settle(t, tab)
	indexFully(t, tab)
	if runs := tab.state.local.runs[hashrun.PrimaryKey]; !runs.Covers(tab.state.local.manifest[0]) || 2*runs.Bytes() > before {
		t.Fatalf("the runs have %d bytes, and had %d", runs.Bytes(), before)
	}
	for key, id := range live {
		row, err := tab.LookUp(11, nil, intKey(key), ScanOptions{})
		if _, deleted := gone[key]; err != nil || deleted != (row == nil) || row != nil && row.ID != id {
			t.Fatalf("key %d: %+v, %v", key, row, err)
		}
	}
}

// The rows of a sorted run are indexed in several steps, each of which takes some rows of every member.
func TestLargeSortedRunIsIndexedInParts(t *testing.T) {
	const rows = SegmentRows + 5000
	tab := eventsTablet(t, Options{}, rows, false)
	sortForTest(t, tab, 1, rows/8)
	t.Cleanup(threshold.Shrink())
	for step := range 2 {
		if tab.indexer.step(); tab.state.local.runs[hashrun.PrimaryKey].Covers(tab.state.local.manifest[0]) != (step == 1) {
			t.Fatalf("step %d has covered the wrong ids", step)
		}
		for _, key := range []int64{0, 77, SegmentRows - 1, SegmentRows, rows - 1} {
			if row, err := tab.LookUp(10, nil, intKey(key), ScanOptions{}); row == nil || row.ID != uint64(key) {
				t.Fatalf("step %d, key %d: %+v, %v", step, key, row, err)
			}
		}
	}
}

func TestUpdateOfSortedRowsCopiesThem(t *testing.T) {
	tab := sortedTablet(t)
	insert(t, tab, "unsorted", 11, vectortest.IntsBatch(vectortest.Sequence(3000, 500)...))
	b, release, err := tab.BuildPatches(tab.Table(), []int{1}, func(int) *columnar.Vector { return nil })
	noError(t, err)
	defer release()
	keys, rows := vectortest.Ints(scattered(rand.New(rand.NewPCG(2, 2)), 2000, 3500)...), 0
	pieces, err := b.Add(columnar.Values[uint64](keys)[:keys.Len], []*columnar.Vector{keys})
	noError(t, err)
	for _, p := range append(pieces, b.Shrink(0)...) {
		noError(t, p.WholeRows(func(b *columnar.Batch) error { rows += b.Len; return vectortest.SameValues(b.Cols[0], b.Cols[1]) }))
	}
	if rows != keys.Len {
		t.Errorf("%d rows of %d", rows, keys.Len)
	}
}

func flipByte(t *testing.T, tab *Tablet, key []byte, at int) {
	value, err := tab.store.db.Get(tab.state.local.space.Key(key))
	noError(t, err)
	value[at] ^= 1
	noError(t, tab.writeLocal(tab.state.local.space, []Record{{Key: key, Value: value}}))
}

func expectCorrupted(t *testing.T, what string, err error) {
	t.Helper()
	if sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Errorf("%s gives %v", what, err)
	}
}

// expectDamageFound asks all that verify a tablet, of which use may stop it. It closes the store.
func expectDamageFound(t *testing.T, tab *Tablet, use func()) {
	expectCorrupted(t, "scrubbing", tab.Verify(t.Context(), unpaced))
	snapshot, err := tab.PrepareSnapshot()
	noError(t, err)
	expectCorrupted(t, "a Raft snapshot", snapshot.Save(io.Discard, nil))
	snapshot.Release()
	use()
	noError(t, tab.store.Close())
	if r, err := Check(tab.store.opts.Dir); err != nil || len(r.Problems) == 0 {
		t.Errorf("the check says %+v, %v", r, err)
	}
	into := filepath.Join(t.TempDir(), "new")
	if r, err := Salvage(t.Context(), tab.store.opts.Dir, into, SalvageOptions{}); err != nil || r.Whole(tab.ID()) {
		t.Errorf("the salvage says %+v, %v", r, err)
	}
}

// A row whose id cannot be read must not count as deleted, or the replica would decide a commit differently from the others.
func TestDamagedRowIDsFailTheReplica(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	inMap := func(t *testing.T, tab *Tablet) {
		flipByte(t, tab, chunks.PartKey(tab.state.local.manifest[0].Run().ID, 0), 200)
	}
	inLists := func(t *testing.T, tab *Tablet) {
		for _, s := range tab.state.local.manifest {
			ref, _ := s.Meta.RowIDs()
			flipByte(t, tab, chunks.PartKey(s.ID, 0), s.Meta.HeaderBytes+int(ref.Offset+ref.Size/2))
		}
	}
	unsorted := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), vectortest.IntsTable())
	insert(t, unsorted, "load", 10, vectortest.IntsBatch(vectortest.Sequence(0, 100)...))
	for name, c := range map[string]struct {
		damage  func(*testing.T, *Tablet)
		command Command
	}{
		"delete":       {inMap, Commit{Txn: "a", Timestamp: 20, InlineDelete: []uint64{5}}},
		"dense delete": {inLists, Commit{Txn: "a", Timestamp: 20, InlineDelete: idsFrom(0, 2000)}},
		"insert":       {inMap, Commit{Txn: "a", Timestamp: 20, Inline: pairs(t, 5, 5).Parts()[0]}},
		"patch":        {inLists, patchOf(t, unsorted, "a", 1, []uint64{5}, vectortest.Ints(1))[0]},
	} {
		t.Run(name, func(t *testing.T) {
			tab, reported := sortedTablet(t), error(nil)
			indexFully(t, tab)
			ObserveDamage(tab, func(cause error) { reported = cause })
			c.damage(t, tab)
			expectDamageFound(t, tab, func() {
				row := rowid.NewSet([]uint64{5})
				_, err := tab.LookUp(10, nil, intKey(5), ScanOptions{})
				expectCorrupted(t, "a lookup", err)
				expectCorrupted(t, "the observer", reported)
				_, err = tab.HasDeleted(&row)
				expectCorrupted(t, "a lock", err)
				_, err = tab.SnapshotWith(10, &Uncommitted{Deleted: row})
				expectCorrupted(t, "a read after a delete", err)
				_, err = tab.Apply(tab.Applied()+1, c.command)
				if expectCorrupted(t, "the command", err); tab.Err() == nil {
					t.Error("the replica goes on")
				}
			})
		})
	}
}

func TestLostRecordOfSortedRun(t *testing.T) {
	tab := sortedTablet(t)
	noError(t, tab.store.db.DeleteKeys(t.Context(), tab.state.local.space.Key([]byte{keySortedRun}), nil))
	expectDamageFound(t, tab, func() {})
	_, err := openQuiet(t, tab.store.opts.Dir, Options{}).OpenTablet(tab.Table(), tab.ID())
	expectCorrupted(t, "a start", err)
}

// Adding the ids lays a segment out again, also one with a chunk that spans parts.
func TestStoredIDsKeepEveryColumn(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	const rows = 300
	types, rng := append(vectortest.EveryType(), arrow.BinaryTypes.Binary), rand.New(rand.NewPCG(4, 4))
	var columns []*columnar.Vector
	for _, dt := range vectortest.EveryType() {
		columns = append(columns, vectortest.Random(t, rng, catalog.PhysicalType(dt), rows, 50, 5))
	}
	wide, err := columnar.NewBuilder(arrow.BinaryTypes.Binary)
	noError(t, err)
	for value, noise := make([]byte, 16<<10), rand.NewChaCha8([32]byte{}); wide.Len() < rows; {
		_, _ = noise.Read(value)
		noError(t, wide.AppendBytes(value))
	}
	tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), vectortest.TableOf(nil, types...))
	commitStaged(t, tab, "load", 10, 0, stages("load", 0, encoded(t, tab.Table(), vectortest.BatchOf(append(columns, wide.Finish())...))))
	want := checksumOf(t, tab, tab.Table())
	if sortForTest(t, tab, len(types)-1, 200); tab.state.local.manifest[0].Meta.Parts < 2 || checksumOf(t, tab, tab.Table()) != want {
		t.Error("the sorted rows differ, or fit one part")
	}
	noError(t, tab.Verify(t.Context(), unpaced))
}
