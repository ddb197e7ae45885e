package ir

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"skein/catalog"
	"skein/planner"
)

// A wrong proof would make a query miss the rows that a partial index lacks.
func TestImpliesIsSound(t *testing.T) {
	random, x := rand.New(rand.NewPCG(1, 2)), &planner.Column{Name: "x", DataType: catalog.BigInt, Null: true}
	number := func(v any) *planner.Literal { return &planner.Literal{Value: v, DataType: catalog.BigInt} }
	constant := func() *planner.Literal { return number([]any{nil, int64(1), int64(3), int64(3)}[random.IntN(4)]) }
	call := func(names []string, args ...planner.Expr) planner.Expr {
		return &planner.Call{Func: names[random.IntN(len(names))], Args: args, DataType: catalog.Boolean, Null: true}
	}
	var condition func() planner.Expr
	condition = func() planner.Expr {
		switch random.IntN(7) {
		case 0:
			return call([]string{"and", "or"}, condition(), condition())
		case 1:
			return call([]string{"not", "is true", "is false", "is not null"}, condition())
		case 2:
			return call([]string{"is null", "is not null"}, x)
		case 3:
			return &planner.InList{Arg: x, List: []*planner.Literal{constant(), constant()}, Negate: random.IntN(3) == 0}
		}
		operands := []planner.Expr{x, constant()}
		random.Shuffle(2, reflect.Swapper(operands))
		return call([]string{"=", "<>", "<", "<=", ">", ">="}, operands...)
	}
	holds := func(e planner.Expr, v any) bool {
		result, err := Evaluate(planner.MapColumns(e, func(*planner.Column) planner.Expr { return number(v) }))
		if err != nil {
			t.Fatal(err)
		}
		return result.Value == true
	}
	proofs := 0
	for range 10000 {
		given, wanted := condition(), condition()
		if !Implies(given, wanted) {
			continue
		}
		proofs++
		for _, v := range []any{nil, int64(0), int64(1), int64(2), int64(3), int64(4)} {
			if holds(given, v) && !holds(wanted, v) {
				t.Fatalf("%s does not imply %s for %v", given, wanted, v)
			}
		}
	}
	if proofs < 1000 {
		t.Errorf("only %d proofs were found", proofs)
	}

	long := &planner.InList{Arg: x}
	for i := range int64(maxProofSteps) {
		long.List = append(long.List, number(i))
	}
	if Implies(long, call([]string{"is not null"}, x)) {
		t.Error("a proof has exceeded its bound")
	}
}
