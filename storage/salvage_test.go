package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
	"skein/storage/internal/disk"
	"skein/storage/internal/vectortest"
)

const roundTablets = 3

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func roundOptions(dir string) Options {
	return Options{Dir: dir, ReserveBytes: -1, CompactAfter: 1000, tune: func(b badger.Options) badger.Options {
		return b.WithValueLogFileSize(1 << 20).WithMemTableSize(64 << 10).WithNumLevelZeroTables(4)
	}}
}

// roundRows returns the keys that each tablet gets in a round. Every fourth round is large enough for the value log.
func roundRows(round uint64) (keys []int64) {
	rng := rand.New(rand.NewPCG(round, 0))
	for range 10 + 600*(round%4/3) {
		keys = append(keys, rng.Int64N(1<<50))
	}
	slices.Sort(keys)
	return keys
}

// writeRounds applies the log entries first to last, each to the records and then to every tablet.
func writeRounds(t *testing.T, s *Store, first, last uint64) {
	t.Helper()
	table := vectortest.IntsTable()
	for round := first; round <= last; round++ {
		noError(t, s.Records(1).Update(round, []Record{{Key: fmt.Append(nil, round), Value: []byte("value")}}, nil))
		part := encoded(t, table, vectortest.IntsBatch(roundRows(round)...)).Parts()[0]
		for id := range catalog.TabletID(roundTablets) {
			tab, err := s.OpenTablet(table, id+1)
			noError(t, err)
			_, err = tab.Apply(round, Commit{Txn: fmt.Sprint(round), Timestamp: round, Inline: part})
			noError(t, err)
		}
	}
}

// readRounds opens a store, and returns the applied index of the records and of each tablet that whole accepts. It fails
// the test if what it can read differs from the rounds up to those indexes.
func readRounds(t *testing.T, dir string, whole func(catalog.TabletID) bool) (applied []uint64, failure error) {
	t.Helper()
	s, err := Open(roundOptions(dir))
	if err != nil {
		return nil, err
	}
	defer func() { noError(t, s.Close()) }()
	if applied = append(applied, s.Records(1).Applied()); countRecords(t, s.Records(1)) != int(applied[0]) {
		t.Fatalf("records are missing at index %d", applied[0])
	}
	indexes, _, err := s.AppliedIndexes()
	noError(t, err)
	for id := catalog.TabletID(1); id <= roundTablets; id++ {
		tab, err := s.OpenTablet(vectortest.IntsTable(), id)
		if err == nil {
			err = tab.Verify(t.Context(), func(context.Context, int) error { return nil })
		}
		if err != nil {
			failure = err
			continue
		}
		rows := 0
		for round := range tab.Applied() {
			rows += len(roundRows(round + 1))
		}
		if tab.Rows() != uint64(rows) || indexes[id] != tab.Applied() || (!whole(id) && rows > 0) {
			t.Fatalf("tablet %d has %d rows at index %d, want %d at %d", id, tab.Rows(), tab.Applied(), rows, indexes[id])
		}
		if whole(id) {
			applied = append(applied, tab.Applied())
		}
	}
	return applied, failure
}

func everyTablet(catalog.TabletID) bool { return true }

func fileSums(t *testing.T, dir string) map[string]uint64 {
	t.Helper()
	entries, err := os.ReadDir(dir)
	noError(t, err)
	sums := map[string]uint64{}
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		noError(t, err)
		sums[e.Name()] = xxhash.Sum64(b)
	}
	delete(sums, "LOCK")
	return sums
}

// stoppedStore returns the folder of a store that has synced 60 rounds, and was closed or was killed after more of them.
func stoppedStore(t *testing.T, unsynced uint64) string {
	dir, image := t.TempDir(), t.TempDir()
	s := openQuiet(t, dir, roundOptions(dir))
	writeRounds(t, s, 1, 20)
	noError(t, s.Close())
	s = openQuiet(t, dir, roundOptions(dir))
	writeRounds(t, s, 21, 60)
	noError(t, s.Sync())
	if writeRounds(t, s, 61, 60+unsynced); unsynced == 0 {
		noError(t, s.Close())
	}
	for { // until no flush or compaction is under way
		copyStill(t, dir, image)
		if files, err := disk.List(image); err == nil && len(files.MemLogs) <= 1 && maps.Equal(fileSums(t, dir), fileSums(t, image)) {
			return image
		}
		image = t.TempDir()
	}
}

// TestEveryFileDamaged damages each file in each way. The store is then exactly at its checkpoint or fails with XX001, the
// check agrees, and a salvage yields the state of one moment.
func TestEveryFileDamaged(t *testing.T) {
	testtier.Sequential(t)
	t.Parallel()
	ways, seeds := maps.Clone(damages), uint64(2)
	ways["emptied"] = func([]byte, int) []byte { return []byte{} }
	ways["removed"] = func([]byte, int) []byte { return nil }
	stops := []uint64{2, 0, 40}
	if testtier.Reduced(t) {
		seeds, stops = 1, stops[:1]
		maps.DeleteFunc(ways, func(way string, _ func([]byte, int) []byte) bool { return way != "removed" })
	}
	for _, unsynced := range stops {
		good := stoppedStore(t, unsynced)
		for name := range fileSums(t, good) {
			for way, damage := range ways {
				for seed := range seeds {
					t.Run(fmt.Sprintf("%d unsynced/%s/%s/%d", unsynced, name, way, seed), func(t *testing.T) {
						dir := t.TempDir()
						copyStore(t, good, dir)
						rng := rand.New(rand.NewPCG(seed, xxhash.Sum64String(t.Name())))
						changeFile(t, filepath.Join(dir, name), func(b []byte) []byte {
							return damage(b, rng.IntN(max(len(bytes.TrimRight(b, "\x00")), 1)))
						})
						expectSalvage(t, dir, name, SalvageOptions{Latest: seed%2 == 1})
						expectRightOrLoud(t, dir, name)
					})
				}
			}
		}
	}
}

// changeFile replaces a file's content. It removes the file for nil.
func changeFile(t *testing.T, path string, change func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	noError(t, errors.Join(err, os.Remove(path)))
	if b = change(b); b != nil {
		noError(t, os.WriteFile(path, b, 0o600))
	}
}

func expectRightOrLoud(t *testing.T, dir, name string) {
	t.Helper()
	before := fileSums(t, dir)
	report, err := Check(dir)
	noError(t, err)
	applied, err := readRounds(t, dir, everyTablet)
	switch {
	case slices.ContainsFunc(applied, func(index uint64) bool { return index != 60 }):
		t.Fatalf("the store opens at %v", applied)
	case err == nil:
		if report.GroupApplied[1] != 60 || report.TabletApplied[roundTablets] != 60 {
			t.Fatalf("the check says %+v", report)
		}
	case sqlstate.CodeOf(err) != sqlstate.DataCorrupted || len(report.Problems) == 0:
		t.Fatalf("the store says %v, and the check %+v", err, report)
	case applied == nil && (!strings.Contains(err.Error(), name) || !maps.Equal(before, fileSums(t, dir))):
		t.Fatalf("the refusal changes a file, or does not name it: %v", err)
	}
}

func expectSalvage(t *testing.T, dir, name string, opts SalvageOptions) (applied []uint64) {
	t.Helper()
	before, into := fileSums(t, dir), filepath.Join(t.TempDir(), "new")
	report, err := Salvage(t.Context(), dir, into, opts)
	if !maps.Equal(before, fileSums(t, dir)) {
		t.Fatal("the salvage has changed the original")
	}
	mayHoldCatalog := filepath.Ext(name) == ".sst" || name == "MANIFEST"
	if err != nil && mayHoldCatalog && sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		t.Log(err)
		return nil
	}
	noError(t, err)
	applied, err = readRounds(t, into, report.Whole)
	noError(t, err)
	oneMoment := slices.IsSortedFunc(applied, func(a, b uint64) int { return int(b - a) }) && applied[0] <= slices.Min(applied)+1
	lostRounds, lostTablets := slices.Min(applied) < 60, len(applied) <= roundTablets
	unreported := (lostRounds && !report.Older) || ((lostRounds || lostTablets) && (report.Complete || len(report.Losses) == 0))
	if !oneMoment || unreported || report.GroupApplied[1] != applied[0] {
		t.Fatalf("the salvaged store is at %v: %+v", applied, report)
	}
	t.Log(applied, report.Losses)
	return applied
}

func TestSalvagePastTheCheckpoint(t *testing.T) {
	t.Parallel()
	dir := stoppedStore(t, 40)
	expect := func(latest bool, want ...uint64) {
		t.Helper()
		if got := expectSalvage(t, dir, "", SalvageOptions{Latest: latest}); !slices.Equal(got, want) {
			t.Fatalf("the store is at %v, want %v", got, want)
		}
	}
	expect(false, 60, 60, 60, 60)
	expect(true, 100, 100, 100, 100)
	files, err := disk.List(dir)
	noError(t, err)
	changeFile(t, filepath.Join(dir, files.ValueLogs[len(files.ValueLogs)-1]), func(b []byte) []byte {
		return b[:len(bytes.TrimRight(b, "\x00"))-100]
	})
	expect(true, 99, 99, 99, 98)
}

func TestSalvageKeepsNoPartOfABatch(t *testing.T) {
	t.Parallel()
	images := &crashImages{t: t, dir: t.TempDir()}
	opts := tinyOptions()
	opts.Fault = images.fault
	r := openQuiet(t, images.dir, opts).Records(1)
	var puts []Record
	for i := range 100 {
		puts = append(puts, Record{Key: fmt.Append(nil, i), Value: []byte("value")})
	}
	noError(t, r.Update(1, puts[:1], nil))
	for _, dir := range images.take(FaultApplyFlush, func() { noError(t, r.Update(2, puts, nil)) }) {
		into := filepath.Join(t.TempDir(), "new")
		_, err := Salvage(t.Context(), dir, into, SalvageOptions{Latest: true})
		noError(t, err)
		if n := countRecords(t, openQuiet(t, into, Options{}).Records(1)); n != 1 {
			t.Fatalf("%d records", n)
		}
	}
}

// TestDamagedValueHeader covers the reads after which Badger keeps a lock that Close needs.
func TestDamagedValueHeader(t *testing.T) {
	t.Parallel()
	good := stoppedStore(t, 0)
	for _, lengths := range [][]byte{{0x7f}, {1}, {0, 0}, bytes.Repeat([]byte{0xff}, 30)} {
		dir := t.TempDir()
		copyStore(t, good, dir)
		changeFile(t, filepath.Join(dir, "000001.vlog"), func(b []byte) []byte { copy(b[22:], lengths); return b })
		expectRightOrLoud(t, dir, "000001.vlog")
	}
}

func TestLostTabletIsLoudUntilDropped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	noError(t, MarkLost(dir, []catalog.TabletID{7}))
	s := openQuiet(t, dir, Options{})
	if _, err := s.OpenTablet(vectortest.IntsTable(), 7); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Fatal(err)
	}
	if _, unreadable, err := s.AppliedIndexes(); err != nil || !slices.Equal(unreadable, []catalog.TabletID{7}) {
		t.Fatal(unreadable, err)
	}
	noError(t, s.DropTablet(t.Context(), 7))
	_, err := s.OpenTablet(vectortest.IntsTable(), 7)
	noError(t, err)
}
