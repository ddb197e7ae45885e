package planner

import (
	"maps"
	"testing"

	"github.com/cockroachdb/datadriven"

	"skein/planner/internal/plantest"
)

// TestGolden prints TPC-H-like trees and plans, and those with common tables. Commands: "lite" is the tree as
// bound, "optimize" the rewritten tree, "plan" the distributed plan of that,
// "stages" that plan as EXPLAIN shows it.
func TestGolden(t *testing.T) {
	datadriven.Walk(t, "testdata/golden", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var query string
			tablets := 3
			d.ScanArgs(t, "query", &query)
			if d.HasArg("tablets") {
				d.ScanArgs(t, "tablets", &tablets)
			}
			w := plantest.TPCH(t, tablets)
			queries := plantest.TPCHQueries(w)
			maps.Copy(queries, commonQueries(w))
			maps.Copy(queries, fileQueries(w))
			root, ok := queries[query]
			if !ok {
				t.Fatalf("no query %q", query)
			}
			if d.Cmd == "lite" {
				return ExplainLite(root)
			}
			optimized, err := Optimize(root, w)
			if err != nil {
				t.Fatal(err)
			}
			switch d.Cmd {
			case "stages":
				return ExplainStages(mustDistribute(t, w, optimized), ExplainOptions{Costs: true}).Text()
			case "optimize":
				return ExplainLite(optimized)
			case "plan":
				return Explain(mustDistribute(t, w, optimized))
			}
			t.Fatalf("unknown command %q", d.Cmd)
			return ""
		})
	})
}

func BenchmarkPlanQ5(b *testing.B) {
	w := plantest.TPCH(b, 3)
	root := plantest.TPCHQueries(w)["q5"]
	benchmarkPlan(b, w, root)
}

func BenchmarkPlanPoint(b *testing.B) {
	w := plantest.TPCH(b, 3)
	benchmarkPlan(b, w, plantest.TPCHQueries(w)["point"])
}

func benchmarkPlan(b *testing.B, w *plantest.Catalog, root Node) {
	for b.Loop() {
		optimized, err := Optimize(root, w)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := Distribute(Description{Root: optimized, Options: DefaultOptions()}, w, w); err != nil {
			b.Fatal(err)
		}
	}
}
