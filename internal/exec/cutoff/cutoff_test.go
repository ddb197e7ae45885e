package cutoff_test

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/cutoff"
	"skein/internal/exec/exectest"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TestPassMatchesOracle checks that no row up to the cutoff is dropped, and that no later one passes if the
// keys can be compared exactly.
func TestPassMatchesOracle(t *testing.T) {
	for seed := range uint64(300) {
		g := vectest.NewGenerator(seed)
		g.Distinct = 3
		var types []arrow.DataType
		var keys []planner.SortKey
		exact := true
		for i := range 1 + g.IntN(3) {
			dt := vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))]
			types = append(types, dt)
			keys = append(keys, planner.SortKey{Column: i, Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0})
			exact = exact && vec.HasPrefixes(dt) && dt.ID() != arrow.DECIMAL128
		}
		schema := vectest.Schema(types...)
		kth := &columnar.Batch{Len: 1}
		for _, dt := range types {
			kth.Cols = append(kth.Cols, g.Vector(dt, 1))
		}
		row := cutoff.New(keys, schema)
		test := row.Test()
		if test.Ready() {
			t.Fatal("the test is ready without a row")
		}
		row.Set(kth.Cols)
		if !test.Ready() {
			continue
		}
		for _, b := range g.Batches(schema, 200) {
			rows := vec.Rows(b.Sel, b.Len)
			passed := vectest.Must(test.Pass(rows, 0, func(c int) (*columnar.Vector, error) { return b.Cols[c], nil }))
			if passed == nil || !slices.IsSorted(passed) {
				t.Fatalf("seed %d: rows %v pass", seed, passed)
			}
			for i, values := range vectest.RowsOf(b) {
				wanted := exectest.CompareRows(keys)(values, vectest.RowsOf(kth)[0]) <= 0
				if got := slices.Contains(passed, rows[i]); got != wanted && (wanted || exact) {
					t.Fatalf("seed %d, keys %v: %v passes %v: %t", seed, keys, values, vectest.RowsOf(kth)[0], got)
				}
			}
		}
	}
}

func TestPassAsksOnlyForNeededColumns(t *testing.T) {
	row := cutoff.New([]planner.SortKey{{Column: 0, Descending: true}, {Column: 1}}, vectest.Schema(catalog.BigInt, catalog.BigInt))
	row.Set([]*columnar.Vector{vectest.IntVector([]int64{5}), vectest.IntVector([]int64{0})})
	test := row.Test()
	passed := vectest.Must(test.Pass([]int32{0, 1}, 0, func(c int) (*columnar.Vector, error) {
		if c != 0 {
			t.Errorf("column %d is needed without a tie", c)
		}
		return vectest.IntVector([]int64{4, 6}), nil
	}))
	if !slices.Equal(passed, []int32{1}) || test.Count() != 5 {
		t.Errorf("rows %v pass the count %d", passed, test.Count())
	}
}
