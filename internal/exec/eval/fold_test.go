package eval_test

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/exec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// Unless the cast is folded, "= ANY" compares each row with each element.
func TestCastOfALargeArrayIsFolded(t *testing.T) {
	const n = 100_000
	text := "{" + strings.Repeat(",a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", n)[1:] + "}"
	texts := &planner.Cast{Arg: &planner.Literal{Value: text, DataType: catalog.Text}, DataType: coltype.ArrayOf(catalog.Text, 1)}
	folded, err := exec.Fold(&planner.Cast{Arg: texts, DataType: coltype.ArrayOf(catalog.UUID, 1)})
	if literal, ok := folded.(*planner.Literal); err != nil || !ok || len(literal.Parts()) != n {
		t.Fatalf("the result is a %T: %v", folded, err)
	}
}
