package scalar_test

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/evaltest"
	"skein/planner"
	"skein/sqlstate"
)

func TestBadDictionaryEntryFailsOnlyItsRows(t *testing.T) {
	text := func(s string) planner.Expr { return &planner.Literal{Value: s, DataType: catalog.Text} }
	column := &planner.Column{Name: "c", DataType: catalog.Text}
	// Entry 0 is a valid pattern and escape. Entry 1 is neither.
	dict := &columnar.Vector{Type: catalog.Text, Len: 2, Offsets: []int32{0, 1, 3}, Data: []byte(`%a\`)}
	v := &columnar.Vector{Type: catalog.Text, Len: 3, Dict: dict, Codes: []int32{0, 1, 0}}
	for name, args := range map[string][]planner.Expr{"pattern": {text("ab"), column}, "escape": {text("ab"), text("ab"), column}} {
		e, err := evaltest.Bind("like", args...)
		if err != nil {
			t.Fatal(err)
		}
		ev, err := eval.Compile(e, arrow.NewSchema([]arrow.Field{{Name: "c", Type: catalog.Text}}, nil))
		if err != nil {
			t.Fatal(err)
		}
		b := &columnar.Batch{Cols: []*columnar.Vector{v}, Len: 3, Sel: []int32{0, 2}}
		if got, err := ev.Filter(b, nil); err != nil || !slices.Equal(got, b.Sel) {
			t.Errorf("%s: rows %v, error %v", name, got, err)
		}
		b.Sel = nil
		if _, err := ev.Filter(b, nil); sqlstate.CodeOf(err) != sqlstate.InvalidEscape {
			t.Errorf("%s: the bad row gave the error %v", name, err)
		}
	}
}
