package planner

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/plantest"
)

type oneWorker struct{ *plantest.Catalog }

func (oneWorker) WorkerCount() int { return 1 }

type manyWorkers struct{ *plantest.Catalog }

func (manyWorkers) WorkerCount() int { return 50 }

func groupedTable(t *testing.T) *plantest.Catalog {
	return plantest.NewCatalog(t, plantest.Table{
		Name: "t", Columns: []string{"id bigint", "two bigint", "few bigint", "many bigint"}, Hash: []string{"id"}, Tablets: plantest.IDs(1), Rows: 1e6, Bytes: 32e6,
		ColumnStats: []ColumnStats{{Distinct: 1e6}, {Distinct: 2}, {Distinct: 100}, {Distinct: 2e5}},
	})
}

func TestEnoughGroupsListTheirDistinctValues(t *testing.T) {
	w := groupedTable(t)
	for _, c := range []struct {
		metadata   Metadata
		key, value string
		split      bool
	}{{oneWorker{w}, "few", "many", false}, {w, "few", "many", false}, {manyWorkers{w}, "few", "many", true}, {oneWorker{w}, "two", "many", true}, {oneWorker{w}, "few", "two", true}} {
		in := w.Scan("t")
		count := AggCall{Func: Count, Arg: plantest.Ordinal(in, c.value), Distinct: true, DataType: catalog.BigInt, Name: "n"}
		root, err := Optimize(&Aggregate{Input: in, GroupBy: plantest.Ordinals(in, c.key), Calls: []AggCall{count}}, c.metadata)
		if err != nil {
			t.Fatal(err)
		}
		if got := ExplainLite(root); (strings.Count(got, "Aggregate") == 2) != c.split {
			t.Errorf("distinct %s by %s with %T:\n%s", c.value, c.key, c.metadata, got)
		}
	}
}

func TestLargeStatesOfManyGroupsAreSkipped(t *testing.T) {
	w := groupedTable(t)
	for key, complete := range map[string]bool{"few": false, "many": true} {
		in := w.Scan("t")
		calls := []AggCall{{Func: "var_pop", DataType: catalog.Double, Name: "v"}}
		plan := mustDistribute(t, w, &Aggregate{Input: in, GroupBy: plantest.Ordinals(in, key), Calls: calls})
		if got := shape(plan.Fragments[0]); strings.Contains(got, "complete") != complete {
			t.Errorf("by %s: the first fragment is %s", key, got)
		}
	}
}

func TestAnAggregateReceivesOnlyItsColumns(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.Table{
		Name: "t", Columns: []string{"id bigint", "k bigint", "other bigint", "v bigint"}, Hash: []string{"id"}, Tablets: plantest.IDs(1, 2, 3), Rows: 1e6, Bytes: 32e6,
	})
	count := AggCall{Func: Count, Arg: 3, Distinct: true, DataType: catalog.BigInt, Name: "n"}
	root := &Aggregate{Input: w.Scan("t"), GroupBy: []int{1}, Calls: []AggCall{count}}
	plan, err := Distribute(Description{Root: root, Options: DefaultOptions(), Cluster: evenCluster(w, 3)}, w, w)
	if err != nil {
		t.Fatal(err)
	}
	text := Explain(plan)
	if !strings.Contains(text, "[count(distinct v)] by k") {
		t.Errorf("the aggregate has other columns:\n%s", text)
	}
	for _, e := range plan.Exchanges {
		if e.Schema.NumFields() != 2 {
			t.Fatalf("an exchange carries %s:\n%s", e.Schema, text)
		}
	}
}
