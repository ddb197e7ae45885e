package storage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

// coldPair is the two replicas of a tablet, with one bucket. The first one leads.
type coldPair struct {
	*testing.T
	bucket   memoryBucket
	replicas [2]*Tablet
	cfg      Cooling
	now      time.Time
	moves    int // installed claims
}

func newColdPair(t *testing.T, table *catalog.Table) *coldPair {
	p := &coldPair{T: t, now: time.Unix(1e9, 0)}
	for i := range p.replicas {
		p.replicas[i] = mustTablet(t, openQuiet(t, t.TempDir(), Options{Bucket: &p.bucket, Now: func() time.Time { return p.now }}), table)
	}
	p.cfg = Cooling{
		After: new(time.Duration), Now: func() uint64 { return timestampOf(p.now) }, Cluster: "c", SpanBytes: MaxSpanBytes,
		Room: func(int64) error { return nil }, Verifier: func(int) catalog.NodeID { return 1 },
		Propose: func(_ context.Context, c Command) error { p.apply(c); return nil },
	}
	return p
}

func (p *coldPair) apply(c Command) {
	if _, installs := c.(command.Install); installs {
		p.moves++
	}
	for _, tab := range p.replicas {
		apply(p.T, tab, c)
	}
}

// columnsOf returns columns of values that hardly compress.
func (p *coldPair) columnsOf(first, rows int, salt int64) *columnar.Batch {
	var columns []*columnar.Vector
	for c := range p.replicas[0].Table().Columns {
		values := make([]int64, rows)
		for i := range values {
			values[i] = int64(rand.NewPCG(uint64(first+i), uint64(c)).Uint64()) + salt
		}
		columns = append(columns, vectortest.Ints(values...))
	}
	return vectortest.BatchOf(columns...)
}

func (p *coldPair) insert(first, rows int) {
	for _, tab := range p.replicas {
		insert(p.T, tab, fmt.Sprint("i", first), timestampOf(p.now), p.columnsOf(first, rows, 0))
	}
}

// run lets hours pass until no move is due. The leader's steps come before its compaction.
func (p *coldPair) run() (failure error) {
	idle := 0
	for range 60 {
		p.now = p.now.Add(time.Hour)
		outcome, err := p.replicas[0].Cool(p.Context(), p.cfg)
		if err := errors.Join(err, p.replicas[1].VerifySpan(p.Context(), 1, p.cfg.Propose)); err != nil {
			return err
		}
		if idle++; outcome != CoolingIdle {
			idle = 0
		} else if idle == 3 {
			return nil
		}
		for _, tab := range p.replicas {
			if _, err := tab.compactor.compact(nil); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("the moves do not end after %d", p.moves)
}

func (p *coldPair) expectMoves(want int) {
	p.Helper()
	if err := p.run(); err != nil || p.moves != want {
		p.Fatalf("%d moves, want %d: %v", p.moves, want, err)
	}
	p.moves = 0
}

func (p *coldPair) expectRows(want int) {
	p.Helper()
	for _, tab := range p.replicas {
		s, err := tab.Snapshot(timestampOf(p.now))
		if err != nil {
			p.Fatal(err)
		}
		if got := drain(p.T, s, ScanOptions{Columns: []int{0, 1}}).Len; got != want {
			p.Errorf("%d rows, want %d", got, want)
		}
		s.Release()
	}
}

func threeColumns(key []int) *catalog.Table {
	return vectortest.TableOf(key, catalog.BigInt, catalog.BigInt, catalog.BigInt)
}

func TestColdSpanIsCompactedOnce(t *testing.T) {
	p := newColdPair(t, threeColumns(nil))
	p.insert(0, 9000)
	p.expectMoves(1)
	before := p.replicas[1].ColdBytes()
	deleteRows := func(first, end uint64) {
		c := Commit{Txn: fmt.Sprint("d", first), Timestamp: timestampOf(p.now)}
		for id := first; id < end; id++ {
			c.InlineDelete = append(c.InlineDelete, id)
		}
		p.apply(c)
	}
	deleteRows(0, 2000)
	p.expectMoves(0)
	deleteRows(2000, 4500)
	p.expectMoves(2)
	if p.expectRows(4500); p.replicas[1].ColdBytes() > before*6/10 {
		t.Errorf("the span has %d of %d bytes", p.replicas[1].ColdBytes(), before)
	}
	deleteRows(4500, 9000)
	if err := p.run(); err != nil {
		t.Fatal(err)
	}
	if p.expectMoves(p.moves); len(p.replicas[1].Objects().Held) > 0 {
		t.Errorf("an empty tablet holds %v", p.replicas[1].Objects().Held)
	}
}

// The column is half of the object, and too little of its segment for a rewrite.
func TestSmallDroppedColumnStaysCold(t *testing.T) {
	types := make([]arrow.DataType, 14)
	for i := range types {
		types[i] = catalog.BigInt
	}
	table := vectortest.TableOf([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, types...)
	table.AssignColumnIDs()
	p := newColdPair(t, table)
	p.insert(0, 1000)
	p.expectMoves(1)
	narrow := *table
	narrow.Columns = table.Columns[:13]
	for _, tab := range p.replicas {
		if err := tab.SetTable(&narrow); err != nil {
			t.Fatal(err)
		}
	}
	p.expectMoves(0)
}

func TestSmallSpansBecomeOne(t *testing.T) {
	p := newColdPair(t, threeColumns(nil))
	for i := range 2 * smallSpans {
		p.insert(100*i, 100)
		if err := p.run(); err != nil {
			t.Fatal(err)
		}
	}
	if p.expectRows(200 * smallSpans); len(p.replicas[0].Objects().Named) >= smallSpans {
		t.Errorf("the tablet has %d objects", len(p.replicas[0].Objects().Named))
	}
}

// The replica has missed a span's cooling and its return, and the object is gone.
func TestLateReplicaKeepsItsRows(t *testing.T) {
	p := newColdPair(t, threeColumns(nil))
	p.insert(0, 1000)
	late, log := mustTablet(t, openQuiet(t, t.TempDir(), Options{Bucket: &p.bucket}), threeColumns(nil)), []Command(nil)
	insert(t, late, "i0", timestampOf(p.now), p.columnsOf(0, 1000, 0))
	p.cfg.Propose = func(_ context.Context, c Command) error { p.apply(c); log = append(log, c); return nil }
	p.expectMoves(1)
	p.cfg.After = nil
	p.expectMoves(1)
	p.bucket.clear()
	apply(t, late, log...)
	for p.replicas[1] = late; len(late.views.current().installed) > 0; p.expectRows(1000) {
		if _, err := late.compactor.compact(nil); err != nil || late.CoolingFailure() != nil {
			t.Fatal(err, late.CoolingFailure())
		}
	}
}

// A keyless table's cold run has no id map, and gets one again when it returns.
func TestColdRunFindsEachRow(t *testing.T) {
	const rows = 300_000
	table := threeColumns(nil)
	table.SortKey = []catalog.SortColumn{{Column: table.ColumnID(0)}}
	p := newColdPair(t, table)
	for first := 0; first < rows; first += rows / 6 {
		p.insert(first, rows/6)
	}
	tab, live := p.replicas[1], rows
	deleteSome := func(first uint64) {
		for id := first; id < rows; id += 29_989 {
			p.apply(Commit{Txn: fmt.Sprint("one", id), Timestamp: timestampOf(p.now), InlineDelete: []uint64{id}})
			live--
		}
		p.apply(Commit{Txn: fmt.Sprint("three", first), Timestamp: timestampOf(p.now), InlineDelete: []uint64{first + 1, first + 100_000, first + 200_000}})
		live -= 3
		p.expectRows(live)
	}
	for _, replica := range p.replicas {
		if err := replica.Vacuum(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	before := tab.views.current().idMapBytes()
	p.expectMoves(1)
	if got := tab.views.current().idMapBytes(); before == 0 || got != 0 {
		t.Errorf("the id map of the cold run has %d bytes, and had %d", got, before)
	}
	deleteSome(0)
	p.cfg.After = nil
	p.expectMoves(1)
	if got := tab.views.current().idMapBytes(); got != before {
		t.Errorf("the id map of the returned run has %d bytes, and had %d", got, before)
	}
	deleteSome(10)
}

// A reader that needs most blocks of a column loads it whole, and must not wait for a further request then.
func TestScanAnnouncesAllItsRequests(t *testing.T) {
	const rows = 60_000
	p := newColdPair(t, threeColumns(nil))
	batch, ascending := p.columnsOf(0, rows, 0), make([]int64, rows)
	for i := range ascending {
		ascending[i] = int64(i)
	}
	batch.Cols[0] = vectortest.Ints(ascending...)
	for _, tab := range p.replicas {
		insert(t, tab, "all", timestampOf(p.now), batch)
	}
	p.expectMoves(1)
	s, err := p.replicas[0].Snapshot(timestampOf(p.now))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	mostRows := []Predicate{{Column: 0, Op: OpLess, Values: []any{int64(rows * 6 / 10)}}}
	scanners, err := s.Scan(ScanOptions{Columns: []int{1}, Parallelism: 1, Predicates: mostRows})
	if err != nil {
		t.Fatal(err)
	}
	scanners[0].ReuseMemory()
	for {
		b, err := scanners[0].Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			break
		}
	}
	if requests := scanners[0].ScanStats().BucketRequests; requests != 1 {
		t.Errorf("the scan has made %d requests for one chunk", requests)
	}
}

func TestDiskCacheForgetsObjectsThatHaveLeft(t *testing.T) {
	p := newColdPair(t, threeColumns(nil))
	store := openQuiet(t, t.TempDir(), Options{
		Bucket: &p.bucket, BucketCacheDir: t.TempDir(), BucketCacheBytes: 1 << 30, Now: func() time.Time { return p.now },
	})
	p.replicas[1] = mustTablet(t, store, threeColumns(nil))
	coolAndRead := func() {
		p.cfg.After = new(time.Duration)
		p.expectMoves(1)
		p.expectRows(1000)
		for store.BucketUsage().CacheBytes == 0 && !store.scarce.Load() { // A page is saved after its reader has got it.
			runtime.Gosched()
		}
	}
	expectEmptyCache := func(after string) {
		if got := store.BucketUsage().CacheBytes; got != 0 {
			t.Errorf("the cache has %d bytes after %s", got, after)
		}
	}
	p.insert(0, 1000)
	coolAndRead()
	p.cfg.After = nil
	p.expectMoves(1)
	expectEmptyCache("the return")
	coolAndRead()
	if err := store.DropTablet(t.Context(), p.replicas[1].id); err != nil {
		t.Fatal(err)
	}
	expectEmptyCache("the drop")
}

func TestVerifierRefusesOtherRows(t *testing.T) {
	p := newColdPair(t, threeColumns(nil))
	for i, tab := range p.replicas {
		insert(t, tab, "a", timestampOf(p.now), p.columnsOf(0, 100, int64(i)))
	}
	if err := p.run(); err == nil || !strings.Contains(err.Error(), "differ") || p.moves > 0 {
		t.Fatalf("after %d moves: %v", p.moves, err)
	}
	if _, err := p.replicas[0].Cool(t.Context(), p.cfg); err == nil || p.replicas[0].CoolingFailure() == nil {
		t.Error("the leader does not report the refusal")
	}
}

func TestRowsOutlastAnObjectThatIsLostBeforeTheSwitch(t *testing.T) {
	p := newColdPair(t, threeColumns(nil))
	p.insert(0, 1000)
	propose := p.cfg.Propose
	p.cfg.Propose = func(ctx context.Context, c Command) error {
		err := propose(ctx, c)
		if _, installs := c.(command.Install); installs && p.moves == 1 {
			settle(t, p.replicas[1]) // This replica has no copy now.
			p.bucket.clear()
		}
		return err
	}
	p.expectMoves(3)
	p.expectRows(1000)
}

func TestRowsReturnOnlyIfAllReplicasHaveRoom(t *testing.T) {
	p := newColdPair(t, threeColumns(nil))
	p.insert(0, 1000)
	p.expectMoves(1)
	room := p.cfg.Room
	p.cfg.After, p.cfg.Room = nil, func(int64) error { return sqlstate.New(sqlstate.DiskFull, "full") }
	if err := p.run(); sqlstate.CodeOf(err) != sqlstate.DiskFull {
		t.Fatal(err)
	}
	p.cfg.Room = room
	if p.expectMoves(1); p.replicas[1].ColdBytes() > 0 || p.replicas[1].HasSpans() {
		t.Error("the tablet still has spans")
	}
}

func TestOutageIsNoDamage(t *testing.T) {
	p := newColdPair(t, threeColumns([]int{0}))
	p.insert(0, 1000)
	p.expectMoves(1)
	tab := p.replicas[0]
	ObserveDamage(tab, func(cause error) { t.Errorf("the replica counts as damaged: %v", cause) })
	for _, tc := range []struct {
		harm func()
		code sqlstate.Code
	}{{p.bucket.clear, sqlstate.DataCorrupted}, {func() { p.bucket.fail(errors.New("down")) }, sqlstate.IOError}} {
		tc.harm()
		s, err := tab.Snapshot(timestampOf(p.now))
		if err != nil {
			t.Fatal(err)
		}
		scanners, err := s.Scan(ScanOptions{Columns: []int{1}})
		if err == nil {
			_, err = scanners[0].Next(t.Context())
		}
		if s.Release(); sqlstate.CodeOf(err) != tc.code || !IsBucketError(err) {
			t.Errorf("the scan returns %v, want %s", err, tc.code)
		}
	}
	reads, pace := p.bucket.reads.Load(), func(context.Context, int) error { return nil }
	rows := PinRows(tab)
	defer rows.Release()
	_, _, err := rows.Checksum(t.Context(), tab.Table(), pace)
	duplicate := Commit{Txn: "again", Timestamp: timestampOf(p.now), Inline: encoded(t, tab.Table(), p.columnsOf(5, 1, 0)).Parts()[0]}
	mustOutcome(t, tab, Aborted, duplicate)
	if err := errors.Join(err, tab.Verify(t.Context(), pace)); err != nil || p.bucket.reads.Load() != reads {
		t.Errorf("local work has made %d requests: %v", p.bucket.reads.Load()-reads, err)
	}
}

func TestObjectNames(t *testing.T) {
	name := objectName("a-b", 7, 100, 3, 0xabc)
	if cluster, table, tablet, claim, ok := ParseObjectName(name); !ok || cluster != "a-b" || table != 7 || tablet != 100 || claim != 3 {
		t.Errorf("%s has the parts %s, %d, %d, %d", name, cluster, table, tablet, claim)
	}
	for _, other := range []string{"", "a-b/pins/x", name + "/", name + ".tmp", "x/" + name, name[3:], strings.Replace(name, "/7/", "/07/", 1)} {
		if _, _, _, _, ok := ParseObjectName(other); ok {
			t.Errorf("%q passes for an object", other)
		}
	}
}
