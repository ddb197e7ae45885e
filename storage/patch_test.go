package storage

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

// expectOnlyLiveParts fails unless a tablet without snapshots stores exactly the parts that its segments hold.
func expectOnlyLiveParts(t testing.TB, tab *Tablet) {
	t.Helper()
	live := map[segment.PartID]bool{}
	tab.state.eachLivePart(func(_ uint64, p segment.PartID, stored bool) {
		if stored {
			live[p] = true
		}
	})
	if got := partCount(t, tab); got != len(live) {
		t.Fatalf("%d parts are stored, the segments hold %d", got, len(live))
	}
}

// patchOf returns the commands that stage new values of one column for rows of one segment, and delete the rows.
func patchOf(t testing.TB, tab *Tablet, txn string, column int, ids []uint64, values *columnar.Vector) []Command {
	t.Helper()
	b, release, err := tab.BuildPatches(tab.Table(), []int{column}, func(int) *columnar.Vector { return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	pieces, err := b.Add(ids, []*columnar.Vector{values})
	if pieces = append(pieces, b.Shrink(0)...); err != nil || len(pieces) != 1 {
		t.Fatalf("%d pieces: %v", len(pieces), err)
	}
	columns, description, err := pieces[0].Encode()
	if err != nil {
		t.Fatal(err)
	}
	commands := stages(txn, 0, columns)
	for i, c := range commands {
		stage := c.(Stage)
		stage.Patch = description
		commands[i] = stage
	}
	slices.Reverse(commands)
	return append(commands, StageDelete{Txn: txn, Rows: ids})
}

func commitStaged(t testing.TB, tab *Tablet, txn string, ts uint64, lists uint32, staging []Command) {
	t.Helper()
	mustOutcome(t, tab, Staged, staging...)
	mustOutcome(t, tab, Committed, Commit{Txn: txn, Timestamp: ts, Segments: 1, Deletes: lists})
}

func expectColumns(t testing.TB, tab *Tablet, ts uint64, want []*columnar.Vector) {
	t.Helper()
	s, opts := mustSnapshot(t, tab, ts), ScanOptions{}
	defer s.Release()
	for c := range want {
		opts.Columns = append(opts.Columns, c)
	}
	for c, got := range drain(t, s, opts).Cols {
		if err := vectortest.SameValues(got, want[c]); err != nil {
			t.Fatalf("column %d at %d: %v", c, ts, err)
		}
	}
}

func idsFrom(first, n int) (ids []uint64) {
	for i := range n {
		ids = append(ids, uint64(first+i))
	}
	return ids
}

func epochClock() Options { return Options{Now: func() time.Time { return time.Unix(0, 0) }} }

// One replica shares the chunks. The other has compacted a deleted row away, and encodes the rows anew.
func TestPatchOfEveryType(t *testing.T) {
	t.Parallel()
	const rows = 200
	rng, types := rand.New(rand.NewPCG(1, 2)), append([]arrow.DataType{catalog.BigInt}, vectortest.EveryType()...)
	table, stored := vectortest.TableOf([]int{0}, types...), []*columnar.Vector{vectortest.Ints(vectortest.Sequence(0, rows)...)}
	for _, dt := range types[1:] {
		stored = append(stored, vectortest.Random(t, rng, catalog.PhysicalType(dt), rows, 50, 5))
	}
	sharing, rebuilding := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), table), mustTablet(t, openQuiet(t, t.TempDir(), Options{}), table)
	var live []int32
	for row := 1; row < rows; row++ {
		live = append(live, int32(row))
	}
	for _, tab := range []*Tablet{sharing, rebuilding} {
		insert(t, tab, "load", 10, vectortest.BatchOf(stored...))
		mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 11, InlineDelete: []uint64{0}})
	}
	want := (&columnar.Batch{Cols: stored, Len: rows, Sel: live}).Clone().Cols
	for c := 1; c < len(types); c++ {
		if err := rebuilding.Vacuum(context.Background()); err != nil {
			t.Fatal(err)
		}
		txn, ts := table.Columns[c].Name, uint64(20+c)
		want[c] = vectortest.Random(t, rng, catalog.PhysicalType(types[c]), rows-1, 1000, 7)
		commands := patchOf(t, sharing, txn, c, idsFrom((c-1)*rows+1, rows-1), want[c])
		for _, tab := range []*Tablet{sharing, rebuilding} {
			commitStaged(t, tab, txn, ts, 1, commands)
			if all := tab.views.current().manifest; (all[len(all)-1].Meta.Shared != nil) != (tab == sharing) {
				t.Fatalf("column %d: the wrong replica shares chunks", c)
			}
			expectColumns(t, tab, ts, want)
		}
	}
}

// A replica that shares chunks has more parts in the segment of a patch than one that encodes the rows anew.
func TestLatePartOfAPatchedSegmentHasOneResult(t *testing.T) {
	t.Parallel()
	const rows = 200
	table, keys := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt), vectortest.Ints(vectortest.Sequence(0, rows)...)
	sharing := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), table)
	rebuilding := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), table)
	replicas := []*Tablet{sharing, rebuilding}
	for _, tab := range replicas {
		insert(t, tab, "load", 10, vectortest.BatchOf(keys, keys))
		mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 11, InlineDelete: []uint64{0}})
	}
	noError(t, rebuilding.Vacuum(t.Context()))
	commands := patchOf(t, sharing, "update", 1, idsFrom(1, rows-1), vectortest.Ints(vectortest.Sequence(1000, rows-1)...))
	for _, tab := range replicas {
		mustOutcome(t, tab, Staged, commands...)
		mustOutcome(t, tab, Prepared, Prepare{Txn: "update", Primary: testTablet, Segments: 1, Deletes: 1})
	}
	partsIn := func(tab *Tablet) uint32 { return tab.state.replicated.txns["update"].segments[0].parts }
	parts := partsIn(sharing)
	if parts <= partsIn(rebuilding) {
		t.Fatalf("the replicas have %d and %d parts", parts, partsIn(rebuilding))
	}
	for part := range parts {
		late := Stage{Txn: "update", Part: part, Parts: parts, Data: []byte("whole rows")}
		one, other := apply(t, sharing, late)[0], apply(t, rebuilding, late)[0]
		if !bytes.Equal(EncodeResult(one), EncodeResult(other)) {
			t.Errorf("part %d: one replica answers %+v, and the other %+v", part, one, other)
		}
	}
}

func TestSharedPartsOutliveTheirSegment(t *testing.T) {
	t.Parallel()
	const rows = 100
	rng := rand.NewChaCha8([32]byte{})
	blobs := func() *columnar.Vector { // They span two parts.
		v := &columnar.Vector{Type: arrow.BinaryTypes.Binary, Len: rows, Data: make([]byte, rows*25_000)}
		_, _ = rng.Read(v.Data) // It never fails.
		for row := range rows + 1 {
			v.Offsets = append(v.Offsets, int32(row*25_000))
		}
		return v
	}
	table := vectortest.TableOf(nil, catalog.BigInt, arrow.BinaryTypes.Binary, arrow.BinaryTypes.Binary)
	dir, now := t.TempDir(), time.Unix(0, 0)
	opts := Options{Now: func() time.Time { return now }}
	store := openQuiet(t, dir, opts)
	tab := mustTablet(t, store, table)
	want := []*columnar.Vector{vectortest.Ints(vectortest.Sequence(0, rows)...), blobs(), blobs()}
	commitStaged(t, tab, "load", 10, 0, stages("load", 0, encoded(t, table, vectortest.BatchOf(want...))))
	first := slices.Clone(want)

	want[0] = vectortest.Ints(vectortest.Sequence(500, rows)...)
	mustOutcome(t, tab, Staged, patchOf(t, tab, "aborted", 0, idsFrom(0, rows), want[0])...)
	mustOutcome(t, tab, Aborted, Abort{Txn: "aborted"})
	commitStaged(t, tab, "numbers", 20, 1, patchOf(t, tab, "numbers", 0, idsFrom(0, rows), want[0]))
	if history := tab.HistoryBytes(); history > tab.LiveBytes()/100 {
		t.Errorf("the old version of a small column counts %d bytes", history)
	}
	want[2] = blobs()
	commands := patchOf(t, tab, "blobs", 2, idsFrom(rows, rows), want[2])
	mustOutcome(t, tab, Staged, commands[0])
	reopen := func() {
		t.Helper()
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		if report, err := Check(dir); err != nil || len(report.Problems) > 0 {
			t.Fatalf("check: %+v, %v", report, err)
		}
		store = openQuiet(t, dir, opts)
		tab = mustTablet(t, store, table)
	}
	reopen() // with half of a patch
	commitStaged(t, tab, "blobs", 30, 1, commands)
	expectColumns(t, tab, 10, first)

	before := partCount(t, tab)
	now = now.Add(time.Hour)
	settle(t, tab)
	if all := tab.views.current().manifest; len(all) != 1 || all[0].Meta.Shared == nil || partCount(t, tab) >= before {
		t.Fatalf("%d segments in %d of %d parts after the old versions have expired", len(all), partCount(t, tab), before)
	}
	expectOnlyLiveParts(t, tab)
	reopen()
	if err := tab.InstallSnapshot(bytes.NewReader(saved(t, tab)), nil); err != nil {
		t.Fatal(err)
	}
	expectColumns(t, tab, 30, want)
	if err := tab.Vacuum(context.Background()); err != nil {
		t.Fatal(err)
	}
	if m := tab.views.current().manifest[0].Meta; m.Shared != nil || partCount(t, tab) != m.Parts {
		t.Errorf("VACUUM has left %d parts for a segment of %d", partCount(t, tab), m.Parts)
	}
	expectColumns(t, tab, 30, want)
}

func TestSharedChunksAreCachedOnce(t *testing.T) {
	t.Parallel()
	store := openQuiet(t, t.TempDir(), Options{})
	tab, keys := mustTablet(t, store, vectortest.TableOf(nil, catalog.BigInt, catalog.BigInt)), vectortest.Sequence(0, 100)
	insert(t, tab, "load", 10, vectortest.IntsBatch(keys...))
	want := []*columnar.Vector{vectortest.Ints(keys...), vectortest.Ints(keys...)}
	expectColumns(t, tab, 10, want)
	both := store.cache.Used()
	want[1] = vectortest.Ints(vectortest.Sequence(7, 100)...)
	commitStaged(t, tab, "patch", 20, 1, patchOf(t, tab, "patch", 1, idsFrom(0, 100), want[1]))
	expectColumns(t, tab, 20, want)
	if got := store.cache.Used(); got != both/2*3 {
		t.Errorf("three chunks take %d bytes, and two %d", got, both)
	}
	_, err := tab.compactor.removeDead(tab.views.current(), &cutoffs{moved: 20, expired: 20})
	if err = errors.Join(err, tab.compactor.collect()); err != nil {
		t.Fatal(err)
	}
	if got := store.cache.Used(); got != both {
		t.Errorf("%d bytes are cached after the old version has expired, want %d", got, both)
	}
	if err := tab.Vacuum(context.Background()); err != nil {
		t.Fatal(err)
	}
	if got := store.cache.Used(); got != 0 {
		t.Errorf("%d bytes are cached after the rewrite of the last holder", got)
	}
}

// Compaction must not give a new segment the id under which a shared part is stored.
func TestSharedPartKeepsItsID(t *testing.T) {
	t.Parallel()
	dir, table := t.TempDir(), vectortest.IntsTable()
	store := openQuiet(t, dir, Options{})
	tab := mustTablet(t, store, table)
	insert(t, tab, "load", 10, vectortest.IntsBatch(vectortest.Sequence(0, 101)...))
	mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 11, InlineDelete: []uint64{100}})
	settle(t, tab)
	if err := tab.Vacuum(context.Background()); err != nil {
		t.Fatal(err)
	}
	commitStaged(t, tab, "patch", 20, 1, patchOf(t, tab, "patch", 1, idsFrom(0, 100), vectortest.Ints(vectortest.Sequence(7, 100)...)))
	if _, err := tab.compactor.removeDead(tab.views.current(), &cutoffs{moved: 20, expired: 20}); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	tab = mustTablet(t, openQuiet(t, dir, Options{}), table)
	if err := tab.Vacuum(context.Background()); err != nil {
		t.Fatal(err)
	}
	expectColumns(t, tab, 20, []*columnar.Vector{vectortest.Ints(vectortest.Sequence(0, 100)...), vectortest.Ints(vectortest.Sequence(7, 100)...)})
	expectOnlyLiveParts(t, tab)
}

// Neither a wide default nor wide new values are expanded for all rows at once.
func TestPatchesOfWideRows(t *testing.T) {
	t.Parallel()
	const rows = 2000
	wide := func(bytes, n int) *columnar.Vector {
		return &columnar.Vector{Type: catalog.Text, Len: n, Const: true, Data: make([]byte, bytes), Offsets: []int32{0, int32(bytes)}}
	}
	stored, table := vectortest.IntsTable(), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt, catalog.Text, catalog.Text)
	tab := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), stored)
	insert(t, tab, "load", 10, vectortest.IntsBatch(vectortest.Sequence(0, rows)...))
	piece := func(defaultBytes, column int, values *columnar.Vector) *PatchPiece {
		b, release, err := tab.BuildPatches(table, []int{column}, func(c int) *columnar.Vector { return map[int]*columnar.Vector{2: wide(defaultBytes, 1)}[c] })
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(release)
		if _, err := b.Add(idsFrom(0, rows/2), []*columnar.Vector{values}); err != nil {
			t.Fatal(err)
		}
		return b.Shrink(0)[0]
	}
	copied, batches := piece(70_000, 1, vectortest.Ints(vectortest.Sequence(0, rows/2)...)), 0
	if copied.WorthSharing() {
		t.Error("a patch may expand to 140 MB")
	}
	next := int64(0)
	err := copied.WholeRows(func(b *columnar.Batch) error {
		want := vectortest.Ints(vectortest.Sequence(next, int64(b.Len))...)
		batches, next = batches+1, next+int64(b.Len)
		return errors.Join(vectortest.SameValues(b.Cols[0], want), vectortest.SameValues(b.Cols[1], want))
	})
	if err != nil || next != rows/2 || batches < 10 {
		t.Errorf("%d rows of 70 kB in %d batches: %v", next, batches, err)
	}

	shared := piece(1000, 3, wide(1000, rows/2))
	columns, description, err := shared.Encode()
	if err != nil || !shared.WorthSharing() || segment.MetaOf(columns).Columns[0].Nulls != rows/2 {
		t.Fatalf("the patch is refused, or its holes repeat a wide value: %v", err)
	}
	mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 11, InlineDelete: []uint64{rows - 1}})
	if err := tab.Vacuum(context.Background()); err != nil {
		t.Fatal(err)
	}
	stage := Stage{Txn: "patch", Parts: 1, Data: columns.Parts()[0], Patch: description}
	commitStaged(t, tab, "patch", 20, 1, []Command{stage, StageDelete{Txn: "patch", Rows: idsFrom(0, rows/2)}})
	if m := tab.views.current().manifest[1].Meta; m.Shared != nil || len(m.Columns) != 3 || m.ColumnIndex(table.ColumnID(2)) >= 0 {
		t.Errorf("the rebuilt segment has %d columns and shares %v", len(m.Columns), m.Shared)
	}
	for _, patch := range [][]byte{description, nil} {
		stage.Patch = patch
		if entry, err := EncodeCommand(stage); err != nil || StagesPatch(entry) != (patch != nil) {
			t.Errorf("a description of %d bytes is misjudged: %v", len(patch), err)
		}
	}
}

func TestHolesAreNeverSeen(t *testing.T) {
	t.Parallel()
	tab := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), vectortest.IntsTable())
	insert(t, tab, "load", 10, vectortest.IntsBatch(0, 1, 2, 3))
	mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 11, InlineDelete: []uint64{0}})
	mustOutcome(t, tab, Staged, patchOf(t, tab, "patch", 1, []uint64{1, 3}, vectortest.Ints(10, 30))...)
	keys := func(s *Snapshot, err error) []int64 {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		defer s.Release()
		return slices.Sorted(slices.Values(columnar.Values[int64](drain(t, s, ScanOptions{Columns: []int{0}}).Cols[0])))
	}
	own := &Uncommitted{Subtransactions: []Subtransaction{{Txn: "patch", Segments: 1}}}
	own.Deleted.AddMany([]uint64{1, 3})
	if got := keys(tab.SnapshotWith(15, own)); !slices.Equal(got, []int64{1, 2, 3}) {
		t.Errorf("the transaction sees %v", got)
	}
	mustOutcome(t, tab, Prepared, Prepare{Txn: "patch", Segments: 1, Deletes: 1, Primary: testTablet})
	if got := keys(tab.ValidationSnapshot(15, "patch")); !slices.Equal(got, []int64{1, 2, 3}) {
		t.Errorf("its validation sees %v", got)
	}
	mustOutcome(t, tab, Committed, Commit{Txn: "patch", Segments: 1, Timestamp: 20})
	if got := keys(tab.ValidationSnapshot(15, "other")); !slices.Equal(got, []int64{1, 1, 2, 3, 3}) {
		t.Errorf("a validation from before the commit sees %v", got)
	}
}

func TestBadPatchesAbort(t *testing.T) {
	t.Parallel()
	tab := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), vectortest.IntsTable())
	insert(t, tab, "load", 10, vectortest.IntsBatch(0, 1, 2))
	good := patchOf(t, tab, "", 1, []uint64{0, 1}, vectortest.Ints(5, 6))[0].(Stage)
	refused := func(what string, commands ...Command) {
		t.Helper()
		if last := apply(t, tab, commands...)[len(commands)-1]; last.Outcome != Aborted || last.Err.Code != sqlstate.ProtocolViolation {
			t.Errorf("%s: %+v", what, last)
		}
	}
	for n := 1; n < len(good.Patch); n++ {
		c := good
		c.Txn, c.Patch = string(rune('A'+n)), good.Patch[:n]
		refused("a truncated description", c)
	}
	c := good
	c.Txn, c.Data = "wide", encoded(t, tab.Table(), vectortest.IntsBatch(0, 1, 2)).Parts()[0]
	refused("whole rows as a patch", c)
	good.Txn = "keeps"
	refused("a source that is not deleted", good, Commit{Txn: good.Txn, Timestamp: 20, Segments: 1, InlineDelete: []uint64{0}})
	good.Txn = "twice"
	c = good
	c.Seq = 1
	refused("two patches of a row", good, c, Commit{Txn: good.Txn, Timestamp: 20, Segments: 2, InlineDelete: []uint64{0, 1}})
}

// A wide table shares the chunks of sparse patches, until scans would pass over too many holes.
func TestSparsePatches(t *testing.T) {
	t.Parallel()
	const rows = 4000
	table := vectortest.TableOf(nil, slices.Repeat([]arrow.DataType{catalog.BigInt}, 40)...)
	tab, keys := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), table), vectortest.Sequence(0, rows)
	rand.New(rand.NewPCG(1, 1)).Shuffle(rows, func(i, j int) { keys[i], keys[j] = keys[j], keys[i] }) // A sequence takes no space.
	insert(t, tab, "load", 10, vectortest.BatchOf(slices.Repeat([]*columnar.Vector{vectortest.Ints(keys...)}, 40)...))
	every := func(step, first int) (ids []uint64, values *columnar.Vector) {
		for id := first; id < rows; id += step {
			ids = append(ids, uint64(id))
		}
		return ids, vectortest.Ints(vectortest.Sequence(rows, int64(len(ids)))...)
	}
	worth := func(ids []uint64, values *columnar.Vector) bool {
		b, release, err := tab.BuildPatches(table, []int{1}, func(int) *columnar.Vector { return nil })
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		full, err := b.Add(ids, []*columnar.Vector{values})
		if err != nil {
			t.Fatal(err)
		}
		return append(full, b.Shrink(0)...)[0].WorthSharing()
	}
	if worth(every(40, 0)) {
		t.Error("a patch has forty positions per row")
	}
	for i, txn := range []string{"first", "second"} {
		ids, values := every(20, i)
		if !worth(ids, values) {
			t.Fatalf("the %s twentieth is copied", txn)
		}
		commitStaged(t, tab, txn, uint64(20+i), 1, patchOf(t, tab, txn, 1, ids, values))
	}
	again, values := every(20, 0)
	for i := range again {
		again[i] += rows
	}
	if worth(every(20, 2)) || !worth(every(4, 2)) || !worth(again, values) {
		t.Error("a tablet with many holes must copy only sparse rows that leave others behind")
	}
	s := mustSnapshot(t, tab, 30)
	defer s.Release()
	var sum int64
	for _, n := range columnar.Values[int64](drain(t, s, ScanOptions{Columns: []int{0}}).Cols[0]) {
		sum += n
	}
	first := tab.views.current().manifest[0].Meta.Columns[0].Chunk.Size
	if bytes := s.Stats().Columns[0].Bytes; sum != rows*(rows-1)/2 || bytes > uint64(first)*5/4 {
		t.Errorf("the sum is %d, and a column of %d bytes counts %d", sum, first, bytes)
	}
}
