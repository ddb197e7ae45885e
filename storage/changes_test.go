package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"skein/columnar"
	"skein/storage/internal/vectortest"
)

// change is a row of ScanChanges: its microsecond, 1 for an insert, the key and the value.
type change [4]int64

func sortedChanges(list []change) []change {
	slices.SortFunc(list, func(a, b change) int { return slices.Compare(a[:], b[:]) })
	return list
}

func endOfMicrosecond(ts uint64) uint64 { return ts | (1<<logicalBits - 1) }

func readChanges(s *Snapshot, after uint64) ([]change, ScanStats, error) {
	return readChangedColumns(s, after, []int{0, 1})
}

func readChangedColumns(s *Snapshot, after uint64, columns []int) (list []change, stats ScanStats, err error) {
	scanners, err := s.ScanChanges(after, ScanOptions{Columns: columns, Parallelism: 2})
	for _, scanner := range scanners {
		stats = scanner.ScanStats()
		for {
			b, err := scanner.Next(context.Background())
			if err != nil {
				return nil, stats, err
			}
			if b == nil {
				break
			}
			for i := range b.Rows() {
				if b.Sel != nil {
					i = int(b.Sel[i])
				}
				at := func(column int) int64 {
					if v := b.Cols[column]; !v.Const {
						return columnar.Values[int64](v)[i]
					}
					return columnar.Values[int64](b.Cols[column])[0]
				}
				c := change{at(len(columns) + 1)}
				for k := range columns {
					c[2+k] = at(k)
				}
				if string(b.Cols[len(columns)].BytesAt(i)) == "insert" {
					c[1] = 1
				}
				list = append(list, c)
			}
		}
	}
	return list, stats, err
}

// checkChanges compares the changes up to a snapshot with the model's.
func (mc *machine) checkChanges(rt *rapid.T, s *Snapshot) {
	after := endOfMicrosecond(s.ts - min(s.ts, modelTick*rapid.Uint64Range(1, 40).Draw(rt, "since")))
	got, _, err := readChanges(s, after)
	if after < s.view.horizon && errors.As(err, new(*TooOldError)) {
		return
	}
	var want []change
	for _, r := range mc.m.rows {
		for kind, ts := range []uint64{r.died, r.born} {
			if after < ts && ts <= s.ts && (r.died == 0 || r.died > endOfMicrosecond(r.born)) {
				want = append(want, change{int64(ts >> logicalBits), int64(kind), r.key, r.value})
			}
		}
	}
	if err != nil || !slices.Equal(sortedChanges(got), sortedChanges(want)) {
		rt.Fatalf("the changes after %d up to %d: %v, %v, want %v", after, s.ts, got, err, want)
	}
	got, _, err = readChangedColumns(s, after, nil)
	if err != nil || !slices.EqualFunc(sortedChanges(got), want, func(a, b change) bool { return a[0] == b[0] && a[1] == b[1] }) {
		rt.Fatalf("the changes after %d up to %d without columns: %v, %v, want those of %v", after, s.ts, got, err, want)
	}
}

// changedTablet returns a tablet whose last commit has updated evenly spread rows, and the timestamps around that.
func changedTablet(t testing.TB, rows, updates int) (l *timeline, tab *Tablet, after, upTo uint64) {
	l = newTimeline(t, Options{})
	tab = l.tablet(1)
	for first := 0; first < rows; first += 100_000 {
		l.upsert(tab, vectortest.Sequence(int64(first), 100_000)...)
	}
	after = endOfMicrosecond(l.after(time.Second))
	keys := make([]int64, updates)
	for i := range keys {
		keys[i] = int64(i * (rows / updates))
	}
	return l, tab, after, endOfMicrosecond(l.upsert(tab, keys...))
}

func TestChangesReadOnlyTheirBlocks(t *testing.T) {
	l, tab, after, upTo := changedTablet(t, 300_000, 2)
	s := mustSnapshot(t, tab, upTo)
	got, stats, err := readChanges(s, after)
	if s.Release(); err != nil || len(got) != 4 || stats.BlocksRead != 3 || stats.Blocks < 70 {
		t.Fatalf("%v, %+v, %v", got, stats, err)
	}
	l.after(time.Minute)
	tab.ForgetHistory(upTo)
	if err := tab.Vacuum(t.Context()); err != nil {
		t.Fatal(err)
	}
	s = mustSnapshot(t, tab, upTo)
	defer s.Release()
	if _, _, err := readChanges(s, after); !errors.As(err, new(*TooOldError)) {
		t.Errorf("the changes after a VACUUM: %v", err)
	}
}

func TestScatteredChangesShareBatches(t *testing.T) {
	const rows = 200_000
	for _, updates := range []int{100, 5000, 20_000} {
		_, tab, after, upTo := changedTablet(t, rows, updates)
		s := mustSnapshot(t, tab, upTo)
		got, _, err := readChanges(s, after)
		if err != nil || len(got) != 2*updates {
			t.Fatalf("%d updates: %d changes, %v", updates, len(got), err)
		}
		for i, c := range sortedChanges(got) {
			if c[1] != int64(i/updates) || c[2] != int64(i%updates*(rows/updates)) {
				t.Fatalf("%d updates: change %d is %v", updates, i, c)
			}
		}
		scanners, err := s.ScanChanges(after, ScanOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if b, err := scanners[0].Next(t.Context()); err != nil || b.Rows() < 200 {
			t.Errorf("%d updates: the first batch is %+v, %v", updates, b, err)
		}
		s.Release()
	}
}

// BenchmarkChanges reads the changes of evenly spread updates. The time follows their number, and
// not the size of the tablet.
func BenchmarkChanges(b *testing.B) {
	for _, rows := range []int{100_000, 1_000_000, 10_000_000} {
		for _, updates := range []int{10, 1000, 100_000} {
			b.Run(fmt.Sprintf("rows=%d/updates=%d", rows, updates), func(b *testing.B) {
				_, tab, after, upTo := changedTablet(b, rows, updates)
				for b.Loop() {
					s := mustSnapshot(b, tab, upTo)
					got, _, err := readChanges(s, after)
					if s.Release(); err != nil || len(got) != 2*updates {
						b.Fatalf("%d changes, %v", len(got), err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*2*updates), "ns/change")
			})
		}
	}
}
