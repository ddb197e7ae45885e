package storage

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/vectortest"
)

// reclaim collects the garbage of a store that has no long readers.
func reclaim(t testing.TB, s *Store) {
	t.Helper()
	finishPass(t, s.db.NewCollector(s.stop))
}

func finishPass(t testing.TB, r *kv.Collector) {
	t.Helper()
	err := r.Pass()
	for i := 0; i < 60 && errors.Is(err, context.DeadlineExceeded); i++ {
		err = r.Pass()
	}
	if err != nil {
		t.Fatal(err)
	}
}

const smallValueLog = 1 << 20

func reclaimOptions() Options {
	opts := scriptOptions("")
	opts.CompactAfter = 1000
	opts.tune = func(b badger.Options) badger.Options {
		return b.WithValueLogFileSize(smallValueLog).WithMemTableSize(2 << 20)
	}
	return opts
}

// valueLogSize leaves out the file that is being written.
func valueLogSize(t *testing.T, s *Store) (size uint64) {
	t.Helper()
	files, err := disk.List(s.opts.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files.ValueLogs[:len(files.ValueLogs)-1] {
		info, err := os.Stat(filepath.Join(s.opts.Dir, name))
		if err != nil {
			t.Fatal(err)
		}
		size += uint64(info.Size())
	}
	return size
}

const (
	otherTablet     = testTablet + 1
	interleavedRows = 2000
)

// interleave fills two tablets in turns, so that they share every value log file.
func interleave(t *testing.T, s *Store) (kept, other *Tablet) {
	log := newScript(t, 1, 0)
	kept = mustTablet(t, s, scriptTable())
	other, err := s.OpenTablet(scriptTable(), otherTablet)
	if err != nil {
		t.Fatal(err)
	}
	for range interleavedRows / 100 {
		for _, tab := range []*Tablet{kept, other} {
			mustOutcome(t, tab, Committed, Commit{Txn: log.txn(), Timestamp: log.tick(), Inline: log.rows(100, 1500).Parts()[0]})
		}
	}
	return kept, other
}

func dropOther(t *testing.T, other *Tablet) uint64 {
	if err := other.store.DropTablet(t.Context(), otherTablet); err != nil {
		t.Fatal(err)
	}
	return 0
}

func TestSpaceComesBack(t *testing.T) {
	t.Parallel()
	// Each removal returns about how many bytes of the tablet stay live.
	for name, remove := range map[string]func(*testing.T, *Tablet) uint64{
		"drop": dropOther,
		"truncate": func(t *testing.T, tab *Tablet) uint64 {
			mustOutcome(t, tab, Committed, Truncate{Txn: "x", Timestamp: 1 << 40})
			settle(t, tab)
			return 0
		},
		"delete": func(t *testing.T, tab *Tablet) uint64 {
			var rows []uint64
			for id := range uint64(interleavedRows) {
				if id%4 != 0 {
					rows = append(rows, id)
				}
			}
			live := tab.Bytes() / 4
			mustOutcome(t, tab, Committed, Commit{Txn: "x", InlineDelete: rows, Timestamp: 1 << 40})
			settle(t, tab)
			return live
		},
		"drop column": func(t *testing.T, tab *Tablet) uint64 {
			narrow := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt, catalog.Text)
			narrow.AssignColumnIDs()
			narrow.Columns = narrow.Columns[:2]
			if err := tab.SetTable(narrow); err != nil {
				t.Fatal(err)
			}
			settle(t, tab)
			return 16 * interleavedRows
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openQuiet(t, t.TempDir(), reclaimOptions())
			kept, other := interleave(t, s)
			want := digest(t, kept)
			bound := (kept.Bytes()+remove(t, other))*11/10 + smallValueLog/4
			killed := t.TempDir()
			noError(t, s.Sync())
			copyStill(t, s.opts.Dir, killed)
			for _, s := range []*Store{s, openQuiet(t, killed, reclaimOptions())} {
				before := valueLogSize(t, s)
				reclaim(t, s)
				if after := valueLogSize(t, s); before <= bound || after > bound {
					t.Errorf("the value log went from %d to %d bytes, the bound is %d", before, after, bound)
				}
				tab := mustTablet(t, s, scriptTable())
				s.cache.DropInstance(tab.state.local.instance)
				if digest(t, tab) != want {
					t.Error("the other tablet's rows changed")
				}
			}
		})
	}
}

func TestReclaimWaitsForReaders(t *testing.T) {
	t.Parallel()
	s := openQuiet(t, t.TempDir(), reclaimOptions())
	_, other := interleave(t, s)
	want := saved(t, other)
	pinned, err := other.PrepareSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer pinned.Release()
	before := valueLogSize(t, s)
	dropOther(t, other)
	r := s.db.NewCollector(s.stop)
	if err := r.Pass(); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("the pass did not wait for the reader: %v", err)
	}
	var got bytes.Buffer
	if err := pinned.Save(&got, nil); err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Fatalf("the reader lost its values: %v", err)
	}
	pinned.Release()
	finishPass(t, r)
	if after := valueLogSize(t, s); after > before*2/3 {
		t.Fatalf("the value log went from %d to %d bytes", before, after)
	}
}

// TestPowerFailureDuringReclaim loses the copies of values after the pointers to
// them have reached Badger's tables, which are synced.
func TestPowerFailureDuringReclaim(t *testing.T) {
	t.Parallel()
	dir, synced, failed := t.TempDir(), t.TempDir(), t.TempDir()
	var s *Store
	var once sync.Once
	opts := reclaimOptions()
	opts.Fault = func(p FaultPoint) {
		if p == FaultReclaim {
			once.Do(func() {
				if err := errors.Join(flushMemtable(s.Records(1), 1), s.db.Badger().Flatten(1)); err != nil {
					t.Fatal(err)
				}
				copyStill(t, dir, failed)
			})
		}
	}
	s = openQuiet(t, dir, opts)
	kept, other := interleave(t, s)
	dropOther(t, other)
	if err := s.Sync(); err != nil {
		t.Fatal(err)
	}
	copyStill(t, dir, synced)
	reclaim(t, s)
	if loseUnsynced(t, failed, synced, func(name string) bool { return !strings.HasSuffix(name, ".vlog") }) == 0 {
		t.Fatal("no page was lost")
	}
	s = openQuiet(t, failed, reclaimOptions())
	reclaim(t, s)
	if digest(t, mustTablet(t, s, scriptTable())) != digest(t, kept) {
		t.Fatal("rows changed")
	}
	if size := valueLogSize(t, s); size > kept.Bytes()*13/10 {
		t.Fatalf("%d bytes of value log for %d live ones", size, kept.Bytes())
	}
}

// TestReclaimBesideWriters checks that a copy never replaces a newer value.
func TestReclaimBesideWriters(t *testing.T) {
	t.Parallel()
	s := openQuiet(t, t.TempDir(), reclaimOptions())
	records, rng := s.Records(1), newScript(t, 1, 0).rng
	var done atomic.Bool
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		defer done.Store(true)
		var want [100][]byte
		for n := range uint64(2000) {
			k := rng.Uint64N(uint64(len(want)))
			if got, _, err := records.Get(wire.BigEndian64(k)); err != nil || !bytes.Equal(got, want[k]) {
				t.Errorf("record %d is stale at step %d: %v", k, n, err)
				return
			}
			want[k] = bytes.Repeat(wire.BigEndian64(n), 2000)
			if err := records.Update(n+1, []Record{{Key: wire.BigEndian64(k), Value: want[k]}}, nil); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for r := s.db.NewCollector(s.stop); !done.Load(); {
		finishPass(t, r)
	}
}
