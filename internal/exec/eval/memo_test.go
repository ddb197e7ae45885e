package eval_test

import (
	"fmt"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// Each batch has a dictionary of its own, as the blocks of a stored column may. Together they have more results than a
// pool takes. The earlier results must keep their dictionaries.
func TestPatternRunsOnceForEachEntryOfEachBlock(t *testing.T) {
	const entries, batches = 1500, 12
	r := newTable(t, 1)
	link := &planner.Column{Index: 0, DataType: catalog.Text}
	host := mustBind(t, "regexp_replace", link, textLiteral(`^\w+://([^/]+)/.*$`), textLiteral(`\1`))
	ev := vectest.Must(eval.Compile(host, vectest.Schema(catalog.Text)))
	hostOf := func(batch int, code int32) string { return fmt.Sprintf("%d-%d.example", batch, code/2) }
	var inputs, results []*columnar.Vector
	for batch := range batches {
		v := &columnar.Vector{Type: catalog.Text, Len: columnar.BatchRows, Codes: make([]int32, columnar.BatchRows)}
		v.Dict = r.texts(entries, func(i int) string { return fmt.Sprintf("http://%s/%d", hostOf(batch, int32(i)), i) })
		for row := range v.Codes {
			v.Codes[row] = r.Int32N(entries)
		}
		got := vectest.Must(ev.Eval(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len}))
		if got.Dict == nil {
			t.Fatalf("batch %d was computed row by row", batch)
		}
		inputs, results = append(inputs, v), append(results, got.Clone())
	}
	for batch, got := range results {
		for row, code := range inputs[batch].Codes {
			if want := hostOf(batch, code); string(got.BytesAt(row)) != want {
				t.Fatalf("row %d of batch %d has %q, want %q", row, batch, got.BytesAt(row), want)
			}
		}
	}
}
