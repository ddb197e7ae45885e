package storage

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/testing/testtier"
	"skein/internal/types/coltype"
	"skein/internal/types/docpath"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
	"skein/storage/internal/shred"
	"skein/storage/internal/vectortest"
)

func documentTablet(t testing.TB, format encoding.Format, cacheBytes int64, documents *columnar.Vector) *Tablet {
	table := vectortest.TableOf(nil, coltype.JSONB)
	return tabletWith(t, cacheBytes, table, encodedAs(t, format, table, vectortest.BatchOf(documents)))
}

func TestPathsOfEveryStoredForm(t *testing.T) {
	t.Parallel()
	checkPathScans(t, 2*segment.BlockRows+77, 4)
}

func TestPathsOfSmallBlocks(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	checkPathScans(t, 700, 20)
}

func checkPathScans(t *testing.T, rows, paths int) {
	if !testtier.Reduced(t) {
		paths *= 4
	}
	rng, repeated := rand.New(rand.NewPCG(8, 8)), make([]int32, rows)
	regular, odd := vectortest.RandomDocuments(t, rng, rows, false), vectortest.RandomDocuments(t, rng, rows, true)
	constant := columnar.Gather(regular, repeated, nil)
	for row := range repeated {
		repeated[row] = rng.Int32N(int32(rows / 100))
	}
	for _, documents := range []*columnar.Vector{regular, odd, constant, columnar.Gather(odd, repeated, nil), odd.Slice(0, 20)} {
		for _, format := range []encoding.Format{encoding.Prefixed, encoding.Blocked, encoding.Unblocked} {
			cacheSizes := []int64{1 << 10, 400 << 10, 64 << 20}
			if testtier.Reduced(t) {
				cacheSizes = cacheSizes[rng.IntN(3):][:1]
			}
			for _, cacheBytes := range cacheSizes {
				tab := documentTablet(t, format, cacheBytes, documents)
				checkColumnScans(t, rng, tab, ScanOptions{Columns: []int{0}}, documents)
				for i := range paths {
					if i == paths/2 {
						mustOutcome(t, tab, Staged, StageDelete{Txn: "gaps", Rows: []uint64{3, uint64(documents.Len - 2)}})
						mustOutcome(t, tab, Committed, Commit{Txn: "gaps", Deletes: 1, Timestamp: 2})
					}
					path := vectortest.RandomPath(rng)
					want, err := shred.Extract(path, documents)
					if err != nil {
						t.Fatal(err)
					}
					both := []docpath.Path{vectortest.RandomPath(rng), path}
					checkColumnScans(t, rng, tab, ScanOptions{Columns: []int{2, 1}, Paths: both}, want)
					checkPathPredicate(t, rng, tab, path, want)
				}
				seg, decoded := tab.views.current().manifest[0], tab.store.cache
				decoded.DropSegment(tab.state.local.instance, seg.ID)
				if decoded.DropColumn(chunks.ColumnKey(tab.state.local.instance, seg.ID, seg.Meta, 0)); decoded.Used() != 0 {
					t.Errorf("the cache keeps %d bytes of a dropped column", decoded.Used())
				}
			}
		}
	}
}

// checkColumnScans reads one row, some rows and all rows late, and keeps the batches of a plain scan.
func checkColumnScans(t *testing.T, rng *rand.Rand, tab *Tablet, all ScanOptions, want *columnar.Vector) {
	for _, way := range rng.Perm(4) {
		opts, first := all, uint64(rng.IntN(want.Len))
		switch way {
		case 0:
			opts.Rows = []uint64{first}
		case 1:
			opts.FirstRow, opts.EndRow = first, first+uint64(1+rng.IntN(want.Len/4))
		case 2:
			checkKeptBatches(t, tab, opts, want)
			continue
		}
		err := eachLateBatch(t, tab, opts, func(s *Scanner, b *columnar.Batch, ids []int64) {
			other := s.Read(len(opts.Columns)-1, []int32{rng.Int32N(int32(b.Len))})
			if err := errors.Join(other, fillAtRandom(rng, s, b, ids, want)); err != nil {
				t.Fatalf("%+v: %v", opts, err)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// checkKeptBatches compares the batches of concurrent scanners after their end.
func checkKeptBatches(t *testing.T, tab *Tablet, opts ScanOptions, want *columnar.Vector) {
	snap := mustSnapshot(t, tab, 9)
	defer snap.Release()
	opts.RowIDs, opts.Parallelism = true, 2
	scanners, err := snap.Scan(opts)
	if err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	for _, s := range scanners {
		group.Go(func() {
			var kept []*columnar.Batch
			b, err := s.Next(t.Context())
			for ; b != nil; b, err = s.Next(t.Context()) {
				kept = append(kept, b)
			}
			for _, b := range kept {
				first := int(columnar.Values[int64](b.Cols[len(opts.Columns)])[0])
				got, stored := b.Cols[0], want.Slice(first, first+b.Len)
				if b.Sel != nil {
					got, stored = columnar.Gather(got, b.Sel, nil), columnar.Gather(stored, b.Sel, nil)
				}
				err = errors.Join(err, vectortest.SameValues(got, stored))
			}
			if err != nil {
				t.Errorf("%+v: %v", opts.Paths, err)
			}
		})
	}
	group.Wait()
}

// idsWhere returns the rows that a predicate on a path does not skip.
func idsWhere(t *testing.T, tab *Tablet, path docpath.Path, op segment.Op, values ...any) (all []int64) {
	opts := ScanOptions{Paths: []docpath.Path{path}, Predicates: []Predicate{{Column: 1, Op: op, Values: values}}}
	if err := eachLateBatch(t, tab, opts, func(_ *Scanner, _ *columnar.Batch, ids []int64) { all = append(all, ids...) }); err != nil {
		t.Fatal(err)
	}
	return all
}

// checkPathPredicate checks that what holds for a row does not skip it.
func checkPathPredicate(t *testing.T, rng *rand.Rand, tab *Tablet, path docpath.Path, want *columnar.Vector) {
	for range 8 {
		row, op, values := 4+rng.IntN(want.Len-6), OpIsNotNull, []any(nil)
		if want.IsNull(row) {
			op = OpIsNull
		} else if path.As != docpath.AsJSON && path.As != docpath.AsNumeric {
			op = []segment.Op{OpEqual, OpLessEqual, OpGreaterEqual}[rng.IntN(3)]
			values = []any{catalog.KeyValue(want.Type, catalog.AppendKey(nil, []*columnar.Vector{want}, row))}
		}
		if !slices.Contains(idsWhere(t, tab, path, op, values...), int64(row)) {
			t.Fatalf("%+v: operator %d with %v skips row %d", path, op, values, row)
		}
	}
}

func TestZoneMapsOfPaths(t *testing.T) {
	t.Parallel()
	const rows = 4 * segment.BlockRows
	days := make([]string, rows)
	for row := range days {
		days[row] = fmt.Sprintf(`{"day": %d}`, row/1024)
	}
	shredded := documentTablet(t, encoding.Blocked, 1<<20, vectortest.RandomDocuments(t, rand.New(rand.NewPCG(1, 1)), rows, false))
	repeated := documentTablet(t, encoding.Blocked, 1<<20, vectortest.Documents(days...))
	for _, tc := range []struct {
		tab    *Tablet
		key    string
		form   docpath.Form
		op     segment.Op
		values []any
		blocks int
	}{
		{shredded, "n", docpath.AsBigInt, OpEqual, []any{int64(5000)}, 1},
		{shredded, "n", docpath.AsDouble, OpLess, []any{4095.5}, 1},
		{shredded, "n", docpath.AsBool, OpIsNotNull, nil, 0},
		{shredded, "s", docpath.AsText, OpEqual, []any{"x"}, 0},
		{shredded, "w", docpath.AsText, OpEqual, []any{"w0"}, 1},
		{shredded, "late", docpath.AsDouble, OpGreater, []any{4000.0}, 1},
		{shredded, "late", docpath.AsPresence, OpIsNotNull, nil, 2},
		{shredded, "late", docpath.AsText, OpEqual, []any{"4000"}, 2},
		{repeated, "day", docpath.AsBigInt, OpEqual, []any{int64(9)}, 1},
	} {
		path := docpath.Path{Keys: []string{tc.key}, Kinds: docpath.Any, As: tc.form}
		if got := len(idsWhere(t, tc.tab, path, tc.op, tc.values...)); got != tc.blocks*segment.BlockRows {
			t.Errorf("%+v: operator %d with %v reads %d rows, want %d blocks", path, tc.op, tc.values, got, tc.blocks)
		}
	}
}

func TestPathsOfADefault(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(2, 2))
	documents := vectortest.RandomDocuments(t, rng, 60, true)
	tab, wider := documentTablet(t, encoding.Blocked, 1<<20, documents), vectortest.TableOf(nil, coltype.JSONB, coltype.JSONB)
	for row := range documents.Len {
		path, value := vectortest.RandomPath(rng), columnar.NewConst(coltype.JSONB, documents.BytesAt(row), documents.Len)
		if path.Column = 1; documents.IsNull(row) {
			value = columnar.NewNull(coltype.JSONB, documents.Len)
		}
		opts := ScanOptions{Table: wider, Columns: []int{2}, Paths: []docpath.Path{path}}
		opts.DefaultOf = func(int) *columnar.Vector { return value }
		checkColumnScans(t, rng, tab, opts, vectortest.PathOf(t, path, value))
	}
}

func TestPathsOfAChunkOfSeveralParts(t *testing.T) {
	t.Parallel()
	random := rand.NewChaCha8([32]byte{})
	for _, rows := range []int{40, 140} {
		texts, noise := make([]string, rows), make([]byte, 32<<10)
		for row := range texts {
			_, _ = random.Read(noise) // It never fails.
			texts[row] = fmt.Sprintf(`{"a": "%x", "n": %d, "u": "%[1]x", "z": %[2]d}`, noise, row)
		}
		documents, path := vectortest.Documents(texts...), docpath.Path{Keys: []string{"z"}, Kinds: docpath.Any, As: docpath.AsBigInt}
		tab, rng := documentTablet(t, encoding.Blocked, 1<<20, documents), rand.New(random)
		checkColumnScans(t, rng, tab, ScanOptions{Columns: []int{0}}, documents)
		checkColumnScans(t, rng, tab, ScanOptions{Columns: []int{1}, Paths: []docpath.Path{path}}, vectortest.PathOf(t, path, documents))
	}
}

// Each byte of a shredded chunk has a checksum, so a read gives the right values or XX001.
func TestDamageOfShreddedPaths(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	rng, table := rand.New(rand.NewPCG(3, 3)), vectortest.TableOf(nil, coltype.JSONB)
	documents := vectortest.RandomDocuments(t, rng, 60, false)
	tab, seg := tabletWith(t, 1<<20, table), encodedAs(t, encoding.Blocked, table, vectortest.BatchOf(documents))
	r, refused := tab.store.reader(table, tab.views.current()), 0
	for id := range uint64(400) {
		meta, err := seg.InMemory()
		if err != nil {
			t.Fatal(err)
		}
		meta.Memory = [][]byte{slices.Clone(meta.Memory[0])}
		meta.Memory[0][meta.HeaderBytes+rng.IntN(int(meta.Columns[0].Chunk.Size))] ^= 1 << rng.IntN(8)
		got := make([]*columnar.Vector, 1)
		if id%2 == 0 {
			got[0], err = r.ColumnRange(id, meta, 0, 0, documents.Len)
		} else {
			got, err = r.DecodeRows(id, meta, 0, 0, documents.Len)
		}
		if err == nil {
			err = vectortest.SameValues(got[0], documents)
		}
		if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
			refused++
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if refused < 200 {
		t.Errorf("only %d reads found the damage", refused)
	}
}

func TestPointReadsLeaveLargeDictionariesStored(t *testing.T) {
	t.Parallel()
	texts := make([]string, 4*segment.BlockRows)
	for row := range texts {
		texts[row] = fmt.Sprintf(`{"n": %d, "session": "%x"}`, row, sha256.Sum256(fmt.Append(nil, row/5+row%3)))
	}
	documents := vectortest.Documents(texts...)
	tab := documentTablet(t, encoding.Blocked, 64<<20, documents)
	r, seg := tab.store.reader(tab.Table(), tab.views.current()), tab.views.current().manifest[0]
	for _, row := range []int{0, segment.BlockRows - 1, 9000, len(texts) - 2} {
		got, err := r.ColumnRange(seg.ID, seg.Meta, 0, row, row+2)
		if err == nil {
			err = vectortest.SameValues(got, documents.Slice(row, row+2))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if used := tab.store.cache.Used(); used > 100<<10 {
		t.Errorf("four point reads have cached %d bytes", used)
	}
}

func TestDocumentsWithManyOptionalKeys(t *testing.T) {
	t.Parallel()
	rng, texts := rand.New(rand.NewPCG(5, 5)), make([]string, 2*segment.BlockRows)
	for row := range texts {
		texts[row] = fmt.Sprintf(`{"a%02d": %d, "b%02d": "%x"}`, rng.IntN(100), row, rng.IntN(100), row)
	}
	documents := vectortest.Documents(texts...)
	tab := documentTablet(t, encoding.Blocked, 1<<20, documents)
	for range 4 {
		checkColumnScans(t, rng, tab, ScanOptions{Columns: []int{0}}, documents)
	}
}

func TestLargePathOfTextIsNotBuiltWhole(t *testing.T) {
	t.Parallel()
	const bodyBytes = 200
	texts := make([]string, 8*segment.BlockRows)
	for row := range texts {
		texts[row] = fmt.Sprintf(`{"body": "%0*d"}`, bodyBytes, row)
	}
	tab := documentTablet(t, encoding.Unblocked, 1<<20, vectortest.Documents(texts...))
	opts := ScanOptions{Columns: []int{1}, Paths: []docpath.Path{{Keys: []string{"body"}, Kinds: docpath.Any, As: docpath.AsText}}}
	err := eachLateBatch(t, tab, opts, func(s *Scanner, _ *columnar.Batch, _ []int64) {
		// A dense scan of an old chunk holds its text, but the path must not double that.
		if err := s.Read(0, nil); err != nil || tab.store.cache.Used() > int64(len(texts))*bodyBytes*3/2 {
			t.Fatalf("the scan holds %d bytes: %v", tab.store.cache.Used(), err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
