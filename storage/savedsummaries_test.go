package storage

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"skein/internal/base/compat"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

const summarizedRows = 2 * segment.BlockRows

// summarizedTablet has segments of two blocks with ascending keys, and has had its turn to save their summaries.
func summarizedTablet(t *testing.T, opts Options, segments int) *Tablet {
	opts.QuietAfter = 1
	tab := mustTablet(t, openQuiet(t, t.TempDir(), opts), vectortest.IntsTable())
	for n := range int64(segments) {
		insert(t, tab, fmt.Sprint(n), uint64(n+1), vectortest.IntsBatch(vectortest.Sequence(n*summarizedRows, summarizedRows)...))
	}
	_, err := tab.compactor.saveSummaries()
	noError(t, err)
	return tab
}

func restarted(t *testing.T, tab *Tablet) *Tablet {
	noError(t, tab.store.Close())
	return mustTablet(t, openQuiet(t, tab.store.opts.Dir, tab.store.opts), tab.Table())
}

func latestStats(t testing.TB, tab *Tablet) Stats {
	s := mustSnapshot(t, tab, tab.LastTimestamp())
	defer s.Release()
	return s.Stats()
}

func savedSummaries(t *testing.T, tab *Tablet) (n int) {
	txn := tab.store.db.Badger().NewTransaction(false)
	defer txn.Discard()
	noError(t, tab.state.local.space.ScanKeys(txn, []byte{keySummary}, func([]byte) error { n++; return nil }))
	return n
}

func spoil(t *testing.T, tab *Tablet, key []byte) {
	noError(t, tab.writeLocal(tab.state.local.space, []Record{{Key: key, Value: []byte("spoilt")}}))
}

func TestStartAndStatisticsReadNoSegment(t *testing.T) {
	t.Parallel()
	tab := summarizedTablet(t, Options{}, savedTogether)
	want := latestStats(t, tab)
	for _, s := range tab.state.local.manifest[1:] {
		spoil(t, tab, chunks.PartKey(s.ID, 0))
	}
	tab = restarted(t, tab)
	if got := latestStats(t, tab); !reflect.DeepEqual(got, want) {
		t.Errorf("the statistics are %+v, and were %+v", got, want)
	}
	equals := func(v int64) Predicate { return Predicate{Column: 1, Op: OpEqual, Values: []any{v}} }
	if got := keysAt(t, tab, 100, equals(5)); !slices.Contains(got, 5) || len(got) > segment.BlockRows {
		t.Errorf("a filter on the intact segment left %d rows", len(got))
	}
	_, err := mustSnapshot(t, tab, 100).Scan(ScanOptions{Predicates: []Predicate{equals(summarizedRows)}})
	if sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Errorf("a filter on a segment with damaged metadata: %v", err)
	}
}

func TestDamagedSummariesAreReplaced(t *testing.T) {
	t.Parallel()
	tab := summarizedTablet(t, Options{}, savedTogether)
	want := latestStats(t, tab)
	spoil(t, tab, summaryKey(tab.state.local.manifest[3].ID))
	spoil(t, tab, []byte{keySketches})
	for _, damaged := range []bool{true, false} {
		tab = restarted(t, tab)
		if tab.state.local.manifest[3].Meta.Saved == damaged || tab.sketches.outdated.Load() != damaged {
			t.Errorf("damaged: %t, but the start has found the opposite", damaged)
		}
		if got := latestStats(t, tab); !reflect.DeepEqual(got, want) {
			t.Errorf("the statistics are %+v, and were %+v", got, want)
		}
		_, err := tab.compactor.saveSummaries()
		noError(t, err)
	}
}

func TestSummariesGoWithTheirSegments(t *testing.T) {
	t.Parallel()
	tab := restarted(t, summarizedTablet(t, Options{}, savedTogether))
	before := savedSummaries(t, tab)
	settle(t, tab)
	if after := savedSummaries(t, tab); before != savedTogether || after != 0 {
		t.Errorf("%d summaries before the merge, and %d after it", before, after)
	}
	spoil(t, tab, summaryKey(localSegment|1000))
	if savedSummaries(t, restarted(t, tab)) != 0 {
		t.Error("the summary of no segment has survived a restart")
	}
}

func TestSummariesWaitForTheFinalization(t *testing.T) {
	t.Parallel()
	tab := summarizedTablet(t, Options{Version: func() compat.Cluster { return compat.Cluster{Active: 5, Required: 5} }}, savedTogether)
	if n := savedSummaries(t, tab); n != 0 {
		t.Errorf("%d summaries are saved", n)
	}
}

func TestMetadataOfALargeTabletIsBounded(t *testing.T) {
	t.Parallel()
	const segments, budget = 2 * maxDetailed, 32 << 10
	tab := restarted(t, summarizedTablet(t, Options{CacheBytes: budget}, segments))
	runs := mustSnapshot(t, tab, segments).KeyRuns(0)
	if len(runs) != 1 || runs[0].Rows != segments*summarizedRows {
		t.Errorf("the runs of ascending keys: %v", runs)
	}
	if _, loads := tab.store.cache.Requests(); loads != maxDetailed || tab.store.cache.Used() > budget {
		t.Errorf("%d loads, and %d bytes in the cache", loads, tab.store.cache.Used())
	}
}

func FuzzSavedRecords(f *testing.F) {
	tab := mustTablet(f, openQuiet(f, f.TempDir(), Options{}), vectortest.IntsTable())
	insert(f, tab, "a", 1, vectortest.IntsBatch(vectortest.Sequence(0, 100)...))
	union := tab.sketchesRecord(tab.views.current())
	f.Add(union[:len(union)-4])
	f.Add(tab.state.local.manifest[0].Meta.EncodeSummary())
	f.Fuzz(func(t *testing.T, record []byte) {
		_ = new(sketches).decode(manifest.AppendChecksum(slices.Clone(record))) // It must not panic.
		if m, err := segment.RestoreSummary(record); err == nil && m.Rows < 1 {
			t.Fatal("a summary without rows")
		}
	})
}
