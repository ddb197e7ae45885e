package storage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/testing/testtier"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

func TestScanSkips(t *testing.T) {
	table := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.Text)
	tab := mustTablet(t, openTest(t, t.TempDir()), table)
	for i := range int64(4) {
		names, err := columnar.NewBuilder(catalog.Text)
		if err != nil {
			t.Fatal(err)
		}
		for range 10000 {
			if i == 3 {
				names.AppendNull()
			} else if err := names.AppendBytes([]byte(fmt.Sprintf("name %d", i))); err != nil {
				t.Fatal(err)
			}
		}
		b := vectortest.BatchOf(vectortest.Ints(vectortest.Sequence(i*10000, 10000)...), names.Finish())
		if r := insert(t, tab, fmt.Sprint(i), 1, b); r.Outcome != Committed {
			t.Fatal(r.Err)
		}
	}
	for name, tc := range map[string]struct {
		where []Predicate
		most  int // rows read
		least int // rows that match
	}{
		"all":              {nil, 40000, 40000},
		"key equality":     {[]Predicate{{Column: 0, Op: OpEqual, Values: []any{int64(12345)}}}, 1, 1},
		"absent key":       {[]Predicate{{Column: 0, Op: OpEqual, Values: []any{int64(40001)}}}, 0, 0},
		"key range":        {[]Predicate{{Column: 0, Op: OpGreaterEqual, Values: []any{int64(15000)}}, {Column: 0, Op: OpLess, Values: []any{int64(15010)}}}, 10, 10},
		"open range":       {[]Predicate{{Column: 0, Op: OpGreater, Values: []any{int64(39989)}}}, 10, 10},
		"up to":            {[]Predicate{{Column: 0, Op: OpLessEqual, Values: []any{int64(4)}}}, 5, 5},
		"in":               {[]Predicate{{Column: 0, Op: OpIn, Values: []any{int64(5), int64(9), nil}}}, 5, 2},
		"in null":          {[]Predicate{{Column: 0, Op: OpIn, Values: []any{nil}}}, 0, 0},
		"text":             {[]Predicate{{Column: 1, Op: OpEqual, Values: []any{"name 1"}}}, 10000, 10000},
		"text between":     {[]Predicate{{Column: 1, Op: OpEqual, Values: []any{"name 11"}}}, 0, 0},
		"text not equal":   {[]Predicate{{Column: 1, Op: OpNotEqual, Values: []any{"name 1"}}}, 20000, 20000},
		"null":             {[]Predicate{{Column: 1, Op: OpIsNull, Values: nil}}, 10000, 10000},
		"not null":         {[]Predicate{{Column: 1, Op: OpIsNotNull, Values: nil}}, 30000, 30000},
		"compared to null": {[]Predicate{{Column: 0, Op: OpLess, Values: []any{nil}}}, 0, 0},
	} {
		if got := readAll(t, tab, 1, tc.where...).Len; got > tc.most || got < tc.least {
			t.Errorf("%s: read %d rows, want %d to %d", name, got, tc.least, tc.most)
		}
	}
	s := mustSnapshot(t, tab, 1)
	for _, bad := range []Predicate{{Column: 5, Op: OpEqual, Values: []any{int64(1)}}, {Column: 0, Op: OpEqual, Values: nil}, {Column: 0, Op: OpEqual, Values: []any{"x"}}, {Column: 0, Op: 0, Values: nil}, {Column: 0, Op: OpIsNull, Values: []any{nil}}} {
		if _, err := s.Scan(ScanOptions{Predicates: []Predicate{bad}}); err == nil {
			t.Errorf("predicate %+v was accepted", bad)
		}
	}
	if st := s.Stats(); st.Rows != 40000 || st.Columns[0].Min != int64(0) || st.Columns[0].Max != int64(39999) ||
		st.Columns[1].Nulls != 10000 || st.Columns[1].Min != "name 0" || st.Columns[1].Max != "name 2" {
		t.Errorf("stats %+v", st)
	}
}

func TestParallelScannersShareRows(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.IntsTable())
	const segments, each = 3, 30000
	for i := range int64(segments) {
		txn := fmt.Sprint(i)
		mustOutcome(t, tab, Staged, stages(txn, 0, encoded(t, tab.Table(), vectortest.IntsBatch(vectortest.Sequence(i*each, each)...)))...)
		mustOutcome(t, tab, Committed, Commit{Txn: txn, Segments: 1, Timestamp: 1})
	}
	scanners, err := mustSnapshot(t, tab, 1).Scan(ScanOptions{Columns: []int{1, 0}, Parallelism: 4})
	if err != nil || len(scanners) != 4 {
		t.Fatalf("%d scanners, %v", len(scanners), err)
	}
	var mu sync.Mutex
	var all []int64
	var wg sync.WaitGroup
	for _, sc := range scanners {
		wg.Go(func() {
			for {
				b, err := sc.Next(context.Background())
				if err != nil || b == nil {
					if err != nil {
						t.Error(err)
					}
					return
				}
				if b.Len > columnar.BatchRows {
					t.Errorf("batch of %d rows", b.Len)
				}
				mu.Lock()
				all = append(all, columnar.Values[int64](b.Cols[0])...)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	slices.Sort(all)
	if !slices.Equal(all, vectortest.Sequence(0, segments*each)) {
		t.Errorf("%d rows", len(all))
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	scanners, err = mustSnapshot(t, tab, 1).Scan(ScanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := scanners[0].Next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("after cancel: %v", err)
	}
}

// TestLargeScansLeaveTheCacheAlone scans more than the cache holds: part of it
// stays for the next scan, chunks that were there stay, too, and what a scan
// holds counts until it is let go of.
func TestLargeScansLeaveTheCacheAlone(t *testing.T) {
	testtier.Sequential(t)
	for _, format := range bothFormats {
		checkLargeScans(t, format)
	}
}

func checkLargeScans(t *testing.T, format encoding.Format) {
	const budget = 640 << 10
	s := openQuiet(t, t.TempDir(), Options{CacheBytes: budget, Now: func() time.Time { return time.Unix(0, 0) }})
	table := vectortest.IntsTable()
	tab := mustTablet(t, s, table)
	const segments, rows = 20, 60_000 // about 150 KB each, packed
	for i := range int64(segments) {
		txn := fmt.Sprint(i)
		mustOutcome(t, tab, Staged, stages(txn, 0, encodedAs(t, format, table, vectortest.IntsBatch(vectortest.Sequence(i*rows, rows)...)))...)
		mustOutcome(t, tab, Committed, Commit{Txn: txn, Segments: 1, Timestamp: 1})
	}
	s.cache.DropInstance(tab.state.local.instance)
	hot := cache.Key{Instance: 99, Segment: 1}
	get := func() (loaded bool) {
		if _, err := s.cache.Get(hot, func() (any, int64, error) { loaded = true; return 1, 1000, nil }); err != nil {
			t.Fatal(err)
		}
		return loaded
	}
	get()
	for range 3 {
		snap := mustSnapshot(t, tab, 1)
		if n := drain(t, snap, ScanOptions{Columns: []int{0, 1}}).Len; n != segments*rows {
			t.Fatalf("%d rows", n)
		}
		if used := s.cache.Used(); used > budget {
			t.Errorf("%d bytes used after a scan", used)
		}
		if get() {
			t.Error("the scan evicted what was in use")
		}
	}
	if used := s.cache.Used(); used < budget/2 {
		t.Errorf("only %d bytes are left in the cache", used)
	}
	if format == encoding.Blocked {
		return // Such a scan holds no whole column.
	}
	before := s.cache.Used()
	snap := mustSnapshot(t, tab, 1)
	scanners, err := snap.Scan(ScanOptions{Columns: []int{0, 1}})
	if err != nil {
		t.Fatal(err)
	}
	for snap.held.Load() == 0 {
		if b, err := scanners[0].Next(context.Background()); err != nil || b == nil {
			t.Fatalf("nothing was held: %v", err)
		}
	}
	if s.cache.Used() > budget {
		t.Errorf("%d bytes used while a scan holds %d", s.cache.Used(), snap.held.Load())
	}
	snap.Release() // the scan was not read to its end
	if used := s.cache.Used(); used > before || snap.held.Load() != 0 {
		t.Errorf("%d bytes used, %d held after all is released; %d before", used, snap.held.Load(), before)
	}
}

func TestSegmentParts(t *testing.T) {
	// One column far larger than a part, between small ones.
	rng := rand.New(rand.NewPCG(5, 5))
	table := vectortest.TableOf(nil, catalog.BigInt, catalog.Bytea, catalog.BigInt)
	big, err := columnar.NewBuilder(catalog.Bytea)
	if err != nil {
		t.Fatal(err)
	}
	const rows = 1000
	noise := make([]byte, 5000)
	for range rows {
		for i := range noise {
			noise[i] = byte(rng.Uint32())
		}
		if err := big.AppendBytes(noise); err != nil {
			t.Fatal(err)
		}
	}
	in := vectortest.BatchOf(vectortest.Random(t, rng, catalog.BigInt, rows, 1<<40, 0), big.Finish(), vectortest.Random(t, rng, catalog.BigInt, rows, 9, 0))
	seg := encoded(t, table, in)
	if len(seg.Parts()) < 3 {
		t.Fatalf("%d parts", len(seg.Parts()))
	}
	for i, p := range seg.Parts() {
		if len(p) > MaxPartBytes {
			t.Errorf("part %d has %d bytes", i, len(p))
		}
	}
	s := openTest(t, t.TempDir())
	tab := mustTablet(t, s, table)
	mustOutcome(t, tab, Staged, stages("a", 0, seg)...)
	mustOutcome(t, tab, Committed, Commit{Txn: "a", Segments: 1, Timestamp: 5})
	got := readAll(t, tab, 5)
	for c := range in.Cols {
		if err := vectortest.SameValues(in.Cols[c], got.Cols[c]); err != nil {
			t.Errorf("column %d: %v", c, err)
		}
	}
}

func TestLongTextsShareTheirStart(t *testing.T) {
	b, err := columnar.NewBuilder(catalog.Text)
	if err != nil {
		t.Fatal(err)
	}
	start := strings.Repeat("https://skein.example/", 1)
	for i := range 3 * segment.BlockRows {
		if err := b.AppendBytes([]byte(start + string(rune('a'+i/segment.BlockRows)) + strings.Repeat("x", 40))); err != nil {
			t.Fatal(err)
		}
	}
	table := vectortest.TableOf(nil, catalog.Text)
	tab := mustTablet(t, openTest(t, t.TempDir()), table)
	mustOutcome(t, tab, Staged, stages("a", 0, encoded(t, table, vectortest.BatchOf(b.Finish())))...)
	mustOutcome(t, tab, Committed, Commit{Txn: "a", Segments: 1, Timestamp: 1})
	for value, want := range map[string]int{start + "b": 0, start + "b" + strings.Repeat("x", 40): segment.BlockRows, "a": 0, start + "zz": 0} {
		if got := readAll(t, tab, 1, Predicate{Column: 0, Op: OpEqual, Values: []any{value}}).Len; got != want {
			t.Errorf("= %s: %d rows read, want %d", value, got, want)
		}
	}
	for value, want := range map[string]int{start + "b": 2 * segment.BlockRows, "a": 3 * segment.BlockRows, "z": 0, start + "c": segment.BlockRows} {
		if got := readAll(t, tab, 1, Predicate{Column: 0, Op: OpGreaterEqual, Values: []any{value}}).Len; got != want {
			t.Errorf(">= %s: %d rows read, want %d", value, got, want)
		}
	}
}

func TestBlocksAreSkipped(t *testing.T) {
	table := vectortest.TableOf(nil, catalog.BigInt, catalog.Double)
	tab := mustTablet(t, openTest(t, t.TempDir()), table)
	const n = 10 * segment.BlockRows
	doubles := make([]float64, n)
	for i := range doubles {
		doubles[i] = float64(i) / 2
	}
	seg := encoded(t, table, vectortest.BatchOf(vectortest.Ints(vectortest.Sequence(0, n)...), &columnar.Vector{Type: catalog.Double, Len: n, Data: columnar.Bytes(doubles)}))
	mustOutcome(t, tab, Staged, stages("a", 0, seg)...)
	mustOutcome(t, tab, Committed, Commit{Txn: "a", Segments: 1, Timestamp: 1})
	for name, tc := range map[string]struct {
		where []Predicate
		want  int
	}{
		"one value":  {[]Predicate{{Column: 0, Op: OpEqual, Values: []any{int64(5)}}}, segment.BlockRows},
		"two blocks": {[]Predicate{{Column: 0, Op: OpIn, Values: []any{int64(5), int64(9 * segment.BlockRows)}}}, 2 * segment.BlockRows},
		"range":      {[]Predicate{{Column: 0, Op: OpLess, Values: []any{int64(2 * segment.BlockRows)}}}, 2 * segment.BlockRows},
		"doubles":    {[]Predicate{{Column: 1, Op: OpGreaterEqual, Values: []any{float64(n-1) / 2}}}, segment.BlockRows},
		"disjoint":   {[]Predicate{{Column: 0, Op: OpLess, Values: []any{int64(5)}}, {Column: 1, Op: OpGreater, Values: []any{float64(segment.BlockRows)}}}, 0},
	} {
		if got := readAll(t, tab, 1, tc.where...).Len; got != tc.want {
			t.Errorf("%s: read %d rows, want %d", name, got, tc.want)
		}
	}
}
