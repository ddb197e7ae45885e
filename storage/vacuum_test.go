package storage

import (
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"skein/sqlstate"
	"skein/storage/internal/disk"
	"skein/storage/internal/vectortest"
)

func TestVacuumAndAnalyze(t *testing.T) {
	now := time.UnixMicro(1 << 40)
	s := openQuiet(t, t.TempDir(), Options{DeletedHistory: time.Second, QuietAfter: time.Hour, Now: func() time.Time { return now }})
	tab, ts := mustTablet(t, s, vectortest.IntsTable()), uint64(now.UnixMicro())<<12
	insert(t, tab, "a", ts, vectortest.IntsBatch(vectortest.Sequence(0, 3000)...))
	insert(t, tab, "b", ts, vectortest.IntsBatch(vectortest.Sequence(3000, 2000)...))
	mustOutcome(t, tab, Committed, Commit{Txn: "c", Timestamp: ts + 1, InlineDelete: []uint64{0}})
	if err := tab.Analyze(t.Context()); err != nil {
		t.Fatal(err)
	}
	if least := mustSnapshot(t, tab, ts+1).Stats().Columns[0].Min; least != int64(1) {
		t.Errorf("the least live value is %v, want 1", least)
	}
	// The deleted row stays for as long as a snapshot may read it.
	for _, stored := range []int{5000, 4999} {
		if err := tab.Vacuum(t.Context()); err != nil {
			t.Fatal(err)
		}
		if m := tab.views.current().manifest; len(m) != 1 || m[0].Meta.Rows != stored {
			t.Fatalf("%d segments, the first with %d rows, want one with %d", len(m), m[0].Meta.Rows, stored)
		}
		now = now.Add(2 * time.Second)
	}
}

// The volume is full for as long as the first value log file exists.
func TestVacuumOnAFullVolumeCollectsGarbageFirst(t *testing.T) {
	dir, opts := t.TempDir(), reclaimOptions()
	var fullWith atomic.Pointer[string]
	opts.ReserveBytes, opts.Volume = 1<<20, func() (free, total int64) {
		if path := fullWith.Load(); path != nil {
			if _, err := os.Stat(*path); err == nil {
				return 0, 1 << 30
			}
		}
		return 1 << 30, 1 << 30
	}
	s, log := openQuiet(t, dir, opts), newScript(t, 1, 0)
	tab, other := mustTablet(t, s, scriptTable()), numberedTablet(t, s, scriptTable(), otherTablet)
	for _, into := range slices.Concat(slices.Repeat([]*Tablet{other}, 20), []*Tablet{tab, tab}) {
		mustOutcome(t, into, Committed, Commit{Txn: log.txn(), Timestamp: log.tick(), Inline: log.rows(100, 1500).Parts()[0]})
	}
	mustOutcome(t, tab, Committed, Commit{Txn: log.txn(), Timestamp: log.tick(), InlineDelete: []uint64{7}})
	want := digest(t, tab)
	files, err := disk.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	fullWith.Store(new(filepath.Join(dir, files.ValueLogs[0])))
	s.done.Go(s.db.NewCollector(s.stop).Run)

	if err := tab.Vacuum(t.Context()); sqlstate.CodeOf(err) != sqlstate.DiskFull || digest(t, tab) != want {
		t.Fatalf("without garbage: %v, want 53100 and the same rows", err)
	}
	dropOther(t, other)
	if err := tab.Vacuum(t.Context()); err != nil || digest(t, tab) != want {
		t.Fatalf("with garbage: %v, want success and the same rows", err)
	}
	if m := tab.views.current().manifest; len(m) != 1 || m[0].Meta.Rows != 199 {
		t.Errorf("%d segments, the first with %d rows, want one with 199", len(m), m[0].Meta.Rows)
	}
}
