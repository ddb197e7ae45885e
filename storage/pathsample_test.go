package storage

import (
	"fmt"
	"math"
	"testing"

	"skein/internal/types/pathstats"
	"skein/storage/internal/encoding"
	"skein/storage/internal/vectortest"
)

func TestPathStatsFollowTheLiveRows(t *testing.T) {
	const rows = 10_000
	texts, old := make([]string, rows), []uint64(nil)
	for i := range texts {
		texts[i] = fmt.Sprintf(`{"n": %d, "kind": "new"}`, i)
		if i < rows/2 {
			texts[i], old = fmt.Sprintf(`{"n": %d, "kind": "old"}`, i), append(old, uint64(i))
		}
	}
	for _, format := range bothFormats {
		tab := documentTablet(t, format, 1<<20, vectortest.Documents(texts...))
		expect := func(when string, mayRead, wantCurrent bool, wantNew float64) {
			t.Helper()
			encoded, current := mustSnapshot(t, tab, 1<<60).PathStats(func() bool { return mayRead })
			paths, err := pathstats.Decode(encoded[tab.Table().ColumnID(0)])
			share := 0.0
			if kind := pathstats.Find(paths, []string{"kind"}); kind != nil && kind.Common[0].JSON == `"new"` {
				share = kind.Common[0].Share
			}
			if err != nil || current != wantCurrent || math.Abs(share-wantNew) > 0.01 {
				t.Errorf("format %v, %s: current is %t, and %v of the rows are new: %v", format, when, current, share, err)
			}
		}
		expect("before the first sample", false, false, 0)
		expect("at first", true, true, 0.5)
		mustOutcome(t, tab, Committed, Commit{Txn: "few", Timestamp: 2, InlineDelete: old[:10]})
		expect("after a small delete", false, true, 0.5)
		if err := tab.Analyze(t.Context()); err != nil {
			t.Fatal(err)
		}
		expect("after ANALYZE", false, false, 0.5)
		expect("after ANALYZE", true, true, 0.5)
		mustOutcome(t, tab, Staged, StageDelete{Txn: "many", Rows: old[10:]})
		mustOutcome(t, tab, Committed, Commit{Txn: "many", Deletes: 1, Timestamp: 3})
		expect("after a large delete", true, true, 1)
	}
}

func BenchmarkPathSample(b *testing.B) {
	texts := make([]string, 1<<16)
	for i := range texts {
		texts[i] = fmt.Sprintf(`{"n": %d, "kind": "k%d", "body": {"id": "%x", "text": "%0300x"}}`, i, i%7, i*2654435761, i*i)
	}
	tab := documentTablet(b, encoding.Blocked, 1<<20, vectortest.Documents(texts...))
	v := tab.views.current()
	for b.Loop() {
		if _, err := sampleDocuments(tab.store.reader(tab.Table(), v), v.manifest, 0); err != nil {
			b.Fatal(err)
		}
	}
}
