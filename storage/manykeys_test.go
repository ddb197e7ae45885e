package storage

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/storage/internal/vectortest"
)

func intKey(key int64) []byte {
	return catalog.AppendKey(nil, []*columnar.Vector{vectortest.Ints(key)}, 0)
}

// scattered returns n distinct keys below a bound, in random order.
func scattered(rng *rand.Rand, n, bound int) (keys []int64) {
	for _, key := range rng.Perm(bound)[:n] {
		keys = append(keys, int64(key))
	}
	return keys
}

// stageKeys adds a subtransaction with one segment.
func stageKeys(t *testing.T, tab *Tablet, own *Uncommitted, id string, keys ...int64) {
	apply(t, tab, stages(id, 0, encoded(t, tab.Table(), vectortest.BatchOf(vectortest.Ints(keys...), vectortest.Ints(keys...))))...)
	own.Subtransactions = append(own.Subtransactions, Subtransaction{Txn: id, Segments: 1})
}

// The transaction deletes half of the rows. Others replace some of these, which then move to the history.
func TestFindKeysAgreesWithScan(t *testing.T) {
	const bound = 12000
	l, rng := newTimeline(t, Options{}), rand.New(rand.NewPCG(1, 1))
	tab := l.tablet(1)
	snapshot := l.upsert(tab, scattered(rng, 9000, bound)...)
	own := &Uncommitted{}
	stageKeys(t, tab, own, "t~1", vectortest.Sequence(bound, 3000)...)
	_, ids := seenBy(t, tab, snapshot, own)
	maps.DeleteFunc(ids, func(key int64, id uint64) bool { return key%2 == 0 && own.Deleted.CheckedAdd(id) })
	check := func(when string) {
		for _, n := range []int{10, 100, 8000, 100} { // key by key, in place, decoded, cached
			var keys [][]byte
			var got, want []uint64
			for _, key := range append(scattered(rng, n, bound+4000), bound+1, bound+1) {
				keys = append(keys, intKey(key))
				if id, ok := ids[key]; ok {
					want = append(want, id)
				}
			}
			for _, most := range []int{1, len(keys)} {
				got = nil
				err := tab.FindKeys(snapshot, own, keys, func(_ []byte, id uint64) bool { got = append(got, id); return len(got) < most })
				if want := want[:min(most, len(want))]; err != nil || !slices.Equal(got, want) {
					t.Fatalf("%s, %d keys: %d rows differ from the %d of a scan: %v", when, n, len(got), len(want), err)
				}
			}
		}
		if _, seen := seenBy(t, tab, snapshot, own); !maps.Equal(seen, ids) {
			t.Fatalf("%s: a scan has %d rows, want %d", when, len(seen), len(ids))
		}
	}
	check("at first")
	l.upsert(tab, scattered(rng, 3000, bound)...)
	check("after a later commit")
	l.after(2 * time.Minute)
	if settle(t, tab); tab.HistoryBytes() == 0 {
		t.Fatal("no rows are in the history")
	}
	check("after compaction")
}

// A transaction replaces all rows of a segment, or leaves one. Its keys are scattered, or denser than the old ones.
func TestLargeReplacementFindsTheRowThatIsLeft(t *testing.T) {
	const bound = 20000
	old := scattered(rand.New(rand.NewPCG(2, 2)), 4000, bound)
	left := old[0]
	for name, keys := range map[string][]int64{"scattered": old[:3000], "dense": vectortest.Sequence(left-1000, 2000)} {
		l, own := newTimeline(t, Options{}), &Uncommitted{}
		tab := l.tablet(1)
		l.upsert(tab, old...)
		// With this dead row, the transaction deletes as many rows as the segment has live ones.
		mustOutcome(t, tab, Committed, Commit{Txn: "other", Timestamp: l.after(time.Second), InlineDelete: []uint64{1}})
		stageKeys(t, tab, own, "t~1", keys...)
		want := rowid.DuplicateKey(tab.Table(), intKey(left))
		for _, first := range []uint64{1, 2} {
			own.Deleted.Clear()
			own.Deleted.AddRange(first, uint64(len(old)))
			if why, err := tab.CheckKeys(own); err != nil || why == nil || why.Detail != want.Detail {
				t.Fatalf("%s, without the rows from %d: %v, %v", name, first, why, err)
			}
		}
		own.Deleted.Add(0)
		if why, err := tab.CheckKeys(own); err != nil || why != nil {
			t.Fatalf("%s, without all rows: %v, %v", name, why, err)
		}
	}
}

func TestFindKeysWithoutPrimaryKey(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.TableOf(nil, catalog.BigInt))
	insert(t, tab, "t", 10, vectortest.BatchOf(vectortest.Ints(1)))
	err := tab.FindKeys(0, &Uncommitted{}, [][]byte{intKey(1)}, func([]byte, uint64) bool { t.Error("a row has the key"); return false })
	if err != nil {
		t.Fatal(err)
	}
}
