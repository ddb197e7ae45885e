package eval

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner"
)

// A call on two long texts is left to the operator, and trim takes linear time there.
func TestCostlyCallsAreNotFolded(t *testing.T) {
	for length, folds := range map[int]bool{10: true, 500_000: false} {
		pad := strings.Repeat("é", length)
		e, err := Fold(&planner.Call{Func: "btrim", DataType: catalog.Text, Args: []planner.Expr{
			&planner.Literal{Value: pad + "aéb" + pad, DataType: catalog.Text},
			&planner.Literal{Value: strings.Repeat("è", length) + "é", DataType: catalog.Text},
		}})
		if _, folded := e.(*planner.Literal); err != nil || folded != folds {
			t.Fatalf("length %d: folded %t, %v", length, folded, err)
		}
		if got, err := Const(e); err != nil || got.Value != "aéb" {
			t.Fatalf("length %d: wrong value, %v", length, err)
		}
	}
}
