package operator

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vectest"
)

// setOf is the runtime filter that a join makes of its stored keys.
func setOf(t rapid.TB, keys []int64) *keySet {
	store := vectest.Must(rowstore.NewColumn(catalog.BigInt, &mem.Account{}))
	if err := store.Append(vectest.IntBatch(keys...).Cols[0], nil, len(keys)); err != nil {
		t.Fatal(err)
	}
	return newKeySet(store, &mem.Account{})
}

// countIn is how many of some keys a set that was sent has.
func countIn(set KeySet, keys []int64) int {
	words := make([]uint64, len(keys))
	for i, k := range keys {
		words[i] = uint64(k)
	}
	return len(chosen(set.set(), words))
}

// TestKeySetsNeverChange has the words of some sets as they are sent. A producer of
// another release that read them differently would drop rows that have partners, and no
// error would tell. What is sent differently needs another field or protocol version.
func TestKeySetsNeverChange(t *testing.T) {
	spread := make([]int64, 13)
	for i := range spread {
		spread[i] = int64(i-5) * 1_000_000_007
	}
	for name, tc := range map[string]struct {
		keys, others []int64
		want         KeySet
	}{
		"bitmap": {
			[]int64{-70, -1, 0, 5, 130}, []int64{-129, -128, -71, 1, 6, 129, 131, 192, math.MinInt64},
			KeySet{Exact: true, Low: -128, Words: []uint64{1 << 58, 1 << 63, 1 | 1<<5, 0, 1 << 2}},
		},
		"no keys": {nil, []int64{0, 1, -1}, KeySet{Exact: true, Words: []uint64{0}}},
		"Bloom filter": {
			spread, []int64{1, 2, 3, 4, 5, -1, math.MaxInt64, math.MinInt64},
			KeySet{Words: []uint64{0x6010901080200401, 0x03640014a0800001, 0x0200000086040008, 0x1800801200082000}},
		},
	} {
		if got := setOf(t, tc.keys).told(0); !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: sent as %#v", name, got)
		}
		if n := countIn(tc.want, tc.keys); n != len(tc.keys) {
			t.Errorf("%s: %d of %d keys are found", name, n, len(tc.keys))
		}
		if n := countIn(tc.want, tc.others); n != 0 {
			t.Errorf("%s: %d of %d others are found", name, n, len(tc.others))
		}
	}
}

// TestUnionsLoseNoKey unites sets of keys that lie close together, far apart, at the
// ends of what there is, or nowhere.
func TestUnionsLoseNoKey(t *testing.T) {
	schema := vectest.Schema(catalog.Text, catalog.BigInt)
	rapid.Check(t, func(r *rapid.T) {
		budget := mem.NewBudget("query", 0, nil)
		union := NewKeyUnion(schema, budget)
		var all []uint64
		for range rapid.IntRange(1, 5).Draw(r, "consumers") {
			from := rapid.SampledFrom([]int64{0, -100, 1 << 20, 1 << 50, math.MinInt64, math.MaxInt64 - 5000}).Draw(r, "from")
			step := rapid.SampledFrom([]int64{1, 3, 1 << 45}).Draw(r, "step")
			keys := make([]int64, rapid.IntRange(0, 300).Draw(r, "keys"))
			for i := range keys {
				keys[i] = from + int64(i)*step // it may wrap
				all = append(all, uint64(keys[i]))
			}
			set := setOf(r, keys).told(1)
			before := slices.Clone(set.Words)
			if err := union.Add([]KeySet{set}); err != nil {
				r.Fatal(err)
			}
			if !slices.Equal(before, set.Words) {
				r.Fatal("the union has changed a consumer's set")
			}
		}
		if got := chosen(union.columns[1], all); len(got) != len(all) {
			r.Fatalf("%d of %d keys are found", len(got), len(all))
		}
		if held := int64(cap(union.columns[1].words)) * 8; budget.Used() != held {
			r.Fatalf("%d bytes are reserved for %d", budget.Used(), held)
		}
		union.Close()
		vectest.MustBeEmpty(t, budget)
	})
}

// TestUnionsStayExact checks that what lies close together, or nowhere, needs no
// Bloom filter, and that one who may want any row is heard.
func TestUnionsStayExact(t *testing.T) {
	union := NewKeyUnion(vectest.Schema(catalog.BigInt), nil)
	add := func(sets ...KeySet) {
		t.Helper()
		if err := union.Add(sets); err != nil {
			t.Fatal(err)
		}
	}
	add(setOf(t, nil).told(0))
	add(setOf(t, []int64{1 << 40, 1<<40 + 7}).told(0))
	add(setOf(t, []int64{1<<40 - 1000}).told(0))
	var got []int64
	for i := int64(1<<40 - 2000); i < 1<<40+2000; i++ {
		if len(chosen(union.columns[0], []uint64{uint64(i)})) > 0 {
			got = append(got, i-1<<40)
		}
	}
	if !slices.Equal(got, []int64{-1000, 0, 7}) {
		t.Errorf("the union has %v", got)
	}
	add()
	add(setOf(t, []int64{1}).told(0))
	if union.columns[0] != nil {
		t.Error("a filter is left where any value is wanted")
	}
}

func TestBadKeySetsAreRefused(t *testing.T) {
	schema := vectest.Schema(catalog.Text, catalog.BigInt)
	for name, set := range map[string]KeySet{
		"a text":               {Column: 0, Words: make([]uint64, 1)},
		"no column":            {Column: 2, Words: make([]uint64, 1)},
		"a negative column":    {Column: -1, Words: make([]uint64, 1)},
		"no words":             {Column: 1},
		"too many words":       {Column: 1, Words: make([]uint64, 2*MaxKeyWords)},
		"an odd start":         {Column: 1, Exact: true, Low: 3, Words: make([]uint64, 1)},
		"an end beyond all":    {Column: 1, Exact: true, Low: math.MaxInt64 - 63, Words: make([]uint64, 2)},
		"an uneven filter":     {Column: 1, Words: make([]uint64, 3)},
		"a good one, for once": {Column: 1, Exact: true, Low: math.MaxInt64 - 63, Words: make([]uint64, 1)},
	} {
		if err := set.Check(schema); (err == nil) != (name == "a good one, for once") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestKeysFitInAMessage has more joins look for keys in one exchange than can be told.
func TestKeysFitInAMessage(t *testing.T) {
	large := newBloomSet(MaxKeyWords, &mem.Account{})
	op := &announceOp{}
	for col := range 20 {
		f := &DynamicFilter{}
		f.ready.Store(large)
		op.wants = append(op.wants, soughtColumn{col: col, filter: f})
	}
	if told := op.keys(); len(told) != allKeyWords/MaxKeyWords {
		t.Errorf("%d sets are told", len(told))
	}
}

func TestKeySets(t *testing.T) {
	for name, spread := range map[string]int64{"exact": 3, "bloom": 1 << 40} {
		t.Run(name, func(t *testing.T) {
			vals := make([]int64, 5000)
			for i := range vals {
				vals[i] = (int64(i) - 2500) * spread
			}
			store := vectest.Must(rowstore.NewColumn(catalog.BigInt, &mem.Account{}))
			if err := store.Append(vectest.IntBatch(vals...).Cols[0], nil, len(vals)); err != nil {
				t.Fatal(err)
			}
			set := newKeySet(store, &mem.Account{})
			if (set.span > 0) != (name == "exact") {
				t.Errorf("span %d", set.span)
			}
			keys := make([]uint64, len(vals))
			for i, v := range vals {
				keys[i] = uint64(v)
			}
			if got := chosen(set, keys); len(got) != len(keys) {
				t.Errorf("%d of %d members are found", len(got), len(keys))
			}
			for i := range keys {
				keys[i]++
			}
			if got := chosen(set, keys); name == "exact" && len(got) > 0 || len(got) > len(keys)/20 {
				t.Errorf("%d of %d others pass", len(got), len(keys))
			}
		})
	}
}

// chosen returns the positions of the keys that may be in a set.
func chosen(s *keySet, keys []uint64) []int32 {
	out := make([]int32, len(keys))
	return out[:s.choose(out, &columnar.Vector{Type: catalog.BigInt, Len: len(keys), Data: columnar.Bytes(keys)}, nil, len(keys))]
}
