package storage

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

var mostSegments = flag.Int("segments", 100_000, "the size of the largest store in BenchmarkManySegments")

// A tablet that is about to split has tabletSegments segments of 4 MiB.
const tabletSegments, syntheticColumns = 1000, 10

// fillWithMetadata gives each tablet the records of tabletSegments copies of a full segment, without their parts.
func fillWithMetadata(b *testing.B, s *Store, table *catalog.Table, tablets int) {
	column := vectortest.Ints(vectortest.Sequence(0, segment.MaxRows)...)
	meta := segment.MetaOf(encoded(b, table, vectortest.BatchOf(slices.Repeat([]*columnar.Vector{column}, syntheticColumns)...)))
	var records []Record
	seen := map[uint64]bool{}
	for n := range uint64(tabletSegments) {
		e := manifest.NewEntry(localSegment|n, meta, n*segment.MaxRows, []manifest.CommitRun{{TS: 1}})
		seen[e.ID] = true
		records = append(records, Record{Key: manifestKey(e.FirstRow), Value: e.Encode()})
		records = append(records, Record{Key: summaryKey(e.ID), Value: summaryRecord(meta)})
	}
	records = append(records, Record{Key: []byte{keySketches}, Value: (&sketches{seen: seen}).encode()})
	for id := range catalog.TabletID(tablets) {
		tab, err := s.OpenTablet(table, id+1)
		noError(b, err)
		tab.state.replicated.counters.nextRow = tabletSegments * segment.MaxRows
		apply(b, tab, Hold{})
		noError(b, tab.writeLocal(tab.state.local.space, records))
	}
}

func liveHeap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// BenchmarkManySegments measures the work that grows with the number of segments. Run it with -benchtime 1x.
func BenchmarkManySegments(b *testing.B) {
	table := vectortest.TableOf(nil, slices.Repeat([]arrow.DataType{catalog.BigInt}, syntheticColumns)...)
	for _, segments := range []int{*mostSegments / 100, *mostSegments / 10, *mostSegments} {
		b.Run(fmt.Sprint(segments), func(b *testing.B) { measureSegments(b, table, max(segments/tabletSegments, 1)) })
	}
}

func measureSegments(b *testing.B, table *catalog.Table, tablets int) {
	dir := b.TempDir()
	s := openQuiet(b, dir, Options{})
	fillWithMetadata(b, s, table, tablets)
	noError(b, s.Close())
	timed := func(unit string, work func()) {
		began := time.Now()
		work()
		b.ReportMetric(time.Since(began).Seconds()*1000, unit)
	}
	onAll := func(unit string, work func(*Tablet)) {
		timed(unit, func() {
			for id := range catalog.TabletID(tablets) {
				tab, err := s.OpenTablet(table, id+1)
				noError(b, err)
				work(tab)
			}
		})
	}
	timed("open-store-ms", func() { s = openQuiet(b, dir, Options{QuietAfter: 1}) })
	empty := liveHeap()
	onAll("open-tablets-ms", func(*Tablet) {})
	b.ReportMetric((liveHeap()-empty)/float64(tablets*tabletSegments), "B/segment")
	onAll("statistics-ms", func(tab *Tablet) { latestStats(b, tab) })
	onAll("prune-ms", func(tab *Tablet) { readAll(b, tab, 1, Predicate{Column: 1, Op: OpLess, Values: []any{int64(0)}}) })
	onAll("first-turn-ms", func(tab *Tablet) { s.compactTablet(tab.id) })
	onAll("idle-turn-ms", func(tab *Tablet) { s.compactTablet(tab.id) })
	row := vectortest.BatchOf(slices.Repeat([]*columnar.Vector{vectortest.Ints(1)}, syntheticColumns)...)
	timed("100-commits-ms", func() {
		for n := range uint64(100) {
			insert(b, s.tablet(1), fmt.Sprint(n), n+2, row)
		}
	})
	b.ReportMetric(0, "ns/op")
}
