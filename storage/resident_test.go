package storage

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/sqlstate"
	"skein/storage/internal/vectortest"
)

// residentTestBytes is what the tests reserve for a segment.
const residentTestBytes = 1 << 20

func temporaryTable(types ...arrow.DataType) *catalog.Table {
	table := vectortest.TableOf(nil, types...)
	table.Temporary = &catalog.Temporary{Gateway: "g", Session: "s"}
	return table
}

func localSessions() Options {
	opts := epochClock()
	opts.LocalSessions = true
	return opts
}

// residentStages returns the commands that stage the placeholder of some rows, and its slot.
func residentStages(t *testing.T, tab *Tablet, txn string, cols ...*columnar.Vector) ([]Command, *ResidentSlot) {
	t.Helper()
	slot := tab.ReserveResident(residentTestBytes)
	if slot == nil {
		t.Fatal("no room for a resident segment")
	}
	placeholder, err := slot.Encode(tab.Table(), []*columnar.Batch{vectortest.BatchOf(cols...)}, func() {})
	if err != nil {
		t.Fatal(err)
	}
	if placeholder.Bytes() > 100+50*len(cols) {
		t.Errorf("a placeholder of %d bytes", placeholder.Bytes())
	}
	return stages(txn, 0, placeholder), slot
}

func insertResident(t *testing.T, tab *Tablet, txn string, ts uint64, cols ...*columnar.Vector) {
	t.Helper()
	staging, slot := residentStages(t, tab, txn, cols...)
	defer slot.Close()
	commitStaged(t, tab, txn, ts, 0, staging)
}

func expectNoResidents(t *testing.T, s *Store) {
	t.Helper()
	if used := s.resident.Used(); used != 0 {
		t.Fatalf("resident segments still take %d bytes", used)
	}
}

func TestResidentRowsOfEveryType(t *testing.T) {
	t.Parallel()
	const rows = 9000
	rng, types := rand.New(rand.NewPCG(3, 4)), vectortest.EveryType()
	for _, spread := range []int{1, 20, 1 << 20} {
		var cols []*columnar.Vector
		for _, dt := range types {
			cols = append(cols, vectortest.Random(t, rng, catalog.PhysicalType(dt), rows, spread, 5))
		}
		tab := mustTablet(t, openQuiet(t, t.TempDir(), localSessions()), temporaryTable(types...))
		stored := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), vectortest.TableOf(nil, types...))
		insertResident(t, tab, "load", 10, cols...)
		commitStaged(t, stored, "load", 10, 0, stages("load", 0, encoded(t, stored.Table(), vectortest.BatchOf(cols...))))
		expectColumns(t, tab, 10, cols)
		want := mustSnapshot(t, stored, 10).Stats().Columns
		for c, got := range mustSnapshot(t, tab, 10).Stats().Columns {
			sameBounds := string(got.MinKey) == string(want[c].MinKey) && string(got.MaxKey) == string(want[c].MaxKey)
			if !sameBounds || got.Nulls != want[c].Nulls || got.Distinct != want[c].Distinct || len(got.Frequent) != len(want[c].Frequent) {
				t.Errorf("column %d has the statistics %+v, and in a stored segment %+v", c, got, want[c])
			}
		}
	}
}

func TestResidentRowsKeepOnlyTheEntriesThatTheyUse(t *testing.T) {
	tab := mustTablet(t, openQuiet(t, t.TempDir(), localSessions()), temporaryTable(catalog.Text))
	v := &columnar.Vector{Type: catalog.Text, Len: 9000, Valid: columnar.NewBitmap(9000)}
	v.Dict = &columnar.Vector{Type: catalog.Text, Len: 5, Data: []byte("acbcz"), Offsets: []int32{0, 1, 2, 3, 4, 5}}
	for row := range v.Len {
		v.Codes = append(v.Codes, int32(1+row%3))
	}
	v.Codes[0], v.Valid[0] = 4, 0xfe
	insertResident(t, tab, "load", 10, v)
	expectColumns(t, tab, 10, []*columnar.Vector{v})
	if got := mustSnapshot(t, tab, 10).Stats().Columns[0]; got.Min != "b" || got.Max != "c" || got.Distinct != 2 {
		t.Errorf("statistics %+v", got)
	}
}

// A dictionary is one block, which may have more entries than a block has rows.
func TestResidentRowsWithLargeDictionaries(t *testing.T) {
	for _, distinct := range []int{10_000, 20_000} {
		entries, err := columnar.NewBuilder(catalog.Text)
		if err != nil {
			t.Fatal(err)
		}
		for entry := range 2 * distinct {
			if err := entries.AppendBytes(fmt.Append(nil, "name ", entry%distinct)); err != nil {
				t.Fatal(err)
			}
		}
		v := &columnar.Vector{Type: catalog.Text, Len: 3 * distinct, Dict: entries.Finish()}
		for row := range v.Len {
			v.Codes = append(v.Codes, int32(row*7%v.Dict.Len))
		}
		tab := mustTablet(t, openQuiet(t, t.TempDir(), localSessions()), temporaryTable(catalog.Text))
		insertResident(t, tab, "load", 10, v)
		expectColumns(t, tab, 10, []*columnar.Vector{v})
		got := mustSnapshot(t, tab, 10).Stats().Columns[0]
		if got.Min != "name 0" || got.Max != "name 9999" || math.Abs(float64(got.Distinct)/float64(distinct)-1) > 0.1 {
			t.Errorf("%d names have the statistics %+v", distinct, got)
		}
	}
}

func TestRowsThatMustBeStored(t *testing.T) {
	keyed, older := temporaryTable(catalog.BigInt), localSessions()
	keyed.PrimaryKey, older.Version = []int{0}, func() compat.Cluster { return compat.Cluster{Active: 5, Required: 5} }
	for name, c := range map[string]struct {
		opts  Options
		table *catalog.Table
		bytes int64
	}{
		"a lasting table":       {localSessions(), vectortest.TableOf(nil, catalog.BigInt), residentTestBytes},
		"a worker of a cluster": {epochClock(), temporaryTable(catalog.BigInt), residentTestBytes},
		"a primary key":         {localSessions(), keyed, residentTestBytes},
		"an old format":         {older, temporaryTable(catalog.BigInt), residentTestBytes},
		"a few rows":            {localSessions(), temporaryTable(catalog.BigInt), 100},
		"more than the cache":   {localSessions(), temporaryTable(catalog.BigInt), 256 << 20},
	} {
		if mustTablet(t, openQuiet(t, t.TempDir(), c.opts), c.table).ReserveResident(c.bytes) != nil {
			t.Errorf("%s gets room in memory", name)
		}
	}
}

func TestResidentRowsAreBoundedAndFreed(t *testing.T) {
	opts := localSessions()
	opts.CacheBytes = 4 * residentTestBytes
	s := openQuiet(t, t.TempDir(), opts)
	tab := mustTablet(t, s, temporaryTable(catalog.Double))
	values := vectortest.Random(t, rand.New(rand.NewPCG(5, 6)), catalog.Double, 120_000, 1<<30, 1000)

	staging, slot := residentStages(t, tab, "aborted", values)
	mustOutcome(t, tab, Staged, staging...)
	slot.Close()
	mustOutcome(t, tab, Aborted, Abort{Txn: "aborted"})
	settle(t, tab)
	expectNoResidents(t, s)

	staging, slot = residentStages(t, tab, "late", values)
	slot.Close()
	expectNoResidents(t, s)
	if res := mustOutcome(t, tab, Aborted, staging...)[0]; res.Err.Code != sqlstate.SerializationFailure {
		t.Errorf("a placeholder without its rows fails with %v", res.Err)
	}

	for i, txn := range []string{"a", "b", "c"} {
		insertResident(t, tab, txn, uint64(10+i), values)
	}
	if tab.ReserveResident(residentTestBytes) != nil || s.cache.Used() < 3*8*int64(values.Len) {
		t.Errorf("room is left beside %d bytes, and the cache counts %d", s.resident.Used(), s.cache.Used())
	}
	if err := s.DropTablet(context.Background(), testTablet); err != nil {
		t.Fatal(err)
	}
	if expectNoResidents(t, s); s.cache.Used() != 0 {
		t.Errorf("the cache counts %d bytes", s.cache.Used())
	}
}

func TestQuietTabletStoresItsResidentRows(t *testing.T) {
	now, opts := time.UnixMicro(1<<40), localSessions()
	opts.Now = func() time.Time { return now }
	s, ts := openQuiet(t, t.TempDir(), opts), uint64(now.UnixMicro())<<12
	tab, values := mustTablet(t, s, temporaryTable(catalog.BigInt)), vectortest.Ints(vectortest.Sequence(0, 9000)...)
	insertResident(t, tab, "load", ts, values)
	if settle(t, tab); s.resident.Used() == 0 {
		t.Fatal("new rows were stored")
	}
	now = now.Add(time.Minute)
	settle(t, tab)
	expectNoResidents(t, s)
	expectOnlyLiveParts(t, tab)
	expectColumns(t, tab, ts, []*columnar.Vector{values})
}

// A tablet that has failed, as on a full disk, is opened again in the same process.
func TestReopenedTabletFindsItsResidentRows(t *testing.T) {
	s, table := openQuiet(t, t.TempDir(), localSessions()), temporaryTable(catalog.BigInt)
	tab, values := mustTablet(t, s, table), vectortest.Ints(vectortest.Sequence(0, 70_000)...)
	insertResident(t, tab, "committed", 10, values)
	staging, slot := residentStages(t, tab, "staged", values)
	mustOutcome(t, tab, Staged, staging...)
	slot.Close()
	tab.sketches.outdated.Store(true) // The next turn saves summaries.
	settle(t, tab)
	tab.close()
	tab = mustTablet(t, s, table)
	mustOutcome(t, tab, Committed, Commit{Txn: "staged", Timestamp: 11, Segments: 1})
	both := append(vectortest.Sequence(0, 70_000), vectortest.Sequence(0, 70_000)...)
	expectColumns(t, tab, 11, []*columnar.Vector{vectortest.Ints(both...)})
}

func TestPlaceholdersAreValidAfterARestart(t *testing.T) {
	const rows = 9000
	dir, table := t.TempDir(), temporaryTable(catalog.BigInt, catalog.BigInt)
	s := openQuiet(t, dir, localSessions())
	tab, values, changed := mustTablet(t, s, table), vectortest.Ints(vectortest.Sequence(0, rows)...), vectortest.Ints(vectortest.Sequence(5, rows)...)
	insertResident(t, tab, "first", 10, values, values)
	commitStaged(t, tab, "patch", 11, 1, patchOf(t, tab, "patch", 1, idsFrom(0, rows), changed))
	expectColumns(t, tab, 11, []*columnar.Vector{values, changed})
	insertResident(t, tab, "second", 12, values, values)
	replayed, _ := residentStages(t, tab, "replayed", values, values)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	tab = mustTablet(t, openQuiet(t, dir, localSessions()), table)
	commitStaged(t, tab, "replayed", 13, 0, replayed)
	commitStaged(t, tab, "replayed patch", 14, 1, patchOf(t, tab, "replayed patch", 1, idsFrom(2*rows, rows), changed))
	if err := tab.Verify(context.Background(), func(context.Context, int) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if got := readAll(t, tab, 14); got.Len != 3*rows || got.Cols[0].NullCount() != 2*rows {
		t.Errorf("%d rows, of which %d are NULL", got.Len, got.Cols[0].NullCount())
	}
}
