package storage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/testing/testtier"
	"skein/storage/internal/encoding"
	"skein/storage/internal/manifest"
)

// TestSortKeysAgainstModel checks the invariants of sortingMerge. The smallest thresholds give runs many members.
func TestSortKeysAgainstModel(t *testing.T) {
	t.Run("usual", func(t *testing.T) { checkModel(t, modelChecks/8, (*machine).withSorting) })
	t.Run("smallest", func(t *testing.T) {
		t.Cleanup(threshold.Shrink())
		if mc := checkModel(t, modelChecks/4, (*machine).withSorting); !testtier.Reduced(t) {
			mc.sortPaths.expectAllPaths(t)
		}
	})
}

// modelSorting is what each replica knows of the table's order.
type modelSorting struct {
	keys [2][]catalog.SortColumn
	ttls [2]*catalog.TTL
}

func (mc *machine) replicas() []*Tablet { return []*Tablet{mc.tab, mc.peer} }

// tableOf returns the table with the order that a replica knows. A dropped column leaves the key.
func (mc *machine) tableOf(replica int) *catalog.Table {
	t := *mc.table
	t.TTL = mc.sorting.ttls[replica]
	t.SortKey = t.FitSortKey(mc.sorting.keys[replica])
	return &t
}

func (mc *machine) setTables(rt *rapid.T) {
	for i, tab := range mc.replicas() {
		if err := tab.SetTable(mc.tableOf(i)); err != nil {
			rt.Fatal(err)
		}
	}
}

// withSorting gives the replicas their first keys, and adds the actions of sorting.
func (mc *machine) withSorting(rt *rapid.T, actions map[string]func(*rapid.T)) {
	mc.drawOrder(rt, 0)
	mc.drawOrder(rt, 1)
	maps.Copy(actions, map[string]func(*rapid.T){
		"sort key": mc.changeOrder, "a turn": mc.turns, "turn": mc.turns, "vacuum peer": mc.vacuumPeer, "a bulk": mc.bulk,
		"a value": mc.deleteValue,
	})
}

func (mc *machine) drawOrder(rt *rapid.T, replica int) {
	var key []catalog.SortColumn
	columns := rapid.Permutation([]int{1, 0, 2}[:len(mc.table.Columns)]).Draw(rt, "sort columns")
	for _, c := range columns[:rapid.SampledFrom([]int{1, 2, 1, 0, 2}).Draw(rt, "key length")] {
		key = append(key, catalog.SortColumn{Column: mc.table.ColumnID(c), Descending: rapid.Bool().Draw(rt, "descending")})
	}
	mc.sorting.keys[replica], mc.sorting.ttls[replica] = key, nil
	if micros := rapid.SampledFrom([]int64{0, 0, 70, 350}).Draw(rt, "ttl"); micros > 0 { // The primary key serves as a time.
		mc.sorting.ttls[replica] = &catalog.TTL{Column: mc.table.ColumnID(0), Nanos: 1000 * micros}
	}
	mc.setTables(rt)
}

// changeOrder sets, changes or resets the key of one replica.
func (mc *machine) changeOrder(rt *rapid.T) {
	mc.drawOrder(rt, rapid.IntRange(0, 1).Draw(rt, "replica"))
	mc.turns(rt)
}

// turns gives each replica a few turns of compaction, so that other actions happen during its merges.
func (mc *machine) turns(rt *rapid.T) {
	if rapid.Bool().Draw(rt, "later") {
		mc.m.latest += 3 * modelTick
		mc.now = int64(mc.m.latest / modelTick)
	}
	mc.allowExpiry()
	for _, tab := range mc.replicas() {
		for range rapid.IntRange(0, 4).Draw(rt, "turns") {
			if _, err := tab.compactor.compact(nil); err != nil {
				rt.Fatal(err)
			}
		}
	}
}

// deleteValue deletes the rows of one value, which may fill members. Sometimes the key changes before they are old.
func (mc *machine) deleteValue(rt *rapid.T) {
	mc.nextID++
	c, value := Commit{Txn: fmt.Sprint("t", mc.nextID), Timestamp: mc.tick(rt)}, rapid.Int64Range(0, 9).Draw(rt, "value")
	for id, r := range mc.m.rows {
		if r.died == 0 && r.value == value {
			c.InlineDelete = append(c.InlineDelete, uint64(id))
		}
	}
	tx := mc.open(c.Txn)
	tx.lists = [][]uint64{c.InlineDelete}
	if mc.decideAndLand(rt, c.Txn, tx, c, c.Timestamp); value%2 == 1 {
		mc.changeOrder(rt)
	}
}

// vacuumPeer sorts the replica whose clock stands still, and which therefore keeps all deleted rows in place.
func (mc *machine) vacuumPeer(rt *rapid.T) { mc.vacuum(rt, mc.peer) }

// vacuum also checks that a second VACUUM finds no work.
func (mc *machine) vacuum(rt *rapid.T, tab *Tablet) {
	var after [2]*view
	for i := range after {
		if err := tab.Vacuum(context.Background()); err != nil {
			rt.Fatal(err)
		}
		after[i] = tab.views.current()
	}
	if !slices.Equal(after[0].manifest, after[1].manifest) {
		rt.Fatal("a second VACUUM has changed the segments")
	}
	sorts := tab.Table().HasSortKey() && tab.store.format() == encoding.Blocked && !tab.HasSpans()
	blocked := slices.ContainsFunc(after[0].manifest, func(s *manifest.Entry) bool { return s.Dropped != 0 })
	if rows, _ := tab.Sortedness(); sorts && !blocked && rows != tab.Rows() {
		rt.Fatalf("VACUUM has sorted %d of %d rows", rows, tab.Rows())
	}
}

// checkSorting checks the order of the runs, and counts the states that the model has reached.
func (mc *machine) checkSorting(rt *rapid.T) {
	count := mc.sortPaths.count
	for _, tab := range mc.replicas() {
		expectRecordedOrder(rt, tab)
		v := tab.views.current()
		has := func(f func(*manifest.Entry) bool) bool { return slices.ContainsFunc(v.manifest, f) }
		merges := func(f func(*sortingMerge) bool) bool { return slices.ContainsFunc(tab.compactor.sorter.merges, f) }
		count("many members", has(func(s *manifest.Entry) bool { return s.Member != nil && s.Member.Number > 8 }))
		count("windows", has(func(s *manifest.Entry) bool { return s.Member != nil && s.Order.Window != 0 }))
		count("plain in order", has(func(s *manifest.Entry) bool { return s.Member == nil && s.Order != nil }))
		count("rewritten member", has(func(s *manifest.Entry) bool { return s.Member != nil && s.ID > s.Run().ID }))
		count("temporary runs", merges(func(m *sortingMerge) bool { return m.temporary.stored.segments != nil }))
		count("history in a merge", merges(func(m *sortingMerge) bool { return m.history != nil }))
		count("delete during a merge", merges(func(m *sortingMerge) bool {
			at, current := locateInputs(v.manifest, m.inputs)
			return current && !slices.Equal(m.inputs, v.manifest[at:at+len(m.inputs)])
		}))
	}
}

// checkIDRange reads the share of one replica in a shared scan.
func (mc *machine) checkIDRange(rt *rapid.T, s *Snapshot, table *catalog.Table, all modelResult) {
	first := int64(mc.steps * 7 % (len(mc.m.rows) + 1))
	end := first + 1 + int64(mc.steps*13%(len(mc.m.rows)+1))
	from, _ := slices.BinarySearch(all[3], first)
	to, _ := slices.BinarySearch(all[3], end)
	var want modelResult
	for c, values := range all {
		if values != nil {
			want[c] = values[from:to]
		}
	}
	if got := mc.readWith(s, table, everyRow, ScanOptions{FirstRow: uint64(first), EndRow: uint64(end)}); !got.equal(want) {
		rt.Fatalf("the ids [%d, %d) at %d: %v, want %v", first, end, s.Timestamp(), got, want)
	}
}
