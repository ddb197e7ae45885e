package storage

import (
	"testing"

	"skein/catalog"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

func TestHoldsKeepTheirPromises(t *testing.T) {
	type step struct {
		hold Hold
		at   Bounds // of a command after the hold
		want uint64 // what its timestamp must exceed
	}
	for name, steps := range map[string][]step{
		"none":           {{Hold{}, Bounds{Session: 7}, 0}},
		"reads before":   {{Hold{}, Bounds{After: 5}, 5}},
		"closed":         {{Hold{Closed: 9}, Bounds{Session: 7, After: 5}, 9}},
		"own lease":      {{Hold{Session: 7, Until: 20}, Bounds{Session: 7}, 0}},
		"foreign lease":  {{Hold{Session: 7, Until: 20}, Bounds{Session: 8}, 20}, {Hold{}, Bounds{}, 20}},
		"closed by less": {{Hold{Closed: 9}, Bounds{}, 9}, {Hold{Closed: 3}, Bounds{}, 9}},
		"extended":       {{Hold{Session: 7, Until: 20}, Bounds{}, 20}, {Hold{Session: 7, Until: 30}, Bounds{}, 30}, {Hold{Session: 7, Until: 25}, Bounds{}, 30}},
		"taken over":     {{Hold{Session: 7, Until: 20}, Bounds{}, 20}, {Hold{Session: 8, Until: 10}, Bounds{Session: 8}, 20}, {Hold{}, Bounds{Session: 7}, 20}},
		"released":       {{Hold{Session: 7, Until: 20}, Bounds{}, 20}, {Hold{Session: 7, Until: 12, Release: true}, Bounds{}, 12}},
		"not released":   {{Hold{Session: 7, Until: 20}, Bounds{}, 20}, {Hold{Session: 8, Until: 12, Release: true}, Bounds{}, 20}},
	} {
		t.Run(name, func(t *testing.T) {
			var h holdCounters
			for i, s := range steps {
				h.hold(s.hold)
				if got := h.floor(s.at); got != s.want {
					t.Errorf("step %d: floor %d, want %d", i, got, s.want)
				}
			}
		})
	}
}

// TestHoldsBoundCommands: timestamps and floors move up, what was prepared stays,
// and all of it survives a restart.
func TestHoldsBoundCommands(t *testing.T) {
	dir := t.TempDir()
	store := openTest(t, dir)
	table := vectortest.IntsTable()
	tablet, err := store.OpenTablet(table, 1)
	if err != nil {
		t.Fatal(err)
	}
	index := uint64(0)
	apply := func(c Command) Result {
		t.Helper()
		index++
		encoded, err := command.Encode(c)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := command.Decode(encoded)
		if err != nil {
			t.Fatal(err)
		}
		results, err := tablet.Apply(index, decoded)
		if err != nil {
			t.Fatal(err)
		}
		return results[0]
	}
	row := func(key int64) []byte { return encoded(t, table, vectortest.IntsBatch(key)).Parts()[0] }
	apply(Stage{Txn: "p", Parts: 1, Data: row(1)})
	if r := apply(Prepare{Txn: "p", Segments: 1, Primary: 1, Floor: 10}); r.Outcome != Prepared {
		t.Fatal(r)
	}
	apply(Hold{Session: 7, Until: 100, Closed: 50})
	if closed, own := tablet.Promised(7); closed != 50 || own != 100 {
		t.Fatalf("promised %d and %d", closed, own)
	}
	if r := apply(Commit{Txn: "p", Segments: 1, Timestamp: 11}); r.Timestamp != 11 {
		t.Fatalf("a prepared transaction commits as %+v", r)
	}
	if r := apply(Commit{Txn: "own", Timestamp: 20, Inline: row(2), Bounds: Bounds{Session: 7}}); r.Timestamp != 51 {
		t.Fatalf("the holder commits as %+v", r)
	}
	if r := apply(Commit{Txn: "other", Timestamp: 20, Inline: row(3), Bounds: Bounds{Session: 8}}); r.Timestamp != 101 {
		t.Fatalf("another session commits as %+v", r)
	}
	apply(Stage{Txn: "q", Parts: 1, Data: row(4)})
	apply(Prepare{Txn: "q", Segments: 1, Primary: 1, Floor: 60})
	if doubt := tablet.InDoubt(); len(doubt) != 1 || doubt[0].Floor != 100 {
		t.Fatalf("in doubt: %+v", doubt)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	store = openTest(t, dir)
	if tablet, err = store.OpenTablet(table, 1); err != nil {
		t.Fatal(err)
	}
	if closed, own := tablet.Promised(7); closed != 50 || own != 100 || tablet.LastTimestamp() != 101 {
		t.Fatalf("promised %d and %d, last timestamp %d after a restart", closed, own, tablet.LastTimestamp())
	}
	if r := apply(Truncate{Txn: "r", Timestamp: 30}); r.Outcome != Aborted {
		t.Fatalf("truncating under a prepared transaction: %+v", r)
	}
}

// A write that has read nothing may have an older timestamp than the commit that made room for its
// key. No snapshot may have the key twice.
func TestCommitFollowsEarlierCommits(t *testing.T) {
	for name, write := range map[string]func(inline []byte, b Bounds) []Command{
		"insert": func(inline []byte, b Bounds) []Command {
			return []Command{Commit{Txn: "late", Timestamp: 20, Inline: inline, Bounds: b}}
		},
		"prepared upsert": func(inline []byte, b Bounds) []Command {
			return []Command{Stage{Txn: "late", Parts: 1, Data: inline, OnConflict: OnConflictReplace}, Prepare{Txn: "late", Segments: 1, Primary: 1, Floor: 19, Bounds: b}}
		},
	} {
		for ordered, want := range map[bool]uint64{false: 20, true: 31} { // Older entries replay as they did.
			tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
			mustOutcome(t, tab, Committed, Commit{Txn: "first", Timestamp: 10, Inline: pairs(t, 1, 0).Parts()[0]})
			mustOutcome(t, tab, Committed, Commit{Txn: "delete", Timestamp: 30, InlineDelete: []uint64{0}})
			var got uint64
			for _, c := range write(pairs(t, 1, 1).Parts()[0], Bounds{Ordered: ordered}) {
				entry, err := command.Encode(c)
				if err == nil {
					c, err = command.Decode(entry)
				}
				if err != nil {
					t.Fatal(err)
				}
				got = apply(t, tab, c)[0].Timestamp
			}
			if doubt := tab.InDoubt(); len(doubt) > 0 {
				got = doubt[0].Floor + 1
			}
			if got != want {
				t.Errorf("%s, ordered %v: commits from %d on, want %d", name, ordered, got, want)
			}
		}
	}
}
