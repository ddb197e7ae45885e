package rewrite

import (
	"strings"
	"testing"

	"skein/planner/internal/explain"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestGroupKeysThatOthersDetermine(t *testing.T) {
	w := plantest.ABC(t)
	a, b := w.Scan("a", "a1", "a2", "a3"), w.Scan("b", "b1", "b2")
	inner := plantest.Join(a, b, "a2", "b1")
	outer := &logical.Join{Kind: logical.LeftJoin, Left: a, Right: b, On: inner.On}
	shifted := plantest.Compute(w.Scan("b", "b1", "b2"), "next", plantest.TypedCall(b.Schema().Field(0).Type, "coalesce", plantest.Col(b, "b2"), plantest.Lit(1)), "b1", "b2")
	nullExtended := &logical.Join{Kind: logical.LeftJoin, Left: a, Right: shifted, On: inner.On}
	group := func(in logical.Node, columns ...string) logical.Node {
		return &logical.Aggregate{Input: in, GroupBy: plantest.Ordinals(in, columns...), Calls: []logical.AggCall{plantest.CountStar()}}
	}
	for name, c := range map[string]struct {
		root logical.Node
		want string // the aggregate
	}{
		"key":                       {group(a, "a1", "a3"), "Aggregate [any_value(a3), count(*)] by a1"},
		"key last":                  {group(a, "a2", "a1"), "Aggregate [any_value(a2), count(*)] by a1"},
		"no key":                    {group(a, "a2", "a3"), "Aggregate [count(*)] by a2, a3"},
		"equal by a join":           {group(inner, "a2", "b1", "b2"), "Aggregate [any_value(b1), any_value(b2), count(*)] by a2"},
		"through another table":     {group(inner, "a1", "b2"), "Aggregate [any_value(b2), count(*)] by a1"},
		"outer joins equate not":    {group(outer, "a2", "b1"), "Aggregate [count(*)] by a2, b1"},
		"key of the filled-in side": {group(outer, "b1", "b2"), "Aggregate [any_value(b2), count(*)] by b1"},
		"filled-in rows are NULL":   {group(nullExtended, "b2", "next"), "Aggregate [count(*)] by b2, next"},
		"an expression of another":  {group(shifted, "b2", "next"), "Aggregate [count(*)] by b2"},
	} {
		t.Run(name, func(t *testing.T) {
			n, err := Optimize(c.root, w)
			if err != nil {
				t.Fatal(err)
			}
			for {
				p, ok := n.(*logical.Project)
				if !ok {
					break
				}
				n = p.Input
			}
			agg, ok := n.(*logical.Aggregate)
			if !ok {
				t.Fatalf("no aggregate in\n%s", explain.ExplainLite(n))
			}
			if got, _, _ := strings.Cut(explain.ExplainLite(agg), "\n"); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
