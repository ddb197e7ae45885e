package storage

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/vectortest"
)

// keysOf reads scanners concurrently. It returns each key plus a million times its tablet.
func keysOf(t *testing.T, scanners []*Scanner, afterBatch func()) (keys []int64) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, s := range scanners {
		all.Go(func() {
			for {
				b, err := s.Next(context.Background())
				if b == nil || err != nil {
					if err != nil {
						t.Error(err)
					}
					return
				}
				mu.Lock()
				b = b.Clone()
				flat, _ := b.Cols[0].Flatten()
				for _, key := range columnar.Values[int64](flat) {
					keys = append(keys, key+1e6*int64(s.Tablet()))
				}
				afterBatch()
				mu.Unlock()
			}
		})
	}
	all.Wait()
	return keys
}

// TestGivenRowsAreReadExactlyOnce takes ranges from a running scan of two tablets, and reads them
// from replicas that have been compacted and so have other segments.
func TestGivenRowsAreReadExactlyOnce(t *testing.T) {
	defer threshold.Shrink()()
	const segments, rows = 12, 40
	own, other := newTimeline(t, Options{}), newTimeline(t, Options{})
	var times []uint64
	tablets := map[*timeline][]*Tablet{}
	for _, l := range []*timeline{own, other} {
		tablets[l], times = []*Tablet{l.tablet(1), l.tablet(2)}, nil
		for round := range 2 { // The second round replaces every third key.
			for _, tab := range tablets[l] {
				for s := range int64(segments) {
					keys := slices.DeleteFunc(vectortest.Sequence(s*rows, rows), func(k int64) bool { return round == 1 && k%3 > 0 })
					l.upsert(tab, keys...)
				}
			}
			times = append(times, l.after(time.Second))
		}
	}
	other.after(10 * time.Minute)
	settle(t, tablets[other][0])
	scan := func(tab *Tablet, ts, first, end uint64) []*Scanner {
		snapshot := mustSnapshot(t, tab, ts)
		t.Cleanup(snapshot.Release)
		scanners, err := snapshot.Scan(ScanOptions{Columns: []int{0}, FirstRow: first, EndRow: end, Parallelism: 2})
		if err != nil {
			t.Fatal(err)
		}
		return scanners
	}
	given := 0
	for seed := range uint64(20) {
		rng, ts := rand.New(rand.NewPCG(seed, 1)), times[seed%2]
		victim, thief := own, other
		if seed%4 >= 2 {
			victim, thief = other, own
		}
		scanners := JoinScans([]*Scanner{scan(tablets[victim][0], ts, 0, 0)[0], scan(tablets[victim][1], ts, 0, 0)[0]}, 3)
		observer := scanners[0].Observer()
		var stolen []*Scanner
		keys := keysOf(t, scanners, func() {
			for _, r := range observer.Give([]catalog.TabletID{catalog.TabletID(rng.IntN(4))}) {
				given, stolen = given+1, append(stolen, scan(tablets[thief][r.Tablet-1], ts, r.First, r.End)...)
			}
		})
		keys = append(keys, keysOf(t, stolen, func() {})...)
		slices.Sort(keys)
		if want := slices.Concat(vectortest.Sequence(1e6, segments*rows), vectortest.Sequence(2e6, segments*rows)); !slices.Equal(keys, want) {
			t.Fatalf("seed %d: %d keys were read, which differ from the %d stored", seed, len(keys), len(want))
		}
	}
	if given == 0 {
		t.Error("no range was given")
	}
}
