package logical_test

import (
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestLeakproof(t *testing.T) {
	n, s := &logical.Column{Name: "n", DataType: catalog.Integer}, &logical.Column{Index: 1, Name: "s", DataType: catalog.Text}
	wide, one := &logical.Cast{Arg: n, DataType: catalog.BigInt}, plantest.Lit(1)
	for e, want := range map[logical.Expr]bool{
		plantest.Call("=", wide, &logical.Param{Ordinal: 1, DataType: catalog.BigInt}):          true,
		plantest.Call("or", plantest.Call("is null", n), plantest.In(s, "a")):                   true,
		plantest.Call("=", &logical.Cast{Arg: s, DataType: catalog.BigInt}, one):                false,
		plantest.Call("=", plantest.TypedCall(catalog.Text, "||", s, s), s):                     false,
		plantest.Call("=", wide, plantest.TypedCall(catalog.BigInt, "/", one, plantest.Lit(0))): false,
		plantest.Call("is null", plantest.TypedCall(catalog.Double, "random")):                  false,
		logical.Tolerate(plantest.Call("~", s, s)):                                              false,
	} {
		if got := logical.Leakproof(e); got != want {
			t.Errorf("Leakproof(%s) = %t", e, got)
		}
	}
}
