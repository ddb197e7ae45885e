package compaction

import (
	"testing"

	"skein/catalog"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

func TestSmallSegmentsMergeWhileSortingIsStalled(t *testing.T) {
	table := vectortest.TableOf(nil, catalog.BigInt)
	table.SortKey = []catalog.SortColumn{{Column: 1}}
	var segments []*manifest.Entry
	for id := range uint64(10) {
		segments = append(segments, manifest.NewEntry(id, &segment.Meta{Rows: 1000}, 1000*id, []manifest.CommitRun{{TS: 1}}))
	}
	p := Policy{Table: table, MinSegments: 8, MaxBytes: 1 << 20, Target: TargetOf(table), KnowsDefault: func(int) bool { return true }}
	if runs := p.Pick(segments); runs != nil {
		t.Fatalf("%d merges take segments that are about to be sorted", len(runs))
	}
	p.Stalled = true
	if runs := p.Pick(segments); len(runs) != 1 || len(runs[0]) != len(segments) {
		t.Fatalf("the merges are %v", runs)
	}
}
