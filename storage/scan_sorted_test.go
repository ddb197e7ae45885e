package storage

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

// layouts is two replicas with the same writes. One has a sorted run of three members, and then plain segments.
type layouts struct {
	*timeline
	plain, sorted *Tablet
	times         []uint64 // before the first write, and after each
}

const (
	layoutKeys = 24_000
	layoutIDs  = 32_000 // exceeds all row ids
)

func newLayouts(t *testing.T) *layouts {
	l := &layouts{}
	for _, tab := range []**Tablet{&l.plain, &l.sorted} {
		l.timeline = newTimeline(t, Options{})
		*tab, l.times = l.tablet(1), []uint64{endOfMicrosecond(l.after(0))}
		for i, keys := range [][2]int64{{0, 8000}, {8000, 8000}, {7, 2}, {16_000, 8000}, {7000, 3000}, {9, 1}, {6000, 3000}} {
			if i == 5 && tab == &l.sorted {
				sortForTest(t, *tab, 1, 10_000)
			}
			l.times = append(l.times, endOfMicrosecond(l.upsert(*tab, vectortest.Sequence(keys[0], keys[1])...)))
		}
	}
	return l
}

// keysByID returns the pairs of row id and key that a scan reads, in order.
func keysByID(t *testing.T, tab *Tablet, ts uint64, opts ScanOptions, late bool) (pairs []int64) {
	t.Helper()
	s := mustSnapshot(t, tab, ts)
	defer s.Release()
	opts.Columns, opts.RowIDs = []int{0}, true
	scanners, err := s.Scan(opts)
	if err == nil && late {
		scanners[0].ReadLate()
		scanners[0].ReadIDsLate()
	}
	for err == nil {
		var b *columnar.Batch
		if b, err = scanners[0].Next(t.Context()); b == nil {
			break
		}
		if late && (scanners[0].Read(0, b.Sel) != nil || scanners[0].ReadIDs() != nil) {
			continue // Next repeats the error.
		}
		b = b.Clone()
		keys, _ := b.Cols[0].Flatten()
		for i, id := range columnar.Values[int64](b.Cols[1])[:b.Len] {
			if _, wanted := slices.BinarySearch(opts.Rows, uint64(id)); wanted || opts.Rows == nil {
				pairs = append(pairs, id<<32|columnar.Values[int64](keys)[i])
			}
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(pairs)
	return pairs
}

// countedRows counts as count(*) does.
func countedRows(t *testing.T, tab *Tablet, ts uint64, opts ScanOptions) (n int) {
	opts.Columns = []int{0}
	scanners, err := mustSnapshot(t, tab, ts).Scan(opts)
	if err != nil {
		t.Fatal(err)
	}
	for _, count := range scanners[0].Summarize([]Statistic{{Kind: CountRows}})[0] {
		n += int(columnar.Values[int64](count)[0])
	}
	return n + len(keysOf(t, scanners, func() {}))
}

func TestSortedRunsScanAsPlainSegments(t *testing.T) {
	l, rng := newLayouts(t), rand.New(rand.NewPCG(1, 2))
	for _, ts := range l.times {
		cut := 1 + rng.Uint64N(layoutIDs)
		for _, opts := range []ScanOptions{
			{}, {FirstRow: cut}, {EndRow: cut}, {FirstRow: cut, EndRow: cut + 9}, {FirstRow: cut + 1, EndRow: cut},
			{Rows: []uint64{0, cut, cut + 1, cut + 5000}},
			{FirstRow: cut, Predicates: []Predicate{{Op: OpIn, Values: []any{int64(7), int64(7500), int64(23_999)}}}},
		} {
			want := keysByID(t, l.plain, ts, opts, false)
			for _, late := range []bool{false, true} {
				if got := keysByID(t, l.sorted, ts, opts, late); !slices.Equal(got, want) {
					t.Fatalf("at %d with %+v, late %t: %d rows differ from the %d unsorted ones", ts, opts, late, len(got), len(want))
				}
			}
			if got := countedRows(t, l.sorted, ts, opts); opts.Rows == nil && got != len(want) {
				t.Fatalf("at %d with %+v: the count is %d, want %d", ts, opts, got, len(want))
			}
		}
		if got, want := mustSnapshot(t, l.sorted, ts).Rows(), mustSnapshot(t, l.plain, ts).Rows(); got != want {
			t.Errorf("at %d the snapshot has %d rows, want %d", ts, got, want)
		}
	}
}

func TestChangesOfSortedRuns(t *testing.T) {
	l := newLayouts(t)
	for i, after := range l.times {
		for _, upTo := range l.times[i:min(i+3, len(l.times))] {
			want, _, _ := readChanges(mustSnapshot(t, l.plain, upTo), after)
			got, stats, err := readChanges(mustSnapshot(t, l.sorted, upTo), after)
			if err != nil || !slices.Equal(sortedChanges(got), sortedChanges(want)) {
				t.Fatalf("after %d up to %d: %d changes differ from the %d unsorted ones: %v", after, upTo, len(got), len(want), err)
			}
			if stats.BlocksRead > len(want) {
				t.Errorf("%d changes read %d blocks", len(want), stats.BlocksRead)
			}
		}
	}
}

func TestReplicasWithDifferentLayoutsShareAScan(t *testing.T) {
	defer threshold.Shrink()()
	l := newLayouts(t)
	scan := func(tab *Tablet, first, end uint64) []*Scanner {
		scanners, err := mustSnapshot(t, tab, slices.Max(l.times)).Scan(ScanOptions{Columns: []int{0}, FirstRow: first, EndRow: end, Parallelism: 2})
		if err != nil {
			t.Fatal(err)
		}
		return scanners
	}
	for seed := range uint64(16) {
		victim, thief, cut := l.sorted, l.plain, 1+seed*1000
		if seed%2 == 1 {
			victim, thief = thief, victim
		}
		own, stolen := scan(victim, cut, 0), scan(thief, 0, cut)
		observer := own[0].Observer()
		steal := func() {
			for _, r := range observer.Give([]catalog.TabletID{1}) {
				stolen = append(stolen, scan(thief, r.First, r.End)...)
			}
		}
		for range seed / 2 % 4 {
			steal()
		}
		keys := keysOf(t, own, steal)
		if seed/2%4 == 3 && len(keys) > 1 { // A segment of one row stays.
			t.Errorf("seed %d: three thefts have left %d rows", seed, len(keys))
		}
		keys = append(keys, keysOf(t, stolen, func() {})...)
		if slices.Sort(keys); !slices.Equal(keys, vectortest.Sequence(1e6, layoutKeys)) {
			t.Fatalf("seed %d: %d keys were read, which differ from the stored ones", seed, len(keys))
		}
	}
}

func TestSegmentsThatAwaitSortingAreNotGiven(t *testing.T) {
	defer threshold.Shrink()()
	l, table := newLayouts(t), vectortest.IntsTable()
	table.SortKey = []catalog.SortColumn{{Column: table.ColumnID(1)}}
	for tab, want := range map[*Tablet]int{l.plain: 0, l.sorted: 1} {
		scanners, err := mustSnapshot(t, tab, slices.Max(l.times)).Scan(ScanOptions{Table: table})
		if err != nil {
			t.Fatal(err)
		}
		if given := scanners[0].Give([]catalog.TabletID{1}); len(given) != want {
			t.Errorf("the scan gives %v, want %d ranges", given, want)
		}
	}
}

func TestSplitOfATabletThatSorts(t *testing.T) {
	l := newLayouts(t)
	c := &copied{t: t, rng: rand.New(rand.NewPCG(1, 3)), targets: []*Tablet{l.tablet(2), l.tablet(3)}}
	split := l.sorted.NewCopy(&catalog.Splitter{Columns: []int{1}, Buckets: 16, Bucket: 7}, make([]uint64, 2), 0)
	for round := range 3 {
		if round > 0 {
			l.times = append(l.times, l.upsert(l.sorted, vectortest.Sequence(int64(round)*500, 700)...))
			sortForTest(t, l.sorted, 1, 2*segment.BlockRows)
			l.after(time.Second)
			settle(t, l.sorted) // It deletes the segments that are not pinned.
		}
		if _, err := split.Round(context.Background(), c.take); err != nil {
			t.Fatal(err)
		}
	}
	for _, ts := range l.times {
		got := slices.Concat(l.rows(c.targets[0], ts), l.rows(c.targets[1], ts))
		slices.SortFunc(got, func(a, b [2]int64) int { return int(a[0] - b[0]) })
		l.mustRead(l.sorted, ts, got)
	}
	now, keys, ids := slices.Max(l.times), map[uint64]int64{}, []uint64(nil)
	for _, pair := range keysByID(t, l.sorted, now, ScanOptions{}, false) {
		keys[uint64(pair>>32)] = int64(uint32(pair))
	}
	for id := range uint64(layoutIDs) {
		ids = append(ids, layoutIDs-1-id)
	}
	var located [2][]int64
	err := split.Locate(ids, func(row uint64, target int, id uint64) {
		located[target] = append(located[target], int64(id)<<32|keys[row])
	})
	for i, target := range c.targets {
		if slices.Sort(located[i]); err != nil || !slices.Equal(located[i], keysByID(t, target, now, ScanOptions{}, false)) {
			t.Errorf("the locks would move to other rows of target %d: %v", i, err)
		}
		if n := len(manifest.CommitsByID(target.views.current().manifest)); n > 3*len(l.times) {
			t.Errorf("target %d has %d commit timestamps for %d writes", i, n, len(l.times))
		}
	}
	if split.Release(); l.sorted.Pins() != 0 {
		t.Errorf("the copy has left %d pins", l.sorted.Pins())
	}
}
