package storage

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/docpath"
	"skein/sqlstate"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

// links returns strings that begin like their neighbours. Half of them repeat one, and some are empty or NULL.
func links(rows int) *columnar.Vector {
	rng := rand.New(rand.NewPCG(4, 4))
	v := &columnar.Vector{Type: catalog.Text, Len: rows, Offsets: []int32{0}, Valid: columnar.NewBitmap(rows)}
	for row := range rows {
		switch site := uint64(row/40+1) * 0x9e3779b97f4a7c15; {
		case row%101 == 0:
			v.Valid[row/8] &^= 1 << (row % 8)
		case row%103 == 0:
		case row > 30 && rng.IntN(2) == 0:
			v.Data = append(v.Data, v.BytesAt(row-1-rng.IntN(30))...)
		default:
			v.Data = fmt.Appendf(v.Data, "https://%x.example/%x/articles?id=%d", site, site*site, rng.IntN(1e7))
		}
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	return v
}

func TestLateFillsOfSharedPrefixes(t *testing.T) {
	t.Parallel()
	rng, table, want := rand.New(rand.NewPCG(5, 5)), vectortest.TableOf(nil, catalog.Text), links(6*segment.BlockRows+9)
	seg, old := encodedAs(t, encoding.Prefixed, table, vectortest.BatchOf(want)), encodedAs(t, encoding.Blocked, table, vectortest.BatchOf(want))
	if seg.Bytes() == old.Bytes() || seg.Bytes() > old.Bytes()*11/10 {
		t.Errorf("the segment has %d bytes, and %d in the format before", seg.Bytes(), old.Bytes())
	}
	for _, cacheBytes := range []int64{1 << 10, 2 << 20, 64 << 20} {
		tab := tabletWith(t, cacheBytes, table, seg)
		for round := range 6 {
			err := eachLateBatch(t, tab, ScanOptions{Columns: []int{0}}, func(s *Scanner, b *columnar.Batch, ids []int64) {
				if err := fillAtRandom(rng, s, b, ids, want); err != nil {
					t.Fatalf("cache of %d, round %d: %v", cacheBytes, round, err)
				}
			})
			if err != nil {
				t.Fatal(err)
			}
			checkRandomRange(t, rng, tab, 0, want)
		}
		expectColumns(t, tab, 1, []*columnar.Vector{want})
	}
}

func TestOnlyARepeatedScanCachesDecodedValues(t *testing.T) {
	t.Parallel()
	table, want := vectortest.TableOf(nil, catalog.Text), links(segment.MaxRows)
	seg := encoded(t, table, vectortest.BatchOf(want))
	tab := tabletWith(t, 256<<20, table, seg)
	tab.store.cache.DropInstance(tab.state.local.instance)

	expectColumns(t, tab, 1, []*columnar.Vector{want})
	if used := tab.store.cache.Used(); used < int64(seg.Bytes())*9/10 || used > int64(seg.Bytes())*11/10 {
		t.Errorf("one scan leaves %d bytes in the cache, and %d are stored", used, seg.Bytes())
	}
	flipChunkByte(t, tab, 0, seg.Bytes()/2) // The next scan would fail if it read the store.
	expectColumns(t, tab, 1, []*columnar.Vector{want})
	decoded := int64(len(want.Data) + 4*want.Len)
	if used := tab.store.cache.Used(); used < decoded || used > decoded+int64(seg.Bytes())/2 {
		t.Errorf("two scans leave %d bytes in the cache, and the values have %d", used, decoded)
	}

	tab.store.cache.DropInstance(tab.state.local.instance)
	if err := scanLengths(t, tab, ScanOptions{}, want, false); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Errorf("a scan of the damaged chunk gives %v", err)
	}
}

// scanLengths compares the lengths and NULLs of the first column. With onlyLengths, it tells the scan so.
func scanLengths(t *testing.T, tab *Tablet, opts ScanOptions, want *columnar.Vector, onlyLengths bool) error {
	snap := mustSnapshot(t, tab, 9)
	defer snap.Release()
	opts.Columns, opts.RowIDs = []int{0}, true
	scanners, err := snap.Scan(opts)
	if err != nil {
		return err
	}
	s := scanners[0]
	if s.ReuseMemory(); onlyLengths {
		s.OnlyLengths(0)
	}
	for {
		b, err := s.Next(t.Context())
		if b == nil {
			return err
		}
		for i := range b.Rows() {
			if b.Sel != nil {
				i = int(b.Sel[i])
			}
			got, row := b.Cols[0], int(columnar.Values[int64](b.Cols[1])[i])%want.Len
			if got.IsNull(i) != want.IsNull(row) || !got.IsNull(i) && len(got.BytesAt(i)) != len(want.BytesAt(row)) {
				t.Fatalf("row %d has another length or validity than %q", row, want.BytesAt(row))
			}
		}
	}
}

func TestScanOfLengthsCachesNoText(t *testing.T) {
	t.Parallel()
	table, want := vectortest.TableOf(nil, catalog.Text), links(segment.MaxRows/2)
	seg := encoded(t, table, vectortest.BatchOf(want))
	tab := tabletWith(t, 256<<20, table, seg, seg)
	tab.store.cache.DropInstance(tab.state.local.instance)
	for range 3 {
		if err := scanLengths(t, tab, ScanOptions{}, want, true); err != nil {
			t.Fatal(err)
		}
	}
	// The first block is decoded before the scan turns out to need most.
	if used := tab.store.cache.Used(); used > int64(len(want.Data))/5 {
		t.Errorf("the cache has %d bytes for %d rows", used, 2*want.Len)
	}

	tab.store.cache.DropInstance(tab.state.local.instance)
	flipChunkByte(t, tab, 0, seg.Bytes()/2)
	if err := scanLengths(t, tab, ScanOptions{}, want, true); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Errorf("the lengths of a damaged chunk give %v", err)
	}
}

func TestLengthsInEveryFormatAndCache(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	rng, table := rand.New(rand.NewPCG(6, 6)), vectortest.TableOf(nil, catalog.Text)
	const rows = 2*segment.BlockRows + 50
	for _, want := range []*columnar.Vector{links(rows), vectortest.Random(t, rng, catalog.Text, rows, 9, 4)} {
		for _, format := range []encoding.Format{encoding.Unblocked, encoding.Blocked, encoding.Prefixed} {
			seg := encodedAs(t, format, table, vectortest.BatchOf(want))
			for _, cacheBytes := range []int64{1 << 10, 64 << 20} {
				tab := tabletWith(t, cacheBytes, table, seg, seg)
				mustOutcome(t, tab, Staged, StageDelete{Txn: "gaps", Rows: []uint64{3, 700, rows + 2}})
				mustOutcome(t, tab, Committed, Commit{Txn: "gaps", Deletes: 1, Timestamp: 2})
				for round := range 8 {
					if round == 2 {
						tab.store.cache.DropInstance(tab.state.local.instance)
					}
					opts, readsText := ScanOptions{FirstRow: uint64(round % 2 * rng.IntN(2*rows))}, 2 <= round && round < 6
					if err := scanLengths(t, tab, opts, want, !readsText); err != nil {
						t.Fatal(err)
					}
				}
				if tab.store.cache.DropInstance(tab.state.local.instance); tab.store.cache.Used() != 0 {
					t.Errorf("an empty cache counts %d bytes", tab.store.cache.Used())
				}
			}
		}
	}
}

// A path is put together from the blocks of its piece, which must therefore not have dictionaries of their own.
func TestPathOfStringsWithSharedPrefixes(t *testing.T) {
	t.Parallel()
	want := links(8 * segment.BlockRows)
	texts := make([]string, want.Len)
	for row := range texts {
		texts[row] = fmt.Sprintf(`{"n": %d}`, row)
		if !want.IsNull(row) {
			texts[row] = fmt.Sprintf(`{"n": %d, "link": "%s"}`, row, want.BytesAt(row))
		}
	}
	path := docpath.Path{Keys: []string{"link"}, Kinds: docpath.Any, As: docpath.AsText}
	for _, cacheBytes := range []int64{1 << 10, 64 << 20} {
		tab := documentTablet(t, encoding.Prefixed, cacheBytes, vectortest.Documents(texts...))
		for range 3 {
			got := drain(t, mustSnapshot(t, tab, 1), ScanOptions{Columns: []int{1}, Paths: []docpath.Path{path}})
			if err := vectortest.SameValues(got.Cols[0], want); err != nil {
				t.Fatalf("cache of %d: %v", cacheBytes, err)
			}
		}
	}
}
