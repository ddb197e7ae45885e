package storage

import (
	"errors"
	"maps"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

// seenBy returns the values and the row ids that a transaction sees, by key.
func seenBy(t *testing.T, tab *Tablet, ts uint64, own *Uncommitted) (map[int64]int64, map[int64]uint64) {
	t.Helper()
	s, err := tab.SnapshotWith(ts, own)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	scanners, err := s.Scan(ScanOptions{Columns: []int{0, 1}, RowIDs: true})
	if err != nil {
		t.Fatal(err)
	}
	values, ids := map[int64]int64{}, map[int64]uint64{}
	for {
		b, err := scanners[0].Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			return values, ids
		}
		b = b.Clone()
		column := func(c, row int) int64 {
			flat, _ := b.Cols[c].Flatten()
			return columnar.Values[int64](flat)[row]
		}
		for row := range b.Len {
			values[column(0, row)], ids[column(0, row)] = column(1, row), uint64(column(2, row))
		}
	}
}

func TestSubtransactionsAreReadAndAbsorbed(t *testing.T) {
	dir, table := t.TempDir(), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt)
	store := openTest(t, dir)
	tab := mustTablet(t, store, table)
	mustOutcome(t, tab, Committed, Commit{Txn: "old", Timestamp: 10, Inline: pairs(t, 1, 10, 2, 20, 3, 30).Parts()[0]})
	own := &Uncommitted{Subtransactions: []Subtransaction{{Txn: "t~1", Segments: 1}}, Deleted: rowid.NewSet([]uint64{0})}
	if _, err := tab.SnapshotWith(10, own); !errors.Is(err, ErrNotStaged) {
		t.Fatalf("before the rows are staged: %v", err)
	}
	apply(t, tab, stages("t~1", 0, pairs(t, 1, 11, 4, 40))...)
	_, ids := seenBy(t, tab, 10, own)
	apply(t, tab, stages("t~2", 0, pairs(t, 4, 41))...)
	own.Subtransactions = append(own.Subtransactions, Subtransaction{Txn: "t~2", Segments: 1})
	if why, err := tab.CheckKeys(own); err != nil || why == nil || why.Code != sqlstate.UniqueViolation {
		t.Fatalf("a key in two subtransactions: %v, %v", why, err)
	}
	own.Deleted.Add(ids[4])
	want := map[int64]int64{1: 11, 2: 20, 3: 30, 4: 41}
	if got, _ := seenBy(t, tab, 10, own); !maps.Equal(got, want) || valuesAt(t, tab, 10)[1] != 10 {
		t.Fatalf("the transaction sees %v, and others %v", got, valuesAt(t, tab, 10))
	}

	absorb := Absorb{Txn: "t", Subtransactions: own.Subtransactions}
	for _, c := range []Command{StageDelete{Txn: "t", Rows: []uint64{0, ids[2] | rowid.Locked, ids[4]}}, absorb, absorb} {
		entry, err := command.Encode(c)
		if err != nil || entry[0] != 5 {
			t.Fatalf("entry %.2x, %v", entry, err)
		}
		if c, err = command.Decode(entry); err != nil {
			t.Fatal(err)
		}
		mustOutcome(t, tab, Staged, c)
	}
	mustOutcome(t, tab, Prepared, Prepare{Txn: "t", Segments: 2, Deletes: 1, Primary: 9})
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	tab = mustTablet(t, openTest(t, dir), table)
	mustOutcome(t, tab, Aborted, Commit{Txn: "deletes the locked row", Timestamp: 15, InlineDelete: []uint64{ids[2]}})
	mustOutcome(t, tab, Committed, Commit{Txn: "t", Segments: 2, Timestamp: 20})
	if got := valuesAt(t, tab, 20); !maps.Equal(got, want) || tab.Rows() != 4 || len(tab.Staged()) != 0 {
		t.Errorf("committed %v in %d rows, with %v left", got, tab.Rows(), tab.Staged())
	}
	mustOutcome(t, tab, Aborted, Commit{Txn: "locks a deleted row", Timestamp: 30, InlineDelete: []uint64{rowid.Locked}})
	mustOutcome(t, tab, Aborted, Absorb{Txn: "lost its rows", Subtransactions: own.Subtransactions})
}

func TestRetainedHistorySurvivesCompaction(t *testing.T) {
	store := openQuiet(t, t.TempDir(), Options{Now: func() time.Time { return time.Unix(1e6, 0) }})
	tab := mustTablet(t, store, vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
	mustOutcome(t, tab, Committed, Commit{Txn: "a", Timestamp: 10, Inline: pairs(t, 1, 10, 2, 20).Parts()[0]}, Commit{Txn: "b", Timestamp: 20, InlineDelete: []uint64{0}})
	store.RetainHistory(15)
	if err := tab.Vacuum(t.Context()); err != nil || len(valuesAt(t, tab, 15)) != 2 {
		t.Fatalf("the retained snapshot has %v, %v", valuesAt(t, tab, 15), err)
	}
	store.RetainHistory(0)
	if err := tab.Vacuum(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := tab.Snapshot(15); sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		t.Errorf("the released snapshot: %v", err)
	}
}

// A gateway decides by the fields whether a role may see the key in the detail.
func TestCheckKeysNamesThePrimaryKey(t *testing.T) {
	t.Parallel()
	table := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt)
	tab := mustTablet(t, openTest(t, t.TempDir()), table)
	mustOutcome(t, tab, Committed, Commit{Txn: "committed", Timestamp: 10, Inline: pairs(t, 1, 10).Parts()[0]})
	mustOutcome(t, tab, Staged, stages("prepared", 0, pairs(t, 2, 20))...)
	mustOutcome(t, tab, Prepared, Prepare{Txn: "prepared", Segments: 1, Primary: 9})
	for key, want := range map[int64]sqlstate.Fields{
		1: {Reason: sqlstate.DuplicateKey, Object: rowid.PrimaryKeyOf(table), OfRow: true},
		2: {Reason: sqlstate.HeldKey, Object: rowid.PrimaryKeyOf(table)},
	} {
		own := &Uncommitted{}
		stageKeys(t, tab, own, string(want.Reason)+"~1", key)
		why, err := tab.CheckKeys(own)
		if err != nil || why == nil {
			t.Fatalf("key %d: %v, %v", key, why, err)
		}
		if why.Fields != want {
			t.Errorf("%v has the fields %+v, want %+v", why, why.Fields, want)
		}
	}
}

func TestStalePatchIsAConcurrentChange(t *testing.T) {
	t.Parallel()
	tab := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
	const rows = 200
	keys := vectortest.Ints(vectortest.Sequence(0, rows)...)
	insert(t, tab, "load", 10, vectortest.BatchOf(keys, keys))
	commands := patchOf(t, tab, "t~1", 1, idsFrom(0, rows), keys)
	mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 11, InlineDelete: []uint64{0}})
	mustOutcome(t, tab, Staged, commands...)
	own := &Uncommitted{Subtransactions: []Subtransaction{{Txn: "t~1", Segments: 1}}}
	if _, err := tab.CheckKeys(own); sqlstate.ReasonOf(err) != sqlstate.ConcurrentChange {
		t.Errorf("the check of keys has the reason %q: %v", sqlstate.ReasonOf(err), err)
	}
	if _, err := tab.SnapshotWith(10, own); sqlstate.ReasonOf(err) != sqlstate.ConcurrentChange {
		t.Errorf("the read has the reason %q: %v", sqlstate.ReasonOf(err), err)
	}
}
