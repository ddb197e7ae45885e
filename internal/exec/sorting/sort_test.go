package sorting

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

// sortCase is random input for the ordering operators.
func sortCase(seed uint64, rows int) (g *vectest.Generator, schema *arrow.Schema, keys []planner.SortKey, batches []*columnar.Batch) {
	g = vectest.NewGenerator(seed)
	types := []arrow.DataType{catalog.BigInt, vectest.ListType}
	for range 1 + g.IntN(3) {
		keys = append(keys, planner.SortKey{Column: len(types), Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0})
		types = append(types, vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))])
	}
	schema = vectest.Schema(types...)
	return g, schema, keys, g.Batches(schema, g.IntN(rows))
}

func TestSortMatchesOracle(t *testing.T) {
	testtier.Sequential(t)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			_, schema, keys, batches := sortCase(seed, 6000)
			budget := mem.NewBudget("query", 0, nil)
			want := vectest.RowsOf(batches...)
			slices.SortStableFunc(want, exectest.CompareRows(keys))
			got := exectest.Drain(t, vectest.Must(NewSort(&exectest.Source{Output: schema, Batches: batches}, keys, &operator.Env{Budget: budget})))
			vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(want))
			vectest.MustBeEmpty(t, budget)
		})
	}
}

func TestTopKMatchesOracle(t *testing.T) {
	testtier.Sequential(t)
	for seed := range uint64(400) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rows, limits := 9000, []int{0, 1, 10, 100, 2000, 1 << 31}
			if seed >= 40 { // These prune by a sample.
				defer threshold.Shrink()()
				rows, limits = 200, []int{4, 5, 6, 7}
			}
			g, schema, keys, batches := sortCase(seed, rows)
			budget := mem.NewBudget("query", 0, nil)
			want := vectest.RowsOf(batches...)
			slices.SortStableFunc(want, exectest.CompareRows(keys))
			k := limits[g.IntN(len(limits))]
			want = want[:min(k, len(want))]
			got := exectest.Drain(t, vectest.Must(NewTopK(&exectest.Source{Output: schema, Batches: batches}, keys, len(keys), int64(k), nil, &operator.Env{Budget: budget})))
			vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(want))
			vectest.MustBeEmpty(t, budget)
		})
	}
}

// TestMergeMatchesOracle sorts several inputs and merges them: the result is a
// stable sort of the inputs one after another.
func TestMergeMatchesOracle(t *testing.T) {
	testtier.Sequential(t)
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g, schema, keys, batches := sortCase(seed, 6000)
			budget := mem.NewBudget("query", 0, nil)
			closed := 0
			parts := exectest.Distribute(g, schema, batches, 1+g.IntN(5), &closed)
			var want []vectest.Row
			for i, p := range parts {
				want = append(want, vectest.RowsOf(p.(*exectest.Source).Batches...)...)
				parts[i] = vectest.Must(NewSort(p, keys, &operator.Env{Budget: budget}))
			}
			slices.SortStableFunc(want, exectest.CompareRows(keys))
			limit := []int64{-1, 0, 7, 5000}[g.IntN(4)]
			if limit >= 0 {
				want = want[:min(int(limit), len(want))]
			}
			got := exectest.Drain(t, vectest.Must(NewMerge(parts, keys, limit, budget)))
			vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(want))
			vectest.MustBeEmpty(t, budget)
			if closed != len(parts) {
				t.Errorf("%d of %d inputs were closed", closed, len(parts))
			}
		})
	}
}

func TestSortKeysOfLongStrings(t *testing.T) {
	v := &columnar.Vector{Type: catalog.Text, Offsets: []int32{0}}
	prefix := string(make([]byte, 3000))
	var want []string
	for i := range 800 {
		s := fmt.Sprintf("%s%05d", prefix, (i*7919)%800)
		want = append(want, vectest.Row{s}.Text())
		v.Data = append(v.Data, s...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
		v.Len++
	}
	slices.Sort(want)
	in := &exectest.Source{Output: vectest.Schema(catalog.Text), Batches: []*columnar.Batch{{Len: v.Len, Cols: []*columnar.Vector{v}}}}
	vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, vectest.Must(NewSort(in, []planner.SortKey{{}}, &operator.Env{})))), want)
}

func TestSortChecksItsKeys(t *testing.T) {
	in := &exectest.Source{Output: vectest.Schema(vectest.ListType)}
	if _, err := NewSort(in, []planner.SortKey{{}}, &operator.Env{}); err != nil {
		t.Errorf("a list as the key: %v", err)
	}
	if _, err := NewSort(in, []planner.SortKey{{Column: 3}}, &operator.Env{}); sqlstate.CodeOf(err) != sqlstate.InternalError {
		t.Errorf("error %v", err)
	}
}

// TestMergeTellsNullFromExtremes has the values that share their prefix with NULL.
func TestMergeTellsNullFromExtremes(t *testing.T) {
	null := &columnar.Batch{Len: 1, Cols: []*columnar.Vector{columnar.NewNull(catalog.BigInt, 1)}}
	batches := []*columnar.Batch{null, vectest.IntBatch(math.MaxInt64), vectest.IntBatch(math.MinInt64), null}
	for i := range 4 {
		keys, want := []planner.SortKey{{Descending: i&1 != 0, NullsFirst: i&2 != 0}}, vectest.RowsOf(batches...)
		slices.SortFunc(want, exectest.CompareRows(keys))
		inputs := (&bucketCase{schema: vectest.Schema(catalog.BigInt), batches: batches}).inputs(len(batches))
		vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, vectest.Must(NewMerge(inputs, keys, -1, nil)))), vectest.ExactTexts(want))
	}
}
