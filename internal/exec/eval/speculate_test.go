package eval_test

import (
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/evaltest"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// speculate evaluates a function of a constant and a column, and returns the rows without a value.
func speculate(t *testing.T, function, constant string, value func(row int) int64) (nulls []int) {
	t.Helper()
	const rows = 1000
	call, err := evaltest.Bind(function, evaltest.Value(t, constant), &planner.Column{DataType: catalog.Integer})
	if err != nil {
		t.Fatal(err)
	}
	e := &planner.Call{Func: planner.SpeculateFunc, Args: []planner.Expr{call}, DataType: call.Type(), Null: true}
	ev, err := eval.Compile(e, vectest.Schema(catalog.Integer))
	if err != nil {
		t.Fatal(err)
	}
	v, err := ev.Eval(&columnar.Batch{Len: rows, Cols: []*columnar.Vector{vectest.Ints(catalog.Integer, rows, value)}})
	if err != nil {
		t.Fatal(err)
	}
	for row := range rows {
		if v.IsNull(row) {
			nulls = append(nulls, row)
		} else if function == "/" && int64(columnar.Values[int32](v)[row]) != 5000/value(row) {
			t.Fatalf("row %d has %s", row, evaltest.Show(v, row))
		}
	}
	return nulls
}

func TestSpeculationRaisesNoError(t *testing.T) {
	if nulls := speculate(t, "/", "integer:5000", func(row int) int64 { return int64(row - 700) }); len(nulls) != 1 || nulls[0] != 700 {
		t.Errorf("one row fails, and %v have no value", nulls)
	}
	if nulls := speculate(t, "/", "integer:5000", func(row int) int64 { return int64(row % 3) }); len(nulls) < 900 {
		t.Errorf("a third of the rows fail, and the search went on until only %d had no value", len(nulls))
	}
	if nulls := speculate(t, "repeat", "text:ab", func(int) int64 { return 3 }); nulls != nil {
		t.Errorf("%d short texts are dropped", len(nulls))
	}
	for _, count := range []int64{1000, 2_000_000_000} {
		if nulls := speculate(t, "repeat", "text:ab", func(int) int64 { return count }); len(nulls) != 1000 {
			t.Errorf("%d texts of %d pairs are kept", 1000-len(nulls), count)
		}
	}
}
