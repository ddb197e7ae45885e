package rewrite

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// speculated lists the expressions that a plan computes early. None may lie below a barrier or above a join.
func speculated(t *testing.T, n logical.Node, hidden bool) (found []string) {
	for _, e := range logical.NodeExprs(n) {
		if arg := logical.ArgumentOf(logical.SpeculateFunc, e); arg != nil {
			found = append(found, arg.String())
		}
	}
	if len(found) > 0 && (hidden || hasNode(n, isJoin)) {
		t.Errorf("%v is in the wrong place", found)
	}
	_, isBarrier := n.(*logical.Barrier)
	for _, in := range n.Inputs() {
		found = append(found, speculated(t, in, hidden || isBarrier)...)
	}
	return found
}

func TestCostlyExpressionsMoveBeforeAJoin(t *testing.T) {
	w := salesWorld(t)
	join := plantest.Join(w.Scan("sales"), w.Scan("buyers"), "buyer", "key")
	guarded := plantest.Join(w.Scan("sales"), &logical.Barrier{Input: w.Scan("buyers")}, "buyer", "key")
	few := plantest.Join(plantest.Where(w.Scan("sales"), plantest.Call("=", plantest.Col(join, "buyer"), plantest.Lit(7))), w.Scan("buyers"), "id", "key")
	id, age := plantest.Col(join, "id"), plantest.Col(join, "age")
	number := func(op string, args ...logical.Expr) logical.Expr {
		return plantest.TypedCall(catalog.BigInt, op, args...)
	}
	ratio := number("/", plantest.Lit(100), age)
	drawn := &logical.Cast{Arg: plantest.TypedCall(catalog.Double, "random"), DataType: catalog.BigInt}
	for name, c := range map[string]struct {
		input      logical.Node
		expr, want logical.Expr
	}{
		"all of it":        {join, ratio, ratio},
		"a part":           {join, number("*", id, ratio), ratio},
		"a repeated part":  {join, number("+", number("*", id, ratio), ratio), ratio},
		"above a barrier":  {guarded, ratio, ratio},
		"behind a barrier": {&logical.Barrier{Input: join}, ratio, nil},
		"cheap":            {join, number("+", age, plantest.Lit(1)), nil},
		"the large table":  {join, number("/", plantest.Lit(100), id), nil},
		"volatile":         {join, number("/", drawn, age), nil},
		"few joined rows":  {few, ratio, nil},
	} {
		var want []string
		if c.want != nil {
			want = []string{c.want.String()}
		}
		if got := speculated(t, validPlan(t, plantest.Compute(c.input, "x", c.expr), w), false); !slices.Equal(got, want) {
			t.Errorf("%s: %v is computed early, want %v", name, got, want)
		}
	}
	w.Closed = compat.SpeculatedExpressions
	if got := speculated(t, validPlan(t, plantest.Compute(join, "x", ratio), w), false); got != nil {
		t.Errorf("%v is computed early while the gate is closed", got)
	}
}

func TestOnlyTheLengthOfEncodedBytesCanFail(t *testing.T) {
	bytes := &logical.Column{DataType: catalog.Bytea}
	if logical.CanFail(plantest.TypedCall(catalog.Integer, "length", bytes)) {
		t.Error("the length of bytes can fail")
	}
	if !logical.CanFail(plantest.TypedCall(catalog.Integer, "length", bytes, plantest.Lit("UTF8"))) {
		t.Error("the length in an encoding cannot fail")
	}
}
