package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/base/threshold"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

var bothFormats = []encoding.Format{encoding.Blocked, encoding.Unblocked}

func encodedAs(t testing.TB, format encoding.Format, table *catalog.Table, b *columnar.Batch) *Segment {
	t.Helper()
	seg, err := segment.EncodeYielding(format, table, []*columnar.Batch{b}, func() {})
	if err != nil {
		t.Fatal(err)
	}
	return seg
}

// versionWriting returns the version of a cluster that writes a format.
func versionWriting(format encoding.Format) compat.Cluster {
	if format == encoding.Unblocked {
		return compat.Cluster{Active: 5, Required: 5}
	}
	return compat.Cluster{Active: compat.Version, Required: compat.Version}
}

// tabletWith returns a tablet of a new store, with the segments committed at the timestamp 1.
func tabletWith(t testing.TB, cacheBytes int64, table *catalog.Table, segments ...*Segment) *Tablet {
	opts := epochClock()
	opts.CacheBytes = cacheBytes
	tab := mustTablet(t, openQuiet(t, t.TempDir(), opts), table)
	for i, seg := range segments {
		mustOutcome(t, tab, Staged, stages("load", uint32(i), seg)...)
	}
	mustOutcome(t, tab, Committed, Commit{Txn: "load", Segments: uint32(len(segments)), Timestamp: 1})
	return tab
}

// eachLateBatch passes the unfilled batches of a scan to visit, with the ids of their rows.
func eachLateBatch(t testing.TB, tab *Tablet, opts ScanOptions, visit func(s *Scanner, b *columnar.Batch, ids []int64)) error {
	snap := mustSnapshot(t, tab, 9)
	defer snap.Release()
	opts.RowIDs = true
	scanners, err := snap.Scan(opts)
	if err != nil {
		return err
	}
	for scanners[0].ReadLate(); ; {
		b, err := scanners[0].Next(t.Context())
		if b == nil {
			return err
		}
		visit(scanners[0], b, columnar.Values[int64](b.Cols[len(opts.Columns)]))
	}
}

func TestLateFillsOfEveryType(t *testing.T) {
	t.Parallel()
	checkLateFills(t, 2*segment.BlockRows+77)
}

func TestLateFillsOfSmallBlocks(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	checkLateFills(t, 777)
}

func checkLateFills(t *testing.T, rows int) {
	rng, types := rand.New(rand.NewPCG(8, 7)), slices.Concat(vectortest.EveryType(), vectortest.EveryType())
	table, want := vectortest.TableOf(nil, types...), make([]*columnar.Vector, len(types))
	for c, dt := range types {
		want[c] = vectortest.Random(t, rng, dt, rows, []int{9, 1e6}[2*c/len(types)], c%3*4)
		if c%3 == 1 && columnar.Width(want[c].Type) > 0 {
			clear(want[c].Valid[:rows/16])
		}
	}
	for _, format := range bothFormats {
		seg := encodedAs(t, format, table, vectortest.BatchOf(want...))
		for _, cacheBytes := range []int64{1 << 10, 400 << 10, 64 << 20} {
			tab := tabletWith(t, cacheBytes, table, seg)
			for round := range 4 {
				if round == 2 {
					tab.store.cache.DropInstance(tab.state.local.instance)
					mustOutcome(t, tab, Staged, StageDelete{Txn: "gaps", Rows: []uint64{3, 700, uint64(rows - 2)}})
					mustOutcome(t, tab, Committed, Commit{Txn: "gaps", Deletes: 1, Timestamp: 2})
				}
				for c := range types {
					opts := ScanOptions{Columns: []int{c}, FirstRow: uint64(rng.IntN(2) * rng.IntN(rows))}
					err := eachLateBatch(t, tab, opts, func(s *Scanner, b *columnar.Batch, ids []int64) {
						if err := fillAtRandom(rng, s, b, ids, want[c]); err != nil {
							t.Fatalf("%s in format %d, cache of %d, round %d: %v", types[c], format, cacheBytes, round, err)
						}
					})
					if err != nil {
						t.Fatal(err)
					}
					checkRandomRange(t, rng, tab, c, want[c])
				}
			}
			if tab.store.cache.DropInstance(tab.state.local.instance); tab.store.cache.Used() != 0 {
				t.Errorf("an empty cache counts %d bytes", tab.store.cache.Used())
			}
		}
	}
}

// fillAtRandom fills a few selections, and compares all rows that were filled after each.
func fillAtRandom(rng *rand.Rand, s *Scanner, b *columnar.Batch, ids []int64, want *columnar.Vector) error {
	var filled, stored []int32
	for range rng.IntN(4) {
		sel, gap := []int32{}, []int{1, 10, 300, 3000, 9000}[rng.IntN(5)]
		for row := rng.IntN(gap); row < b.Len; row += 1 + rng.IntN(gap) {
			sel, filled, stored = append(sel, int32(row)), append(filled, int32(row)), append(stored, int32(ids[row]))
		}
		if err := s.Read(0, sel); err != nil {
			return err
		}
		if err := vectortest.SameValues(columnar.Gather(b.Cols[0], filled, nil), columnar.Gather(want, stored, nil)); err != nil {
			return err
		}
	}
	if v, err := b.Cols[0].Clone().Flatten(); err != nil || v.Len != b.Len {
		return fmt.Errorf("the vector is malformed: %v", err)
	}
	return nil
}

func checkRandomRange(t *testing.T, rng *rand.Rand, tab *Tablet, column int, want *columnar.Vector) {
	v, from := tab.views.current(), rng.IntN(want.Len)
	to := min(from+1+rng.IntN(2)*rng.IntN(3000), want.Len)
	got, err := tab.store.reader(tab.Table(), v).ColumnRange(v.manifest[0].ID, v.manifest[0].Meta, column, from, to)
	if err == nil {
		err = vectortest.SameValues(got, want.Slice(from, to))
	}
	if err != nil {
		t.Fatalf("rows %d to %d of %s: %v", from, to, want.Type, err)
	}
}

// logLines returns distinct strings of about 100 bytes, which compress well.
func logLines(rows int) *columnar.Vector {
	rng, v := rand.New(rand.NewPCG(1, 1)), &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}}
	for range rows {
		v.Data = fmt.Appendf(v.Data, "request %d was answered by the gateway in the north without any error after a while", rng.Int32())
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	return v
}

// fillRow reads one row of a column through a scan of the whole tablet.
func fillRow(t testing.TB, tab *Tablet, column int, id int64) (value *columnar.Vector, _ error) {
	var failed error
	err := eachLateBatch(t, tab, ScanOptions{Columns: []int{column}}, func(s *Scanner, b *columnar.Batch, ids []int64) {
		if row := slices.Index(ids, id); row >= 0 {
			failed = s.Read(0, []int32{int32(row)})
			value = columnar.Gather(b.Cols[0], []int32{int32(row)}, nil)
		}
	})
	if err != failed {
		t.Errorf("Read says %v, and Next %v", failed, err)
	}
	return value, err
}

// flipChunkByte damages, or repairs, a byte of a column of the first segment.
func flipChunkByte(t *testing.T, tab *Tablet, column, offset int) {
	seg := tab.views.current().manifest[0]
	ref := seg.Meta.Within(seg.Meta.Columns[column].Chunk, offset, offset+1)
	if ref.Part == 0 {
		ref.Offset += uint32(seg.Meta.HeaderBytes)
	}
	key := tab.state.local.space.Key(chunks.PartKey(seg.ID, int(ref.Part)))
	value, err := tab.store.db.Get(key)
	if err != nil {
		t.Fatal(err)
	}
	value[ref.Offset] ^= 1
	batch := tab.store.db.NewAtomicBatch()
	if err := errors.Join(batch.Set(key, value), batch.Commit()); err != nil {
		t.Fatal(err)
	}
}

func TestDamageIsFoundByBlock(t *testing.T) {
	t.Parallel()
	const rows = 3 * segment.BlockRows
	rng, types := rand.New(rand.NewPCG(2, 7)), vectortest.EveryType()
	table, want := vectortest.TableOf(nil, types...), make([]*columnar.Vector, len(types))
	for c, dt := range types {
		want[c] = vectortest.Random(t, rng, dt, rows, 1e6, 5)
	}
	tab := tabletWith(t, 64<<20, table, encoded(t, table, vectortest.BatchOf(want...)))
	view := tab.views.current()
	seg, r := view.manifest[0], tab.store.reader(table, view)
	expectDamage := func(c, row int, where string) {
		t.Helper()
		_, scanned := fillRow(t, tab, c, int64(row))
		_, fetched := r.ColumnRange(seg.ID, seg.Meta, c, row, row+1)
		for _, err := range []error{scanned, fetched} {
			if sqlstate.CodeOf(err) != sqlstate.DataCorrupted || !strings.Contains(err.Error(), fmt.Sprintf(`column "c%d"`, c)) {
				t.Errorf("%s: damage in %s gives %v", types[c], where, err)
			}
		}
	}
	for c := range types {
		flipChunkByte(t, tab, c, 3)
		expectDamage(c, 5, "the directory")
		flipChunkByte(t, tab, c, 3)
		flipChunkByte(t, tab, c, int(seg.Meta.Columns[c].Chunk.Size)-1)
		if got, err := fillRow(t, tab, c, 5); err != nil || vectortest.SameValues(got, want[c].Slice(5, 6)) != nil {
			t.Errorf("%s: an intact block gives another value, or %v", types[c], err)
		}
		expectDamage(c, rows-1, "the last block")
	}
}

func TestBlocksThatSpanParts(t *testing.T) {
	t.Parallel()
	const rows, size = 5000, 1001
	want := &columnar.Vector{Type: catalog.Bytea, Len: rows, Data: make([]byte, rows*size)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(want.Data) // never fails
	for row := range rows + 1 {
		want.Offsets = append(want.Offsets, int32(row*size))
	}
	table := vectortest.TableOf([]int{0}, catalog.Bytea)
	tab := tabletWith(t, 1<<20, table, encoded(t, table, vectortest.BatchOf(want)))
	expectColumns(t, tab, 1, []*columnar.Vector{want})
	view := tab.views.current()
	seg, r := view.manifest[0], tab.store.reader(table, view)
	for row := 0; row < rows; row += 31 {
		key := catalog.AppendKey(nil, []*columnar.Vector{want}, row)
		if found, err := r.KeyRows(seg.ID, seg.Meta, &segment.KeyProbe{Key: key, Hash: xxhash.Sum64(key)}); !slices.Equal(found, []int{row}) {
			t.Fatalf("the key of row %d is in %v: %v", row, found, err)
		}
	}
}

func TestKeptBatchesStayIntact(t *testing.T) {
	t.Parallel()
	const rows = 3 * segment.BlockRows
	table := vectortest.TableOf(nil, catalog.Text, catalog.BigInt, catalog.Real)
	rng := rand.New(rand.NewPCG(3, 3))
	want := vectortest.BatchOf(logLines(rows), vectortest.Random(t, rng, catalog.BigInt, rows, 1e6, 3),
		vectortest.Random(t, rng, catalog.Real, rows, 1e6, 0))
	scanners, err := mustSnapshot(t, tabletWith(t, 1<<10, table, encoded(t, table, want)), 1).Scan(ScanOptions{Columns: []int{0, 1, 2}})
	if err != nil {
		t.Fatal(err)
	}
	var kept [3]*columnar.Batch
	for i := range kept {
		if kept[i], err = scanners[0].Next(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for i, b := range kept {
		for c, v := range b.Cols {
			if err := vectortest.SameValues(v, want.Cols[c].Slice(i*b.Len, (i+1)*b.Len)); err != nil {
				t.Errorf("batch %d, column %d: %v", i, c, err)
			}
		}
	}
}

func TestOneRowDecodesOneBlock(t *testing.T) {
	t.Parallel()
	table, lines := vectortest.TableOf(nil, catalog.Text), logLines(20_000)
	for _, format := range bothFormats {
		tab := tabletWith(t, 64<<20, table, encodedAs(t, format, table, vectortest.BatchOf(lines)))
		if _, err := fillRow(t, tab, 0, -1); err != nil || tab.store.cache.Used() != 0 {
			t.Errorf("format %d: a column that is never filled takes %d bytes: %v", format, tab.store.cache.Used(), err)
		}
		if _, err := fillRow(t, tab, 0, 12345); err != nil || tab.store.cache.Used() > 100<<10 {
			t.Errorf("format %d: one row takes %d bytes: %v", format, tab.store.cache.Used(), err)
		}
	}
}

func TestCacheHoldsTextCompressed(t *testing.T) {
	t.Parallel()
	table, lines := vectortest.TableOf(nil, catalog.Text), logLines(20_000)
	seg := encoded(t, table, vectortest.BatchOf(lines))
	tab := tabletWith(t, int64(2*len(lines.Data)), table, seg, seg, seg, seg)
	for run := range 4 {
		_, before := tab.store.cache.Requests()
		readAll(t, tab, 1)
		if _, after := tab.store.cache.Requests(); run == 3 && after > before {
			t.Errorf("text of twice the cache's size still has %d misses", after-before)
		}
	}
}

func TestVacuumConvertsOldChunks(t *testing.T) {
	t.Parallel()
	const rows = 2 * segment.BlockRows
	var finalized atomic.Bool
	opts := epochClock()
	opts.Version = func() compat.Cluster {
		if finalized.Load() {
			return versionWriting(encoding.Blocked)
		}
		return versionWriting(encoding.Unblocked)
	}
	table := vectortest.TableOf(nil, catalog.Text, catalog.BigInt)
	want := []*columnar.Vector{logLines(rows), vectortest.Ints(vectortest.Sequence(0, rows)...)}
	store := openQuiet(t, t.TempDir(), opts)
	for id, patched := range []bool{false, true} {
		finalized.Store(false)
		tab, err := store.OpenTablet(table, catalog.TabletID(id+1))
		if err != nil {
			t.Fatal(err)
		}
		old := encodedAs(t, encoding.Unblocked, table, vectortest.BatchOf(want...))
		mustOutcome(t, tab, Committed, Commit{Txn: "load", Timestamp: 1, Inline: old.Parts()[0]})
		last := func() *segment.Meta { return tab.views.current().manifest[len(tab.views.current().manifest)-1].Meta }
		if before := last(); tab.Vacuum(t.Context()) != nil || last() != before || old.Parts()[0][4] != 5 {
			t.Error("the segment does not keep format 5 during the upgrade")
		}
		if finalized.Store(true); patched {
			want[1] = vectortest.Ints(vectortest.Sequence(7, rows)...)
			commitStaged(t, tab, "patch", 2, 1, patchOf(t, tab, "patch", 1, idsFrom(0, rows), want[1]))
			if m := last(); m.Shared == nil || !m.HasChunksBefore(encoding.Blocked) || m.Columns[1].Directory.Size == 0 {
				t.Error("the derived segment does not have a chunk of each format")
			}
			expectColumns(t, tab, 2, want)
		}
		if err := tab.Vacuum(t.Context()); err != nil || last().HasChunksBefore(encoding.Blocked) {
			t.Errorf("VACUUM has left an old chunk: %v", err)
		}
		expectColumns(t, tab, 2, want)
	}
}
