package storage

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/wire"
	"skein/storage/internal/kv"
	"skein/storage/internal/records"
)

// tinyTransactions limits a Badger transaction to about ten keys.
func tinyTransactions(b badger.Options) badger.Options {
	return b.WithMemTableSize(8 << 10).WithValueThreshold(256).WithValueLogFileSize(4 << 20).WithNumLevelZeroTablesStall(1000)
}

// crashImages copies a store's directory as a killed process would leave it.
type crashImages struct {
	t    *testing.T
	dir  string
	at   FaultPoint
	dirs []string
}

func (c *crashImages) fault(p FaultPoint) {
	if p == c.at && len(c.dirs) < 2 {
		c.dirs = append(c.dirs, c.t.TempDir())
		copyStill(c.t, c.dir, c.dirs[len(c.dirs)-1])
	}
}

// take returns the first images of a point that work reaches.
func (c *crashImages) take(at FaultPoint, work func()) []string {
	c.t.Helper()
	c.at, c.dirs = at, nil
	work()
	if c.at = ""; len(c.dirs) == 0 {
		c.t.Fatalf("%q was not reached", at)
	}
	return c.dirs
}

func tinyOptions() Options {
	return Options{tune: tinyTransactions, Now: func() time.Time { return time.Unix(0, 0) }}
}

// TestOversizedEntries applies entries that need several Badger transactions. A
// crash between two of them leaves nothing of the entry, and its replay answers
// the same.
func TestOversizedEntries(t *testing.T) {
	t.Parallel()
	const segments = 30
	log := newScript(t, 1, 0)
	var load, again, sealed []Command
	var sparse []uint64
	for i := range uint32(segments) {
		part := log.rows(4, 8).Parts()[0]
		load = append(load, Stage{Txn: "load", Seq: i, Parts: 1, Data: part})
		again = append(again, Stage{Txn: "again", Seq: i, Parts: 1, Data: part, OnConflict: OnConflictIgnore})
		sparse = append(sparse, uint64(4*i))
	}
	// A replay on top of the release would accept the refused commit.
	sealed = append(sealed, Seal{Job: 1, Number: 1, Timestamp: 50},
		Commit{Txn: "refused", Timestamp: 60, Inline: log.rows(1, 8).Parts()[0]}, Seal{Job: 1, Number: 2, Release: true})
	for i := range segments {
		sealed = append(sealed, Abort{Txn: fmt.Sprint("filler", i)})
	}
	images := &crashImages{t: t, dir: t.TempDir()}
	opts := tinyOptions()
	opts.Fault = images.fault
	tab := mustTablet(t, openQuiet(t, images.dir, opts), scriptTable())
	for _, step := range []struct {
		name     string
		commands []Command
		rows     uint64
	}{
		{"stage", load, 0},
		{"commit", []Command{Commit{Txn: "load", Segments: segments, Timestamp: 10}}, 4 * segments},
		{"sparse delete", []Command{Commit{Txn: "delete", InlineDelete: sparse, Timestamp: 20}}, 3 * segments},
		{"stage duplicates", again, 3 * segments},
		{"prepare duplicates", []Command{Prepare{Txn: "again", Primary: testTablet, Segments: segments}}, 3 * segments},
		{"commit duplicates", []Command{Commit{Txn: "again", Segments: segments, Timestamp: 30}}, 4 * segments},
		{"truncate", []Command{Truncate{Txn: "truncate", Timestamp: 40}}, 0},
		{"refusal while sealed", sealed, 0},
	} {
		index, before := tab.Applied(), digest(t, tab)
		noError(t, tab.store.Sync())
		var want []Result
		dirs := images.take(FaultApplyFlush, func() { want = apply(t, tab, step.commands...) })
		if tab.Rows() != step.rows {
			t.Fatalf("%s: %d rows, want %d", step.name, tab.Rows(), step.rows)
		}
		for _, dir := range dirs {
			crashed := mustTablet(t, openQuiet(t, dir, tinyOptions()), scriptTable())
			if crashed.Applied() != index || digest(t, crashed) != before {
				t.Fatalf("%s: a crash left a part of the entry", step.name)
			}
			got := apply(t, crashed, step.commands...)
			if fmt.Sprint(got) != fmt.Sprint(want) || digest(t, crashed) != digest(t, tab) {
				t.Fatalf("%s: the replay differs: %v, want %v", step.name, got, want)
			}
		}
	}
}

func countRecords(t *testing.T, r *Records) (n int) {
	t.Helper()
	if err := r.Scan(nil, func(_, _ []byte) error { n++; return nil }); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestOversizedRecordUpdate(t *testing.T) {
	t.Parallel()
	images := &crashImages{t: t, dir: t.TempDir()}
	opts := tinyOptions()
	opts.Fault = images.fault
	s := openQuiet(t, images.dir, opts)
	var puts []Record
	for i := range uint64(100) {
		puts = append(puts, Record{Key: wire.BigEndian64(i), Value: wire.BigEndian64(i)})
	}
	for _, dir := range images.take(FaultApplyFlush, func() {
		if err := s.Records(1).Update(1, puts, nil); err != nil {
			t.Fatal(err)
		}
	}) {
		if r := openQuiet(t, dir, tinyOptions()).Records(1); r.Applied() != 0 || countRecords(t, r) != 0 {
			t.Fatal("a crash left a part of the update")
		}
	}

	noError(t, s.Sync())

	// An update that fails half-way must not outlive a clean stop either.
	err := s.Records(2).Update(1, append(puts, Record{Key: make([]byte, 1<<16)}), nil)
	if err == nil || s.Sync() == nil {
		t.Fatalf("the update answers %v, a sync %v", err, s.Sync())
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openQuiet(t, images.dir, tinyOptions())
	if whole, failed := countRecords(t, s.Records(1)), countRecords(t, s.Records(2)); whole != len(puts) || failed != 0 {
		t.Fatalf("%d records of the whole update and %d of the failed one", whole, failed)
	}
}

func TestRecordLargerThanValueLogFile(t *testing.T) {
	t.Parallel()
	s := openQuiet(t, t.TempDir(), tinyOptions())
	r := s.Records(1)
	key := []byte("table")
	space, err := s.db.OpenSpace(kv.RecordSpace, 1)
	if err != nil {
		t.Fatal(err)
	}
	chunks := func() (n int) {
		err := s.db.Badger().View(func(txn *badger.Txn) error {
			return space.ScanKeys(txn, []byte{'c'}, func([]byte) error { n++; return nil })
		})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	for _, tc := range []struct{ size, chunks int }{{9 << 20, 5}, {records.ChunkBytes + 1, 2}, {records.ChunkBytes, 0}, {5 << 20, 3}} {
		want := bytes.Repeat([]byte("0123456"), tc.size/7+1)[:tc.size]
		if err := r.Update(r.Applied()+1, []Record{{Key: key, Value: want}}, nil); err != nil {
			t.Fatal(err)
		}
		if got, _, err := r.Get(key); err != nil || !bytes.Equal(got, want) || chunks() != tc.chunks || countRecords(t, r) != 1 {
			t.Fatalf("%+v: read %d bytes from %d chunks: %v", tc, len(got), chunks(), err)
		}
	}
	if err := r.Update(r.Applied()+1, nil, [][]byte{key}); err != nil || chunks() != 0 {
		t.Fatalf("%d chunks remain of a deleted record: %v", chunks(), err)
	}
}
