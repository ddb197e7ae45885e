package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/sqlstate"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/vectortest"
)

func indexFully(t testing.TB, tab *Tablet) {
	t.Helper()
	for tab.indexer.step() {
	}
	if tab.indexer.failed.Load() {
		t.Fatal("a step of the indexer has failed")
	}
}

func runKeys(t testing.TB, tab *Tablet) (keys [][]byte) {
	t.Helper()
	txn := tab.store.db.Badger().NewTransaction(false)
	defer txn.Discard()
	err := tab.state.local.space.ScanKeys(txn, []byte{keyPart}, func(key []byte) error {
		if hashrun.OwnsKey(key) {
			keys = append(keys, bytes.Clone(key))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func expectOnlyListedRuns(t testing.TB, tab *Tablet) {
	t.Helper()
	for _, key := range runKeys(t, tab) {
		if !tab.state.local.holdsRun(key) {
			t.Fatalf("part %x belongs to no run", key)
		}
	}
}

// scatteredTablet has 40 segments of 100 random keys, which the second column repeats under a unique index.
type scatteredTablet struct {
	*Tablet
	t    *testing.T
	keys []int64
	txns int
}

func newScatteredTablet(t *testing.T, opts Options) *scatteredTablet {
	t.Cleanup(threshold.Shrink())
	table := vectortest.IntsTable()
	table.Indexes = []catalog.Index{{Name: "x", Unique: true, Columns: []int{table.ColumnID(1)}}}
	s := &scatteredTablet{Tablet: mustTablet(t, openQuiet(t, t.TempDir(), opts), table), t: t}
	s.keys = scattered(rand.New(rand.NewPCG(3, 3)), 4000, 100_000)
	for keys := range slices.Chunk(s.keys, 100) {
		s.insert(keys...)
	}
	return s
}

func (s *scatteredTablet) insert(keys ...int64) Result {
	s.txns++
	return insert(s.t, s.Tablet, fmt.Sprint("t", s.txns), 10, vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(keys...)))
}

// expectKeys looks every key up, and inserts one of them again.
func (s *scatteredTablet) expectKeys() {
	s.t.Helper()
	var keys [][]byte
	for _, key := range s.keys {
		keys = append(keys, intKey(key), intKey(-key-1))
	}
	next := uint64(0)
	err := s.FindKeys(0, &Uncommitted{}, keys, func(_ []byte, id uint64) bool { next++; return id == next-1 })
	if err != nil || int(next) != len(s.keys) {
		s.t.Fatalf("%d of %d keys are found: %v", next, len(s.keys), err)
	}
	if got := s.insert(-1, s.keys[77]); sqlstate.CodeOf(errOf(got)) != sqlstate.UniqueViolation {
		s.t.Fatalf("a duplicate gives %+v", got)
	}
}

func (s *scatteredTablet) expectCovered() {
	s.t.Helper()
	if len(s.state.local.runs) != 2 {
		s.t.Fatalf("%d keys have runs", len(s.state.local.runs))
	}
	for _, set := range s.state.local.runs {
		for from, to := range set.Uncovered(s.state.local.manifest) {
			s.t.Fatalf("the segments %d to %d are in no run", from, to)
		}
		if len(set.Runs()) > 9 {
			s.t.Fatalf("%d runs", len(set.Runs()))
		}
	}
	s.expectKeys()
}

func TestRunsSurviveCompactionAndGoWithTheirRows(t *testing.T) {
	s := newScatteredTablet(t, Options{})
	indexFully(t, s.Tablet)
	settle(t, s.Tablet)
	s.expectCovered()
	expectOnlyListedRuns(t, s.Tablet)
	plain := *s.Table()
	plain.Version, plain.Indexes = plain.Version+1, nil
	if err := s.SetTable(&plain); err != nil {
		t.Fatal(err)
	}
	if indexFully(t, s.Tablet); len(s.state.local.runs) != 1 {
		t.Fatal("a dropped index keeps its runs")
	}
	mustOutcome(t, s.Tablet, Committed, Truncate{Txn: "all", Timestamp: 20})
	settle(t, s.Tablet)
	indexFully(t, s.Tablet)
	if settle(t, s.Tablet); len(runKeys(t, s.Tablet)) > 0 {
		t.Fatal("an empty tablet has runs")
	}
}

func TestAscendingKeysGetNoRuns(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	s := &scatteredTablet{Tablet: mustTablet(t, openQuiet(t, t.TempDir(), Options{}), vectortest.IntsTable()), t: t}
	for i := range int64(40) {
		s.insert(vectortest.Sequence(100*i, 100)...)
	}
	if indexFully(t, s.Tablet); len(runKeys(t, s.Tablet)) > 0 {
		t.Fatal("there are runs")
	}
}

// The copy of an open store goes back to its checkpoint. The later rows' ids then belong to other keys.
func TestRunsRollBackWithTheirRows(t *testing.T) {
	s, crashed := newScatteredTablet(t, Options{}), t.TempDir()
	indexFully(t, s.Tablet)
	if err := s.store.Sync(); err != nil {
		t.Fatal(err)
	}
	for i := range int64(20) {
		s.insert(append(vectortest.Sequence(200_000+100*i, 99), -200_000-i)...)
	}
	indexFully(t, s.Tablet)
	settle(t, s.Tablet)
	copyStill(t, s.store.opts.Dir, crashed)
	if report, err := Check(crashed); err != nil || len(report.Problems) > 0 {
		t.Fatalf("the check says %+v, %v", report, err)
	}
	s.Tablet = mustTablet(t, openQuiet(t, crashed, Options{}), s.Table())
	s.expectCovered()
	s.keys = append(s.keys, 300_000, 300_001)
	s.insert(300_000, 300_001)
	if s.expectKeys(); s.indexer.needsRepair() {
		t.Fatal("the crash has damaged a run")
	}
}

func TestLostRunsAreBuiltAgain(t *testing.T) {
	s := newScatteredTablet(t, Options{})
	indexFully(t, s.Tablet)
	if err := s.store.db.DeleteKeys(t.Context(), s.state.local.space.Key(runDirectoryKey()[:2]), nil); err != nil {
		t.Fatal(err)
	}
	if s.expectKeys(); !s.indexer.needsRepair() {
		t.Fatal("the loss is not noticed")
	}
	if got := keysAt(t, s.Tablet, 10, Predicate{Column: 1, Op: OpEqual, Values: []any{s.keys[5]}}); !slices.Contains(got, s.keys[5]) {
		t.Fatal("the unique index hides a row")
	}
	indexFully(t, s.Tablet)
	if s.expectCovered(); s.indexer.needsRepair() {
		t.Fatal("a damaged run is left")
	}
	if err := s.InstallSnapshot(bytes.NewReader(saved(t, s.Tablet)), nil); err != nil || len(runKeys(t, s.Tablet)) > 0 {
		t.Fatalf("a Raft snapshot has runs: %v", err)
	}
	indexFully(t, s.Tablet)
	s.expectCovered()
}

func TestRunsWaitForDiskSpace(t *testing.T) {
	var free atomic.Int64
	free.Store(1 << 40)
	s := newScatteredTablet(t, Options{Volume: func() (int64, int64) { return free.Load(), 1 << 40 }})
	free.Store(1 << 20)
	if s.indexer.step() || !s.indexer.needsRepair() || len(runKeys(t, s.Tablet)) > 0 {
		t.Fatal("the indexer works on a full disk")
	}
	free.Store(1 << 40)
	indexFully(t, s.Tablet)
	s.expectCovered()
}

func TestScansSkipByRuns(t *testing.T) {
	s := newScatteredTablet(t, Options{})
	indexFully(t, s.Tablet)
	mustOutcome(t, s.Tablet, Committed, Commit{Txn: "delete", Timestamp: 11, InlineDelete: []uint64{1}})
	want := slices.Concat([]int64{s.keys[1], s.keys[3], s.keys[70], s.keys[1500]}, s.keys[3900:3910], s.keys[3999:])
	sought := &SoughtValues{Columns: s.Table().Indexes[0].Columns}
	var values []any
	for _, key := range append(vectortest.Sequence(-2000, 2000), want...) {
		values, sought.Hashes = append(values, key), append(sought.Hashes, xxhash.Sum64(intKey(key)))
	}
	joined := []*columnar.Batch{vectortest.BatchOf(vectortest.Ints(want...))}
	for name, opts := range map[string]ScanOptions{
		"hashes": {Sought: sought}, "join": {},
		"primary keys":  {Predicates: []Predicate{{Column: 0, Op: OpIn, Values: values}}},
		"unique values": {Predicates: []Predicate{{Column: 1, Op: OpIn, Values: values}}},
	} {
		opts.Columns = []int{1}
		snapshot := mustSnapshot(t, s.Tablet, 11)
		scanners, err := snapshot.Scan(opts)
		if err != nil {
			t.Fatal(err)
		}
		if name == "join" {
			scanners[0].SkipUnlessKeyAmong([]int{0}, func() []*columnar.Batch { return joined })
		}
		var got []int64
		for b, err := scanners[0].Next(t.Context()); b != nil || err != nil; b, err = scanners[0].Next(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, columnar.Values[int64](b.Clone().Cols[0])...)
		}
		if snapshot.Release(); !slices.Equal(got, want[1:]) {
			t.Errorf("%s: the scan returns %d rows, want %v", name, len(got), want[1:])
		}
	}
}

// Two prechecked loads commit although their keys can no longer be read.
func TestCommitAfterPrecheckReadsNoKeys(t *testing.T) {
	s := newScatteredTablet(t, Options{CacheBytes: 1})
	for i := range int64(16) {
		txn, keys := fmt.Sprint("load", i%2), vectortest.Ints(append(vectortest.Sequence(200_000+300*i, 300), s.keys[i])...)
		c := stages(txn, uint32(i/2), encoded(t, s.Table(), vectortest.BatchOf(keys, keys)))[0].(Stage)
		c.OnConflict = OnConflictReplace
		apply(t, s.Tablet, c)
		s.Precheck(t.Context(), txn)
	}
	if err := s.store.db.DeleteKeys(t.Context(), s.state.local.space.Key([]byte{keyPart, 0}), nil); err != nil {
		t.Fatal(err)
	}
	for _, txn := range []string{"load0", "load1"} {
		if got := apply(t, s.Tablet, Commit{Txn: txn, Segments: 8, Timestamp: 20})[0]; got.Inserted != 2400 || got.Replaced != 8 {
			t.Fatalf("%s: %+v", txn, got)
		}
	}
}

// A search for each repetition would meet 10¹⁰ old versions.
func TestRepeatedKeyMeetsOldVersionsOnce(t *testing.T) {
	s, same := newScatteredTablet(t, Options{}), slices.Repeat([]int64{-1}, 100_000)
	keys := vectortest.Ints(append(same, 1<<40)...)
	rows := encoded(t, s.Table(), vectortest.BatchOf(keys, keys))
	mustOutcome(t, s.Tablet, Committed, Commit{Txn: "versions", Timestamp: 10, Inline: rows.Parts()[0], OnConflict: OnConflictReplace})
	s.insert(-2, -3, -4, 1<<41)
	if indexFully(t, s.Tablet); !s.state.local.runs[hashrun.PrimaryKey].Covers(s.state.local.manifest[40]) {
		t.Fatal("the versions are in no run")
	}
	if got := s.insert(same...); sqlstate.CodeOf(errOf(got)) != sqlstate.UniqueViolation {
		t.Fatalf("%+v", got)
	}
}

func TestLateRowsAreSearchedInSteps(t *testing.T) {
	s, keys := newScatteredTablet(t, Options{}), vectortest.Sequence(-500, 500)
	c := stages("load", 0, encoded(t, s.Table(), vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(keys...))))[0].(Stage)
	c.OnConflict = OnConflictIgnore
	apply(t, s.Tablet, c)
	indexFully(t, s.Tablet)
	for late := range slices.Chunk(keys[:120], 20) {
		s.insert(late...)
	}
	if s.indexer.step(); s.state.local.prechecks.nextRow != 4040 {
		t.Fatalf("one step has come to row %d", s.state.local.prechecks.nextRow)
	}
	if got := apply(t, s.Tablet, Commit{Txn: "load", Segments: 1, Timestamp: 20})[0]; got.Ignored != 120 {
		t.Fatalf("%+v", got)
	}
}

// Loads race for the same keys, beside the store's own goroutines. Each key is inserted once.
func TestConcurrentLoadsInsertEachKeyOnce(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.IntsTable())
	var log sync.Mutex
	var writers sync.WaitGroup
	distinct := map[int64]bool{}
	for writer := range uint64(4) {
		writers.Go(func() {
			rng := rand.New(rand.NewPCG(writer, 1))
			for n := range 60 {
				txn, keys := fmt.Sprint(writer, "-", n/6), scattered(rng, 20, 8000)
				rows := vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(keys...))
				c := stages(txn, uint32(n%6), encoded(t, tab.Table(), rows))[0].(Stage)
				c.OnConflict = OnConflictIgnore + ConflictMode(writer%2)
				log.Lock()
				for _, key := range keys {
					distinct[key] = true
				}
				if apply(t, tab, c); n%6 == 5 {
					mustOutcome(t, tab, Committed, Commit{Txn: txn, Segments: 6, Timestamp: tab.Applied()})
				}
				log.Unlock()
				tab.Precheck(t.Context(), txn)
			}
		})
	}
	if writers.Wait(); int(tab.Rows()) != len(distinct) {
		t.Fatalf("%d rows have %d keys", tab.Rows(), len(distinct))
	}
}

// BenchmarkRandomKeys stages, checks, commits and indexes a full segment in each iteration.
func BenchmarkRandomKeys(b *testing.B) {
	tab, rng := mustTablet(b, openQuiet(b, b.TempDir(), Options{}), vectortest.IntsTable()), rand.New(rand.NewPCG(1, 1))
	keys, values := make([]int64, SegmentRows), vectortest.Ints(make([]int64, SegmentRows)...)
	for n := uint64(1); b.Loop(); n++ {
		for i := range keys {
			keys[i] = rng.Int64()
		}
		apply(b, tab, stages(fmt.Sprint(n), 0, encoded(b, tab.Table(), vectortest.BatchOf(vectortest.Ints(keys...), values)))...)
		mustOutcome(b, tab, Committed, Commit{Txn: fmt.Sprint(n), Segments: 1, Timestamp: n})
		indexFully(b, tab)
		settle(b, tab)
	}
	b.ReportMetric(float64(b.Elapsed())/float64(tab.Rows()), "ns/row")
	b.ReportMetric(float64(tab.state.local.runs[hashrun.PrimaryKey].Bytes())/float64(tab.Rows()), "B/row")
}
