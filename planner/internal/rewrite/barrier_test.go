package rewrite

import (
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// divides is a condition that fails where a column is 0.
func divides(n logical.Node, column string) logical.Expr {
	return plantest.Call(">", plantest.TypedCall(catalog.BigInt, "/", plantest.Lit(1), plantest.Col(n, column)), plantest.Lit(0))
}

func equals(n logical.Node, column string, value int) logical.Expr {
	return plantest.Call("=", plantest.Col(n, column), plantest.Lit(value))
}

func TestOnlyLeakproofConditionsPassABarrier(t *testing.T) {
	w := plantest.ABC(t)
	a, b := w.Scan("a"), w.Scan("b", "b1")
	members := &logical.Barrier{Input: &logical.Join{Kind: logical.SemiJoin, Left: a, Right: b, On: plantest.Keys(a, b, "a2", "b1")}}
	checkOptimized(t, w, plantest.Where(members, divides(a, "a3"), equals(a, "a1", 7)),
		"Filter 1 / a3 > 0",
		"  Barrier",
		"    Join semi on a2 = b1",
		"      Scan a [a1, a2, a3] where a1 = 7",
		"      Scan b [b1]")

	// Below the barrier, the comparison would compute the quotient.
	computed := &logical.Barrier{Input: plantest.Compute(members.Input, "q", plantest.TypedCall(catalog.BigInt, "/", plantest.Lit(1), plantest.Col(a, "a3")))}
	checkOptimized(t, w, plantest.Where(computed, equals(computed, "q", 1)),
		"Filter q = 1",
		"  Barrier",
		"    Project [1 / a3 as q]",
		"      Join semi on a2 = b1",
		"        Scan a [a2, a3]",
		"        Scan b [b1]")
}

func TestABarrierOverAScanOrdersItsConditions(t *testing.T) {
	w := plantest.ABC(t)
	a := w.Scan("a")
	view := &logical.Barrier{Input: plantest.Where(a, equals(a, "a2", 1))}
	checkOptimized(t, w, plantest.Where(view, divides(a, "a3"), equals(a, "a1", 7)),
		"Scan a [a1, a2, a3] where a2 = 1 and a1 = 7 and 1 / a3 > 0")
}

func TestJoinsCopyTheComparisonsOfAScan(t *testing.T) {
	w := plantest.ABC(t)
	a, b := w.Scan("a", "a2"), w.Scan("b", "b1")
	join := &logical.Join{Kind: logical.LeftJoin, Left: plantest.WithFilter(a, equals(a, "a2", 1)), Right: b, On: plantest.Keys(a, b, "a2", "b1")}
	checkOptimized(t, w, join,
		"Join left on a2 = b1",
		"  Scan a [a2] where a2 = 1",
		"  Scan b [b1] where b1 = 1")
}
