package storage

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

// confinable returns a tablet with the values 10 and 20 in both columns, and the command that confines it to them.
func confinable(t *testing.T) (*Tablet, Confine) {
	table := vectortest.TableOf(nil, catalog.BigInt, catalog.BigInt)
	tab := numberedTablet(t, openQuiet(t, t.TempDir(), Options{}), table, 1)
	insert(t, tab, "a", 5, vectortest.IntsBatch(10))
	insert(t, tab, "b", 6, vectortest.IntsBatch(20))
	confine := tab.Extent().Confine
	confine.Number = 1
	return tab, confine
}

func isConfined(tab *Tablet) bool { return new(tab.Confinement()).InForce() }

func TestConfinedTabletRefusesOtherValues(t *testing.T) {
	tab, confine := confinable(t)
	for _, c := range []Command{confine, Lift{Number: 3, After: 9}} {
		entry, err := command.Encode(c)
		if decoded, failure := command.Decode(entry); err != nil || failure != nil || entry[0] != 11 || !reflect.DeepEqual(decoded, c) {
			t.Fatalf("%+v became %+v: %v, %v", c, decoded, err, failure)
		}
	}
	apply(t, tab, confine)
	part := func(keys ...int64) []byte { return encoded(t, tab.Table(), vectortest.IntsBatch(keys...)).Parts()[0] }
	nulls := vectortest.BatchOf(columnar.NewNull(catalog.BigInt, 1), vectortest.Ints(15))
	narrow := encoded(t, vectortest.TableOf(nil, catalog.BigInt), vectortest.BatchOf(vectortest.Ints(15)))
	mustOutcome(t, tab, Confined,
		Commit{Txn: "c", Timestamp: 7, Inline: part(21)},
		Commit{Txn: "c", Timestamp: 7, Inline: narrow.Parts()[0]},
		Stage{Txn: "c", Parts: 1, Data: part(9, 15)},
		InlinePrepare{Prepare: Prepare{Txn: "c", Segments: 1, Primary: 9}, Segment: part(15, 30)},
		Seal{Job: 1, Number: 1, Timestamp: 8})
	mustOutcome(t, tab, Committed,
		Commit{Txn: "inside", Timestamp: 7, Inline: part(10, 20)},
		Commit{Txn: "null", Timestamp: 8, Inline: encoded(t, tab.Table(), nulls).Parts()[0]})

	stored, err := tab.load(tab.state.local.space)
	if err != nil || !reflect.DeepEqual(stored.replicated.confinement, tab.state.replicated.confinement) {
		t.Fatalf("stored as %+v, %v", stored, err)
	}
	var snapshot bytes.Buffer
	view, err := tab.PrepareSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer view.Release()
	if err := view.Save(&snapshot, nil); err != nil {
		t.Fatal(err)
	}
	follower := numberedTablet(t, openQuiet(t, t.TempDir(), Options{}), tab.Table(), 1)
	if err := follower.InstallSnapshot(&snapshot, nil); err != nil {
		t.Fatal(err)
	}
	mustOutcome(t, follower, Confined, Commit{Txn: "c", Timestamp: 9, Inline: part(21)})

	apply(t, tab, Lift{Number: 1, After: 100})
	if res := mustOutcome(t, tab, Committed, Commit{Txn: "c", Timestamp: 9, Inline: part(21)})[0]; res.Timestamp <= 100 {
		t.Fatalf("the commit at %d does not follow the lifting", res.Timestamp)
	}
	again := tab.Extent()
	if !slices.Equal(again.Moved, []int{1, 2}) {
		t.Fatalf("the moved columns are %v", again.Moved)
	}
	again.Number = 2
	if apply(t, tab, again.Confine, Lift{Number: 1}); !isConfined(tab) {
		t.Fatal("a repeated Lift has ended later bounds")
	}
}

func TestOutdatedConfineDoesNothing(t *testing.T) {
	for name, before := range map[string]func(*Tablet) Command{
		"new rows": func(tab *Tablet) Command {
			return Commit{Txn: "c", Timestamp: 7, Inline: encoded(t, tab.Table(), vectortest.IntsBatch(30)).Parts()[0]}
		},
		"staged rows": func(tab *Tablet) Command {
			return Stage{Txn: "c", Parts: 1, Data: encoded(t, tab.Table(), vectortest.IntsBatch(30)).Parts()[0]}
		},
		"a seal":      func(*Tablet) Command { return Seal{Job: 1, Number: 1, Timestamp: 8} },
		"its lifting": func(*Tablet) Command { return Lift{Number: 1} },
	} {
		tab, confine := confinable(t)
		if apply(t, tab, before(tab), confine); isConfined(tab) {
			t.Errorf("the tablet is confined after %s", name)
		}
	}
}

// A replica that has restarted lacks an empty transaction, and all replicas must decide alike.
func TestEmptyTransactionDoesNotPreventBounds(t *testing.T) {
	for _, empty := range []Command{command.Absorb{Txn: "c"}, Commit{Txn: "c"}} {
		tab, confine := confinable(t)
		if apply(t, tab, empty, confine); !isConfined(tab) {
			t.Errorf("the tablet is not confined after %+v", empty)
		}
	}
}

// After the conversion, a filter would compare the keys of numerics with those of decimals.
func TestNoBoundsThatAConversionToNumericWouldFalsify(t *testing.T) {
	table := vectortest.TableOf(nil, catalog.Decimal(38, 9), catalog.Decimal(38, 19), catalog.Decimal(38, 9))
	table.Columns[0].Declared.Plain, table.Columns[1].Declared.Plain = true, true
	var columns []*columnar.Vector
	for _, c := range table.Columns {
		columns = append(columns, &columnar.Vector{Type: c.Type, Len: 1, Data: columnar.Bytes([]int64{150, 0})})
	}
	tab := numberedTablet(t, openQuiet(t, t.TempDir(), Options{}), table, 1)
	insert(t, tab, "a", 5, vectortest.BatchOf(columns...))
	if got := tab.Extent().Columns; len(got) != 2 || got[0].Column != table.ColumnID(1) {
		t.Errorf("the bounds are %+v, want those of the last two columns", got)
	}
}
