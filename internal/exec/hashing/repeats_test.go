package hashing

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
)

// longEntries returns n rows of a dictionary of long texts. code gives the entry of each.
func longEntries(entries, n int, code func(row int) int) *columnar.Vector {
	v := &columnar.Vector{Type: catalog.Text, Len: n, Dict: &columnar.Vector{Type: catalog.Text, Len: entries, Offsets: []int32{0}}}
	for i := range entries {
		v.Dict.Data = fmt.Appendf(v.Dict.Data, "%0100d", i)
		v.Dict.Offsets = append(v.Dict.Offsets, int32(len(v.Dict.Data)))
	}
	for row := range n {
		v.Codes = append(v.Codes, int32(code(row)))
	}
	return v
}

func TestRepeatsFollowAnEarlierRowWithTheirKey(t *testing.T) {
	const n = columnar.BatchRows
	others := []arrow.DataType{catalog.SmallInt, catalog.Integer, catalog.BigInt}
	for seed := range uint64(24) {
		g := vectest.NewGenerator(seed)
		text := longEntries(100, n, func(int) int { return g.IntN(100) })
		text.Valid = g.Validity(n)
		keys := []*columnar.Vector{text, vectest.Ints(others[seed%3], n, func(int) int64 { return int64(g.IntN(3)) << 14 })}[:1+g.IntN(2)]
		rows := vec.Rows(nil, n)[seed:]
		var finder repeatFinder
		if !finder.find(keys, rows) {
			t.Fatalf("seed %d: %d of %d rows are left", seed, len(finder.heads), len(rows))
		}
		leaders, values := make([]int32, len(rows)), vectest.RowsOf(&columnar.Batch{Cols: keys, Len: n})
		finder.spread(finder.heads, leaders)
		for i, row := range rows {
			if leader := leaders[i]; leader > row || values[leader].Text() != values[row].Text() {
				t.Fatalf("seed %d: row %d, %v, follows row %d, %v", seed, row, values[row], leader, values[leader])
			}
		}
	}
}

func TestRepeatsPauseForDistinctKeys(t *testing.T) {
	const n = 1000
	keys := []*columnar.Vector{longEntries(n, n, func(row int) int { return row })}
	var finder repeatFinder
	for range 10 {
		if finder.find(keys, vec.Rows(nil, n)) {
			t.Fatal("distinct keys repeat")
		}
	}
	if finder.length == 0 {
		t.Error("the finder does not pause")
	}
}

// TestGroupsFollowLargeDictionaries gives the same codes to other texts, whenever the dictionary changes.
func TestGroupsFollowLargeDictionaries(t *testing.T) {
	const entries, n = 5000, columnar.BatchRows
	schema := arrow.NewSchema([]arrow.Field{{Name: "key", Type: catalog.Text, Nullable: true}}, nil)
	grouper := vectest.Must(NewGrouper(schema, []int{0}, mem.NewBudget("test", 0, nil).Account("test")))
	g, groups, lookedUp := vectest.NewGenerator(1), map[string]int32{}, 0
	var dicts []*columnar.Vector
	for i := range 2 {
		dicts = append(dicts, longEntries(entries+i, 0, nil).Dict.Slice(i, entries+i))
	}
	const batches = 60
	for batch := range batches {
		v := longEntries(0, n, func(int) int { return g.IntN(entries) })
		v.Dict, v.Valid = dicts[batch/20%2], g.Validity(n)
		b := &columnar.Batch{Cols: []*columnar.Vector{v}, Len: n, Sel: vec.Rows(nil, n)[batch:]}
		ids := vectest.Must(grouper.Assign(b, func(int) error { return nil }))
		lookedUp += grouper.LookedUp()
		for i, row := range b.Sel {
			key := "NULL"
			if !v.IsNull(int(row)) {
				key = string(v.BytesAt(int(row)))
			}
			if id, known := groups[key]; known && id != ids[i] {
				t.Fatalf("batch %d: %s has the groups %d and %d", batch, key, id, ids[i])
			}
			groups[key] = ids[i]
		}
	}
	if len(groups) != grouper.Len() || lookedUp > batches*n/8 {
		t.Errorf("%d keys have %d groups, after %d lookups", len(groups), grouper.Len(), lookedUp)
	}
}

// TestEntryHashesFollowTheirDictionary alternates between dictionaries that are remembered and that are too large for it.
func TestEntryHashesFollowTheirDictionary(t *testing.T) {
	const n = 1000
	var hasher RowHasher
	for _, entries := range []int{10, 900, 10, 800, 900} {
		v := longEntries(entries, n, func(row int) int { return row * 7 % entries })
		v.Dict.Data[0] = byte(entries)
		want := new(RowHasher).Hash([]*columnar.Vector{v.Dict}, v.Codes)
		if !slices.Equal(hasher.Hash([]*columnar.Vector{v}, vec.Rows(nil, n)), want) {
			t.Errorf("the hashes of %d entries differ from those of plain texts", entries)
		}
	}
}
