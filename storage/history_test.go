package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/vectortest"
)

// timeline is a store with a clock that the test turns, and an hour of retention.
type timeline struct {
	testing.TB
	now       time.Time
	retention Retention
	dir       string
	opts      Options
	store     *Store
	txns      int64
}

func newTimeline(t testing.TB, opts Options) *timeline {
	l := &timeline{TB: t, now: time.Date(2026, 1, 1, 10, 0, 0, 0, time.UTC), retention: Retention{Period: time.Hour}, dir: t.TempDir(), opts: opts}
	l.opts.Now = func() time.Time { return l.now }
	l.open()
	return l
}

func (l *timeline) open() {
	l.store = openQuiet(l, l.dir, l.opts)
	l.store.SetRetention(func(*catalog.Table) (Retention, bool) { return l.retention, true })
}

func (l *timeline) reopen() {
	l.Helper()
	if err := l.store.Close(); err != nil {
		l.Fatal(err)
	}
	l.open()
}

func (l *timeline) tablet(id catalog.TabletID) *Tablet {
	return numberedTablet(l, l.store, vectortest.IntsTable(), id)
}

// after lets time pass, and returns the timestamp then.
func (l *timeline) after(d time.Duration) uint64 {
	l.now = l.now.Add(d)
	return timestampOf(l.now)
}

// upsert gives keys new values a millisecond later.
func (l *timeline) upsert(tab *Tablet, keys ...int64) uint64 {
	l.txns++
	values, rng := make([]int64, len(keys)), rand.New(rand.NewPCG(uint64(l.txns), 1))
	for i := range values {
		values[i] = rng.Int64()
	}
	seg := encoded(l, tab.Table(), vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(values...)))
	c := Commit{Txn: fmt.Sprint(l.txns), Timestamp: l.after(time.Millisecond), Inline: seg.Parts()[0], OnConflict: OnConflictReplace}
	return mustOutcome(l, tab, Committed, c)[0].Timestamp
}

// rows returns the sorted keys and values at a timestamp, and pins nothing afterwards.
func (l *timeline) rows(tab *Tablet, ts uint64, where ...Predicate) (rows [][2]int64) {
	l.Helper()
	s := mustSnapshot(l, tab, ts)
	defer s.Release()
	b := drain(l, s, ScanOptions{Columns: []int{0, 1}, Predicates: where})
	for i := range b.Len {
		rows = append(rows, [2]int64{columnar.Values[int64](b.Cols[0])[i], columnar.Values[int64](b.Cols[1])[i]})
	}
	slices.SortFunc(rows, func(a, b [2]int64) int { return int(a[0] - b[0]) })
	return rows
}

func (l *timeline) mustRead(tab *Tablet, ts uint64, want [][2]int64) {
	l.Helper()
	if got := l.rows(tab, ts); !slices.Equal(got, want) {
		l.Fatalf("at %d there are %d rows that differ from the %d of then", ts, len(got), len(want))
	}
}

func (l *timeline) mustRefuse(tab *Tablet, ts, oldest uint64) {
	l.Helper()
	var gone *TooOldError
	if _, err := tab.Snapshot(ts); !errors.As(err, &gone) || gone.Oldest != oldest || sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		l.Fatalf("a read at %d: %v, want a refusal that names %d", ts, err, oldest)
	}
}

func TestHistoryLastsItsRetention(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	loaded := l.upsert(tab, vectortest.Sequence(0, 5000)...)
	first := l.rows(tab, loaded)
	updated := l.upsert(tab, vectortest.Sequence(1000, 2000)...)
	second := l.rows(tab, updated)
	truncated := l.after(30 * time.Minute)
	settle(t, tab)
	if v := tab.views.current(); len(v.manifest) != 1 || v.manifest[0].Meta.Rows != 5000 || v.manifest[0].Deletes != nil {
		t.Fatalf("current scans read %d segments, the first with %d rows", len(v.manifest), v.manifest[0].Meta.Rows)
	}
	apply(t, tab, Truncate{Txn: "truncate", Timestamp: truncated})
	l.after(29 * time.Minute)
	settle(t, tab)
	if tab.Bytes() != 0 || tab.HistoryBytes() < 7000*8 {
		t.Fatalf("%d current bytes and %d of history", tab.Bytes(), tab.HistoryBytes())
	}
	if err := l.store.Close(); err != nil {
		t.Fatal(err)
	}
	if report, err := Check(l.dir); err != nil || len(report.Problems)+report.Orphans > 0 || report.Segments != 2 {
		t.Fatalf("%+v, %v", report, err)
	}
	l.open()
	tab = l.tablet(1)
	l.mustRead(tab, loaded-1, nil)
	l.mustRead(tab, loaded, first)
	whole := saved(t, tab)

	l.after(2 * time.Minute)
	settle(t, tab)
	l.retention.Period = 24 * time.Hour
	if err := tab.InstallSnapshot(bytes.NewReader(whole), nil); err != nil {
		t.Fatal(err)
	}
	l.mustRefuse(tab, updated-1, updated)
	l.mustRead(tab, updated, second)
	if _, err := tab.Snapshot(loaded); !strings.Contains(err.Error(), "the oldest time available is 2026-01-01 10:00:00.002+00") {
		t.Fatal(err)
	}
	l.after(24 * time.Hour)
	settle(t, tab)
	l.mustRefuse(tab, updated, truncated)
	if parts := partCount(t, tab); parts != 0 || tab.HistoryBytes() != 0 {
		t.Fatalf("%d parts and %d bytes of history remain", parts, tab.HistoryBytes())
	}
}

func TestHotRowLeavesFewSegments(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	l.upsert(tab, vectortest.Sequence(0, 100)...)
	key, versions := Predicate{Column: 0, Op: OpEqual, Values: []any{int64(7)}}, map[uint64][][2]int64{}
	for i := range 1500 {
		if ts := l.upsert(tab, 7); i%50 == 0 {
			versions[ts] = l.rows(tab, ts, key)
		}
		l.after(time.Second)
		settle(t, tab)
	}
	v, current := tab.views.current(), 0
	for _, s := range v.manifest {
		current += s.Meta.Rows
	}
	if current > 180 || len(v.history.segments) > 28 { // a minute of versions; seven segments of each size class
		t.Fatalf("%d rows in the manifest, and %d history segments", current, len(v.history.segments))
	}
	for ts, want := range versions {
		if got := l.rows(tab, ts, key); len(got) != 1 || !slices.Equal(got, want) {
			t.Fatalf("at %d: %v, want %v", ts, got, want)
		}
	}
}

func TestVacuumForgetsHistoryButSparesTransactions(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	l.upsert(tab, vectortest.Sequence(0, 1000)...)
	old := l.upsert(tab, 1, 2, 3)
	l.after(5 * time.Minute)
	settle(t, tab)
	open := l.upsert(tab, 4)
	want, last := l.rows(tab, open), l.upsert(tab, 5)
	vacuum := func(retained uint64) {
		l.store.RetainHistory(retained)
		tab.ForgetHistory(last)
		if err := tab.Vacuum(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	vacuum(open)
	l.mustRefuse(tab, old, open)
	l.mustRead(tab, open, want)
	vacuum(0)
	l.mustRefuse(tab, open, last)
	if parts := partCount(t, tab); parts != len(tab.views.current().manifest) || tab.HistoryBytes() != 0 {
		t.Fatalf("%d parts and %d bytes of history remain", parts, tab.HistoryBytes())
	}
}

// A transaction whose snapshot needs history segments reads and conflicts as any other.
func TestTransactionsReadHistory(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	snapshot := l.upsert(tab, 1, 2, 3)
	l.upsert(tab, 2)
	l.upsert(tab, 2)
	l.after(2 * time.Minute)
	settle(t, tab)
	own := &Uncommitted{}
	keys, row := [][]byte{catalog.AppendKey(nil, []*columnar.Vector{vectortest.Ints(2)}, 0)}, uint64(0)
	if err := tab.FindKeys(snapshot, own, keys, func(_ []byte, id uint64) bool { row = id; return true }); err != nil || row != 1 {
		t.Fatalf("key 2 was in row %d: %v", row, err)
	}
	own.Deleted.Add(row)
	for want, open := range map[uint64]func() (*Snapshot, error){
		2: func() (*Snapshot, error) { return tab.SnapshotWith(snapshot, own) },
		3: func() (*Snapshot, error) { return tab.Snapshot(snapshot) },
		5: func() (*Snapshot, error) { return tab.ValidationSnapshot(snapshot, "none") },
	} {
		s, err := open()
		if err != nil || s.Rows() != want {
			t.Fatalf("no snapshot of %d rows: %v", want, err)
		}
		s.Release()
	}
	mustOutcome(t, tab, Aborted, Commit{Txn: "late", Timestamp: l.after(time.Second), InlineDelete: []uint64{row}})
}

func TestOldestHistoryGivesWay(t *testing.T) {
	l := newTimeline(t, Options{HistoryMinFree: 20})
	tabs, keys := []*Tablet{l.tablet(1), l.tablet(2)}, vectortest.Sequence(0, 4000)
	var updates []uint64
	for i := range 8 { // After the two loads, each makes the same amount of history.
		updates = append(updates, l.upsert(tabs[i%2], keys...))
		l.after(2 * time.Minute)
		settle(t, tabs[i%2])
	}
	const size, fifth = 100 << 20, 20 << 20
	each := tabs[0].HistoryBytes() / 3
	relieve := func(available uint64, want bool) {
		t.Helper()
		if got := l.store.relieve(available, size, false); got != want {
			t.Fatalf("with %d bytes free, history gives way: %v", available, got)
		}
		settle(t, tabs[0])
		settle(t, tabs[1])
	}
	relieve(fifth, false)
	relieve(fifth-each*5/2, true)
	relieve(fifth-each*5/2, false) // The space is on its way back.
	l.mustRefuse(tabs[0], updates[3], updates[4])
	l.mustRefuse(tabs[1], updates[2], updates[3])

	want := l.rows(tabs[0], updates[7])
	recent := l.upsert(tabs[0], keys...)
	l.after(settleTime)
	relieve(0, true)
	l.mustRefuse(tabs[1], updates[6], updates[7])
	l.mustRead(tabs[0], recent-1, want) // Running readers keep their minute.
}

func TestShortestRetentionGivesWayFirst(t *testing.T) {
	l := newTimeline(t, Options{HistoryMinFree: 20})
	brief := *vectortest.IntsTable()
	brief.ID++
	l.store.SetRetention(func(table *catalog.Table) (Retention, bool) {
		if table.ID == brief.ID {
			return Retention{Period: time.Hour}, true
		}
		return Retention{Period: 720 * time.Hour}, true
	})
	long, short, keys := l.tablet(1), numberedTablet(t, l.store, &brief, 2), vectortest.Sequence(0, 4000)
	old := l.upsert(long, keys...)
	want := l.rows(long, old)
	oldEnd := l.upsert(long, keys...)
	l.after(2 * time.Minute)
	young, youngEnd := l.upsert(short, keys...), l.upsert(short, keys...)
	relieve := func(lacking uint64, after time.Duration) {
		l.after(after)
		l.store.relieve(20<<20-lacking, 100<<20, false)
		settle(t, long)
		settle(t, short)
	}
	relieve(1000, 0) // The rows of the shorter retention can go in a minute.
	l.mustRead(long, old, want)
	relieve(1000, 2*time.Minute)
	l.mustRefuse(short, young, youngEnd)
	l.mustRead(long, old, want)
	relieve(1000, time.Minute)
	l.mustRefuse(long, old, oldEnd)
}

func TestDroppedColumnGivesWayBeforeLaterDeletes(t *testing.T) {
	l := newTimeline(t, Options{HistoryMinFree: 20})
	tab, table := l.tablet(1), *vectortest.IntsTable()
	table.AssignColumnIDs()
	l.upsert(tab, vectortest.Sequence(0, 4000)...)
	dropped := l.after(time.Minute)
	l.retention.Columns = []catalog.DroppedColumn{{Column: table.Columns[1], Dropped: dropped}}
	table.Columns = table.Columns[:1]
	if err := tab.SetTable(&table); err != nil {
		t.Fatal(err)
	}
	mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: l.after(time.Minute), InlineDelete: []uint64{1}})
	l.after(2 * time.Minute)
	l.store.relieve(20<<20-4000, 100<<20, false)
	settle(t, tab)
	l.mustRefuse(tab, dropped-1, dropped)
}

func TestDamagedRowHistoryIsFound(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	then := l.upsert(tab, 1, 2, 3)
	l.upsert(tab, 2)
	l.after(2 * time.Minute)
	settle(t, tab)
	v, batch := tab.views.current(), l.store.db.NewBulkBatch()
	defer batch.Discard()
	if err := errors.Join(batch.Set(v.space.Key(historyRowsKey(v.history.segments[0].ID)), []byte("\x06garbage")), batch.Commit()); err != nil {
		t.Fatal(err)
	}
	_, err := tab.Snapshot(then)
	for _, err := range []error{err, tab.Verify(t.Context(), func(context.Context, int) error { return nil })} {
		if sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
			t.Errorf("%v, want XX001", err)
		}
	}
}

// After a backlog, each turn finds another segment that was fully deleted or has expired since the last.
func TestSteadyDeletesDoNotStarveMerges(t *testing.T) {
	for _, retention := range []time.Duration{0, 90 * time.Second, time.Hour} {
		l := newTimeline(t, Options{})
		l.retention.Period = retention
		tab := l.tablet(1)
		for i := range 200 {
			l.upsert(tab, 7)
			if l.after(time.Second); i < 100 {
				continue
			}
			if _, err := tab.compactor.compact(nil); err != nil {
				t.Fatal(err)
			}
		}
		if v := tab.views.current(); len(v.manifest) > 16 || len(v.history.segments) > 16 {
			t.Errorf("with a retention of %v there are %d segments, and %d of history", retention, len(v.manifest), len(v.history.segments))
		}
	}
}

func TestDeadSegmentsLeaveWithoutRoomForARewrite(t *testing.T) {
	const reserve, rows = 1 << 20, 4000
	var free atomic.Int64
	free.Store(1 << 30)
	l := newTimeline(t, Options{ReserveBytes: reserve, Volume: func() (int64, int64) { return free.Load(), 1 << 30 }})
	tab := l.tablet(1)
	var doomed []uint64
	for i := range int64(3) {
		l.upsert(tab, vectortest.Sequence(i*rows, rows)...)
	}
	for id := uint64(rows / 2); id < 3*rows; id++ {
		doomed = append(doomed, id)
	}
	deleted := mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: l.after(time.Second), InlineDelete: doomed})[0].Timestamp
	want := l.rows(tab, deleted)
	free.Store(reserve + rows) // The rest of the first segment takes more.
	tab.ForgetHistory(deleted)
	if err := compactFully(tab); sqlstate.CodeOf(err) != sqlstate.DiskFull {
		t.Errorf("%v, want 53100", err)
	}
	if parts := partCount(t, tab); parts != 1 {
		t.Errorf("%d parts remain", parts)
	}
	l.mustRefuse(tab, deleted-1, deleted)
	l.mustRead(tab, deleted, want)
}

func TestUnarchivedHistoryGivesWayOnlyToWrites(t *testing.T) {
	l := newTimeline(t, Options{HistoryMinFree: 20})
	large, small, keys := l.tablet(1), l.tablet(2), vectortest.Sequence(0, 20_000)
	archived := l.upsert(large, keys...)
	l.upsert(small, 1)
	held := l.upsert(large, keys...)
	l.retention.Unarchived = held
	wantLarge, wantSmall := l.rows(large, held), l.rows(small, held)
	l.upsert(small, 1)
	last := l.upsert(large, keys...)
	relieve := func(available uint64) {
		l.after(2 * time.Minute)
		l.store.relieve(available, 100<<30, false)
		settle(t, large)
		settle(t, small)
	}
	relieve(2 << 30)
	l.mustRefuse(large, archived, held)
	relieve(2 << 30)
	l.mustRead(large, held, wantLarge)
	relieve(1 << 30)
	l.mustRefuse(large, held, last)
	l.mustRead(small, held, wantSmall)
}

// Only reads of the past meet a history segment, and they must start its replica's repair too.
func TestDamagedHistoryIsReported(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	loaded := l.upsert(tab, vectortest.Sequence(0, 3000)...)
	updated := l.upsert(tab, vectortest.Sequence(0, 2000)...)
	want := l.rows(tab, updated)
	l.after(2 * time.Minute)
	settle(t, tab)
	h := tab.views.current().history.segments[0]
	seg, err := readEntry(l.store.reader(tab.Table(), tab.views.current()), h)
	if err != nil {
		t.Fatal(err)
	}
	values := seg.Meta.Columns[1].Chunk
	flipByte(t, tab, chunks.PartKey(h.ID, 0), seg.Meta.HeaderBytes+int(values.Offset+values.Size/2))
	l.reopen()
	tab = l.tablet(1)
	var reported error
	ObserveDamage(tab, func(cause error) { reported = cause })
	if l.mustRead(tab, updated, want); reported != nil {
		t.Fatalf("a read of the present reports %v", reported)
	}
	scanners, err := mustSnapshot(t, tab, loaded).Scan(ScanOptions{Columns: []int{0, 1}})
	for _, s := range scanners {
		for more := true; more && err == nil; {
			var b *columnar.Batch
			b, err = s.Next(t.Context())
			more = b != nil
		}
	}
	expectCorrupted(t, "a read of the past", err)
	expectCorrupted(t, "the observer", reported)
}
