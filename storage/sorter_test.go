package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/testing/testtier"
	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/vectortest"
)

// expectRecordedOrder checks that each run is in the order that it records, unless that names a dropped column.
func expectRecordedOrder(t interface{ Fatalf(string, ...any) }, tab *Tablet) {
	v, table := tab.views.current(), tab.Table()
	defaults := tab.store.defaultsOf(table)
	for c := range table.Columns {
		defaults.known(c)
	}
	for from, to := range manifest.Groups(v.manifest) {
		order := v.manifest[from].Order
		if order == nil || slices.Contains(order.Columns(table), -1) {
			continue
		}
		lastKey, lastID, lastWindow := make([][]byte, len(order.Key)), int64(-1), int64(0)
		for _, s := range v.manifest[from:to] {
			values, err := defaults.reader(v).DecodeColumns(s.ID, s.Meta, order.Columns(table))
			ids, idErr := s.ReadIDs(defaults.reader(v), nil, 0, s.Meta.Rows)
			if err != nil || idErr != nil || !order.Equal(s.Order) {
				t.Fatalf("segment %d in the order %v: %v, %v", s.ID, s.Order, err, idErr)
			}
			for row, id := range ids {
				window := int64(0)
				if order.Window != 0 {
					window = columnar.Values[int64](values[len(order.Key)].Slice(row, row+1))[0] / order.Window
				}
				sign := cmp.Compare(window, lastWindow)
				for c, column := range order.Key {
					key := catalog.AppendKey(nil, values[c:c+1], row)
					if column.Descending {
						sign = cmp.Or(sign, bytes.Compare(lastKey[c], key))
					}
					sign, lastKey[c] = cmp.Or(sign, bytes.Compare(key, lastKey[c])), key
				}
				if lastID >= 0 && cmp.Or(sign, cmp.Compare(id, lastID)) <= 0 {
					t.Fatalf("row %d of segment %d is not in the order %v", row, s.ID, order)
				}
				lastID, lastWindow = id, window
			}
		}
	}
}

// sortLab is a tablet with its own clock. By default its columns are a tenant and a time.
type sortLab struct {
	t       testing.TB
	tab     *Tablet
	now     time.Time
	rng     *rand.Rand
	seen    map[uint64]bool
	written int // rows of the segments that compaction has installed
}

func newSortLab(t testing.TB, opts Options, types ...arrow.DataType) *sortLab {
	l := &sortLab{t: t, now: time.Unix(1_800_000_000, 0).Truncate(24 * time.Hour), rng: rand.New(rand.NewPCG(1, 2)), seen: map[uint64]bool{}}
	if opts.Now = func() time.Time { return l.now }; opts.Volume == nil {
		opts.ReserveBytes = -1
	}
	if types == nil {
		types = []arrow.DataType{catalog.BigInt, catalog.TimestampTZ}
	}
	l.tab = mustTablet(t, openQuiet(t, t.TempDir(), opts), vectortest.TableOf(nil, types...))
	return l
}

func (l *sortLab) alter(change func(*catalog.Table)) {
	table := *l.tab.Table()
	if change(&table); l.tab.SetTable(&table) != nil {
		l.t.Fatal("the tablet refuses the table")
	}
}

// sortBy sets a key of column ids, which are negative for a descending order.
func (l *sortLab) sortBy(columns ...int) *sortLab {
	l.alter(func(t *catalog.Table) {
		t.SortKey = nil
		for _, c := range columns {
			t.SortKey = append(t.SortKey, catalog.SortColumn{Column: max(c, -c), Descending: c < 0})
		}
	})
	return l
}

func (l *sortLab) pass(d time.Duration) uint64 {
	l.now = l.now.Add(d)
	return timestampOf(l.now)
}

func (l *sortLab) insert(cols ...*columnar.Vector) {
	insert(l.t, l.tab, fmt.Sprint("at ", l.tab.Applied()), l.pass(time.Second), vectortest.BatchOf(cols...))
}

// events inserts rows of random tenants at the current time. The first ones are late by the given durations.
func (l *sortLab) events(rows int, late ...time.Duration) {
	tenants, times := make([]int64, rows), vectortest.Sequence(l.now.UnixMicro(), int64(rows))
	for i := range tenants {
		tenants[i] = l.rng.Int64N(50)
	}
	for i, d := range late {
		times[i] -= d.Microseconds()
	}
	l.insert(vectortest.Ints(tenants...), &columnar.Vector{Type: catalog.TimestampTZ, Len: rows, Data: columnar.Bytes(times)})
}

func (l *sortLab) load(batches, rows int) {
	for range batches {
		l.events(rows)
	}
}

func (l *sortLab) delete(ids ...uint64) {
	mustOutcome(l.t, l.tab, Committed, Commit{Txn: fmt.Sprint("at ", l.tab.Applied()), Timestamp: l.pass(time.Second), InlineDelete: ids})
}

func (l *sortLab) turn() (done bool) {
	done, err := l.tab.compactor.compact(nil)
	if err != nil {
		l.t.Fatal(err)
	}
	for _, s := range l.tab.views.current().manifest {
		if s.ID&localSegment != 0 && !l.seen[s.ID] {
			l.seen[s.ID], l.written = true, l.written+s.Meta.Rows
		}
	}
	return done
}

func (l *sortLab) settle() {
	for !l.turn() {
	}
}

func (l *sortLab) quiet() {
	l.pass(2 * time.Minute)
	l.settle()
}

func (l *sortLab) vacuum() {
	if err := l.tab.Vacuum(context.Background()); err != nil {
		l.t.Fatal(err)
	}
}

// beginLongMerge returns a merge that has written its first member.
func (l *sortLab) beginLongMerge() *sortingMerge {
	for len(l.tab.compactor.sorter.merges) == 0 {
		if l.turn() {
			l.t.Fatal("no merge has lasted several turns")
		}
	}
	return l.tab.compactor.sorter.merges[0]
}

func (l *sortLab) expectSorted(mostRuns int) {
	l.t.Helper()
	if rows, runs := l.tab.Sortedness(); rows != l.tab.Rows() || runs > mostRuns {
		l.t.Fatalf("%d of %d rows are in %d runs, want all in at most %d", rows, l.tab.Rows(), runs, mostRuns)
	}
	expectRecordedOrder(l.t, l.tab)
	expectOnlyLiveParts(l.t, l.tab)
}

func (l *sortLab) expectRewrites(most float64) {
	l.t.Helper()
	perRow := float64(l.written) / float64(l.tab.Rows())
	if l.t.Logf("%.2f rewrites per row", perRow); perRow > most {
		l.t.Errorf("want at most %v", most)
	}
}

// byID returns the columns at a timestamp and then the ids, in the order of the ids.
func (l *sortLab) byID(ts uint64) []*columnar.Vector {
	s, opts := mustSnapshot(l.t, l.tab, ts), ScanOptions{RowIDs: true}
	defer s.Release()
	for c := range l.tab.Table().Columns {
		opts.Columns = append(opts.Columns, c)
	}
	b := drain(l.t, s, opts)
	sortByID(b)
	return b.Cols
}

// sortByID orders a batch by its last column.
func sortByID(b *columnar.Batch) {
	ids, order := columnar.Values[int64](b.Cols[len(b.Cols)-1]), make([]int32, b.Len)
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortFunc(order, func(a, b int32) int { return cmp.Compare(ids[a], ids[b]) })
	for c, v := range b.Cols {
		b.Cols[c] = columnar.Gather(v, order, nil)
	}
}

// remember returns a check that a read of this moment still has the same rows.
func (l *sortLab) remember() (expectSame func()) {
	ts := l.pass(0)
	want := l.byID(ts)
	return func() {
		l.t.Helper()
		for c, got := range l.byID(ts) {
			if err := vectortest.SameValues(got, want[c]); err != nil {
				l.t.Fatalf("column %d has changed: %v", c, err)
			}
		}
	}
}

func TestSortingOfEveryType(t *testing.T) {
	t.Parallel()
	types, rows := vectortest.EveryType(), 3000
	if testtier.Reduced(t) {
		rows = 150
	}
	l := newSortLab(t, Options{memberRows: 2 * rows}, types...)
	for i, spread := range []int{3, 1000, 1, 1 << 30, 40} {
		var cols []*columnar.Vector
		for _, dt := range types {
			cols = append(cols, vectortest.Random(t, l.rng, dt, rows, spread, i%2*7))
		}
		l.insert(cols...)
	}
	expectSame, previous := l.remember(), 2
	for c, dt := range types {
		if catalog.CanSortBy(dt) {
			for _, key := range [][]int{{c + 1, -previous}, {-c - 1, previous}} {
				l.sortBy(key...).vacuum()
				l.expectSorted(3)
			}
			expectSame()
			previous = c + 1
		}
	}
}

func TestSteadyWritesLeaveAShortTail(t *testing.T) {
	t.Parallel()
	const memberRows = 1 << 13
	l := newSortLab(t, Options{memberRows: memberRows}).sortBy(1, 2)
	for range 500 {
		l.events(600)
		l.settle()
		if rows, runs := l.tab.Sortedness(); l.tab.Rows()-rows > memberRows/2 || runs > 16 {
			t.Fatalf("%d of %d rows are in %d runs", rows, l.tab.Rows(), runs)
		}
	}
	l.quiet()
	l.expectSorted(1)
	l.expectRewrites(4)
}

func TestSlowWritesAreSortedSooner(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{}).sortBy(1, 2)
	l.load(4, 5000)
	l.settle()
	l.expectRewrites(0)
	l.pass(longestTail)
	l.settle()
	l.expectSorted(1)
}

func TestFewScatteredDeletesRewriteNoMember(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 1000})
	l.load(10, 1000)
	l.sortBy(1, 2).quiet()
	l.written = 0
	l.delete(columnar.Values[uint64](vectortest.Ints(vectortest.Sequence(0, 100)...))...)
	l.quiet()
	l.expectRewrites(0)
}

func TestTrickleLeavesALargeRunAlone(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 1 << 10})
	l.load(40, 1000)
	l.sortBy(1, 2).quiet()
	l.expectSorted(1)
	l.expectRewrites(2)
	first := l.tab.views.current().manifest[0].ID
	const writes, rows = 240, 10
	l.written = 0
	for range writes {
		l.events(rows)
		l.quiet()
	}
	l.expectSorted(11)
	l.vacuum()
	if l.expectSorted(2); l.written > 6*writes*rows || l.tab.views.current().manifest[0].ID != first {
		t.Errorf("%d new rows have cost rewrites of %d, or one of the first run", writes*rows, l.written)
	}
}

func TestSortedRunForgetsOldCommitTimes(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 100})
	l.load(2*longRuns, 5)
	l.sortBy(1).quiet()
	commits := func() int { return len(l.tab.views.current().manifest[1].Run().Commits) }
	before, expectSame := commits(), l.remember()
	l.pass(time.Hour)
	l.settle()
	l.tab.close()
	l.tab = mustTablet(t, l.tab.store, l.tab.Table())
	if expectSame(); before != 2*longRuns || commits() != 1 || l.tab.OldestTimestamp() != l.tab.LastTimestamp() {
		t.Errorf("%d commit times have become %d, with the horizon at %d", before, commits(), l.tab.OldestTimestamp())
	}
}

func TestRunsAreBounded(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 16})
	l.load(200, 16)
	l.sortBy(1).vacuum()
	l.expectSorted(4)
	if _, runs := l.tab.Sortedness(); runs < 4 {
		t.Errorf("200 members are in %d runs", runs)
	}
}

func TestRowsInOrderAreNotRewritten(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 1000})
	l.load(20, 1000)
	l.sortBy(2).quiet()
	l.expectRewrites(0)
	l.load(3, 100)
	l.vacuum()
	if l.expectSorted(21); manifest.Runs(l.tab.views.current().manifest) != nil {
		t.Error("rows in order have stored ids")
	}
}

func TestLongMergeKeepsDeletesAndLetsOthersPass(t *testing.T) {
	t.Parallel()
	var late func()
	l := newSortLab(t, Options{memberRows: 100, Fault: func(p FaultPoint) {
		if p == kv.FaultMerged && late != nil {
			late()
		}
	}})
	l.load(60, 100)
	long := l.sortBy(1, 2).beginLongMerge()
	var moments []func()
	for i := range uint64(16) {
		l.events(100)
		l.delete(i, 3000+i, 5999-i)
		l.turn()
		moments = append(moments, l.remember())
	}
	for long.merger.Left() > 100 {
		l.turn()
	}
	if rows, runs := l.tab.Sortedness(); long.ended || rows != l.tab.Rows() || runs > 62 {
		t.Errorf("%d of %d rows are in %d runs during a long merge", rows, l.tab.Rows(), runs)
	}
	late = func() { l.delete(1234); late, moments = nil, append(moments, l.remember()) }
	l.settle()
	l.expectSorted(8)
	for _, expectSame := range moments {
		expectSame()
	}
}

func TestInterruptedMergeLeavesNothing(t *testing.T) {
	t.Parallel()
	const total = 8 << 30
	for name, interrupt := range map[string]func(l *sortLab, free *atomic.Int64){
		"reset":     func(l *sortLab, _ *atomic.Int64) { l.sortBy() },
		"other key": func(l *sortLab, _ *atomic.Int64) { l.sortBy(-1) },
		"full disk": func(_ *sortLab, free *atomic.Int64) { free.Store(100 << 20) },
		"truncate": func(l *sortLab, _ *atomic.Int64) {
			apply(l.t, l.tab, Truncate{Txn: "truncate", Timestamp: l.pass(time.Second)})
		},
		"restart": func(l *sortLab, _ *atomic.Int64) {
			l.tab.close()
			l.tab = mustTablet(l.t, l.tab.store, l.tab.Table())
		},
		"snapshot": func(l *sortLab, _ *atomic.Int64) {
			if err := l.tab.InstallSnapshot(bytes.NewReader(saved(l.t, l.tab)), nil); err != nil {
				l.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			var free atomic.Int64
			free.Store(total)
			l := newSortLab(t, Options{memberRows: 100, compactionCores: 1, Volume: func() (int64, int64) { return free.Load(), total }})
			l.load(20, 100)
			expectSame, long := l.remember(), l.sortBy(1, 2).beginLongMerge()
			interrupt(l, &free)
			if l.settle(); long.ended {
				t.Error("the merge has gone on")
			}
			expectOnlyLiveParts(t, l.tab)
			free.Store(total)
			l.sortBy(1, 2).vacuum()
			l.expectSorted(1)
			expectSame()
		})
	}
}

func TestSortingPausesWhileAReaderKeepsItsInputs(t *testing.T) {
	t.Parallel()
	const reserve, spare = 1 << 20, 64 << 10
	l := newSortLab(t, Options{memberRows: 1000, compactionCores: 2, ReserveBytes: reserve,
		Volume: func() (int64, int64) { return 2*reserve + spare, 1 << 40 }})
	l.load(60, 1000)
	reader := mustSnapshot(t, l.tab, l.pass(0))
	l.sortBy(1, 2).quiet()
	if kept := l.tab.store.keptBytes(); kept == 0 || kept > spare/2 {
		t.Errorf("a reader keeps %d bytes, with %d to spare", kept, spare)
	}
	reader.Release()
	l.settle()
	l.expectSorted(60)
}

func TestLargeDeleteDefersTheSwitch(t *testing.T) {
	t.Parallel()
	var l *sortLab
	attempts := 0
	l = newSortLab(t, Options{Fault: func(p FaultPoint) {
		if p != kv.FaultMerged {
			return
		}
		if attempts++; attempts == 1 {
			l.delete(columnar.Values[uint64](vectortest.Ints(vectortest.Sequence(0, 5000)...))...)
		}
	}})
	l.events(70_000)
	l.sortBy(1).turn()
	l.expectSorted(1)
	if ids := columnar.Values[int64](l.byID(l.pass(0))[2]); attempts != 2 || !slices.Equal(ids, vectortest.Sequence(5000, 65_000)) {
		t.Errorf("%d rows after %d attempts", len(ids), attempts)
	}
}

func TestHistoryOfAMemberHasOnlyItsCommits(t *testing.T) {
	t.Parallel()
	l := newSortLab(t, Options{memberRows: 10})
	l.tab.store.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Period: time.Hour}, true })
	l.load(50, 1)
	expectSame := l.remember()
	l.load(50, 1)
	l.sortBy(1).quiet()
	apply(t, l.tab, Truncate{Txn: "truncate", Timestamp: l.pass(time.Second)})
	l.pass(2 * time.Minute)
	cut, _ := l.tab.expiry.cutoffs(l.tab.Table())
	if _, err := l.tab.compactor.removeDead(l.tab.views.current(), &cut); err != nil {
		t.Fatal(err)
	}
	expectSame()
	v := l.tab.views.current()
	if s, err := readEntry(l.tab.store.reader(l.tab.Table(), v), v.history.segments[0]); err != nil || len(s.Run().Commits) != 10 {
		t.Errorf("the history segment is %+v: %v", s, err)
	}
}

func TestCanceledVacuumStopsSorting(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	l := newSortLab(t, Options{memberRows: 100, compactionCores: 2, Fault: func(p FaultPoint) {
		if p == kv.FaultMerged {
			cancel()
		}
	}})
	l.load(20, 100)
	err := l.sortBy(1).tab.Vacuum(ctx)
	if rows, _ := l.tab.Sortedness(); !errors.Is(err, context.Canceled) || rows > 200 {
		t.Errorf("%d rows are sorted: %v", rows, err)
	}
	l.quiet()
	l.expectSorted(1)
}

func TestVacuumEndsUnderSteadyWrites(t *testing.T) {
	t.Parallel()
	var l *sortLab
	l = newSortLab(t, Options{memberRows: 100, compactionCores: 1, Fault: func(p FaultPoint) {
		if p == kv.FaultCollected {
			l.events(100)
		}
	}})
	l.load(10, 100)
	l.sortBy(1).vacuum()
	if rows, runs := l.tab.Sortedness(); rows != 1000 || runs != 1 {
		t.Errorf("%d rows are in %d runs", rows, runs)
	}
}

func TestSortingWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	var finalized atomic.Bool
	l := newSortLab(t, Options{Version: func() compat.Cluster {
		if finalized.Load() {
			return versionWriting(encoding.Blocked)
		}
		return versionWriting(encoding.Unblocked)
	}})
	l.load(3, 100)
	l.sortBy(1).quiet()
	if rows, _ := l.tab.Sortedness(); rows > 0 {
		t.Errorf("%d rows are sorted before the finalization", rows)
	}
	finalized.Store(true)
	l.settle()
	l.expectSorted(1)
}

func TestOldDaysExpireWithoutRewrites(t *testing.T) {
	t.Parallel()
	const day, lifetime = 24 * time.Hour, 10
	l := newSortLab(t, Options{memberRows: 1000}).sortBy(1, 2)
	l.alter(func(t *catalog.Table) { t.TTL = &catalog.TTL{Column: 2, Days: lifetime} })
	for range 8 * lifetime {
		l.events(600, 2*day, 5*day)
		l.pass(day/8 - time.Second)
		l.settle()
	}
	l.vacuum()
	l.settle()
	l.expectSorted(lifetime)
	l.written = 0
	for range 8 * 4 {
		cols := l.byID(l.pass(day / 8))
		var expired []uint64
		for i, at := range columnar.Values[int64](cols[1]) {
			if at < l.now.Add(-lifetime*day).UnixMicro() {
				expired = append(expired, columnar.Values[uint64](cols[2])[i])
			}
		}
		l.delete(expired...)
		l.quiet()
	}
	l.expectRewrites(0.02) // the late rows
	if stored := manifest.StoredRows(l.tab.views.current().manifest); stored > 8*600*(lifetime-4) {
		t.Errorf("%d rows are stored for %d live ones", stored, l.tab.Rows())
	}
}

// One tenant has all the wide rows, so the average size of a row says nothing of a member's.
func TestSortingWideRowsInASmallCache(t *testing.T) {
	testtier.LongSequential(t)
	l := newSortLab(t, Options{CacheBytes: 16 << 20}, catalog.BigInt, catalog.Bytea)
	for batch := range 40 {
		texts, _ := columnar.NewBuilder(catalog.Bytea)
		tenants := make([]int64, 500)
		for i := range tenants {
			text := fmt.Appendf(nil, "%16x", l.rng.Uint64()>>(batch%2*62)) // Every other batch gets a dictionary.
			if tenants[i] = int64(i % 20); tenants[i] == 7 {
				text = bytes.Repeat(text, 6000)
			}
			if err := texts.AppendBytes(text); err != nil {
				t.Fatal(err)
			}
		}
		l.insert(vectortest.Ints(tenants...), texts.Finish())
	}
	expectSame := l.remember()
	for _, key := range []int{1, -2} {
		l.sortBy(key).vacuum()
		l.expectSorted(1)
		expectSame()
		v := l.tab.views.current()
		for _, s := range v.manifest {
			texts, err := l.tab.store.reader(l.tab.Table(), v).DecodeColumn(s.ID, s.Meta, 1)
			if err != nil || flatSize(texts) > l.tab.store.opts.mergeBytes() {
				t.Fatalf("a member of %d rows exceeds the bound of a merge: %v", s.Meta.Rows, err)
			}
		}
	}
}

func BenchmarkSorting(b *testing.B) {
	for b.Loop() {
		l := newSortLab(b, Options{}).sortBy(1, 2)
		for range 200 {
			l.events(5000)
			l.settle()
		}
		l.quiet()
		b.ReportMetric(float64(l.written)/float64(l.tab.Rows()), "rewrites/row")
	}
}

// More tablets have long merges than the store admits, so VACUUM and the background wait for each other.
func TestTabletsAreSortedBesideWrites(t *testing.T) {
	t.Parallel()
	s, err := Open(Options{Dir: t.TempDir(), CompactAfter: 3, memberRows: 32, compactionCores: 2, ReserveBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	var writers sync.WaitGroup
	for id := range catalog.TabletID(5) {
		l := &sortLab{t: t, now: time.Now().Add(-time.Hour), rng: rand.New(rand.NewPCG(uint64(id), 1))}
		if l.tab, err = s.OpenTablet(vectortest.TableOf(nil, catalog.BigInt, catalog.TimestampTZ), id+1); err != nil {
			t.Fatal(err)
		}
		writers.Go(func() {
			const rows = 20
			var live []int64
			for batch := range 50 {
				l.sortBy([]int{1, -1}[batch/30], 2).events(rows)
				live = append(live, vectortest.Sequence(int64(batch*rows), rows)...)
				at := l.rng.IntN(len(live))
				l.delete(uint64(live[at]))
				if live = slices.Delete(live, at, at+1); batch%25 == 24 {
					l.vacuum()
				}
				if got := columnar.Values[int64](l.byID(l.pass(0))[2]); !slices.Equal(got, live) {
					t.Errorf("the rows %v, want %v", got, live)
					return
				}
			}
			if sorted, _ := l.tab.Sortedness(); sorted != uint64(len(live)) {
				t.Errorf("VACUUM has sorted %d of %d rows", sorted, len(live))
			}
		})
	}
	writers.Wait()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// A sorting merge discards the expired rows, moves older deleted ones to history segments, and keeps the latest in place.
func TestSortingKeepsTheHistoryOfDeletedRows(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*sortLab){
		"unsorted segments": func(*sortLab) {},
		"another sort key":  func(l *sortLab) { l.sortBy(-2).vacuum() },
	} {
		t.Run(name, func(t *testing.T) {
			l := newSortLab(t, Options{memberRows: 100})
			l.tab.store.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Period: time.Hour}, true })
			l.load(10, 100)
			prepare(l)
			loaded := l.pass(0)
			var moments []func()
			for i, age := range []time.Duration{2 * time.Hour, time.Minute, 2 * time.Minute, 0} {
				for id := uint64(i); id < 1000; id += 100 {
					if l.delete(id); i > 0 {
						moments = append(moments, l.remember())
					}
				}
				l.pass(age)
			}
			l.tab.expiry.wrote()
			l.sortBy(1, 2).vacuum()
			l.expectSorted(1)
			for _, expectSame := range moments {
				expectSame()
			}
			v, stored := l.tab.views.current(), 0
			for _, s := range v.manifest {
				stored += s.Meta.Rows
			}
			if stored != 970 || l.tab.Rows() != 960 {
				t.Errorf("the run stores %d rows, of which %d are live", stored, l.tab.Rows())
			}
			if _, err := l.tab.Snapshot(loaded); !errors.As(err, new(*TooOldError)) {
				t.Errorf("a read that needs the discarded rows: %v", err)
			}
		})
	}
}
