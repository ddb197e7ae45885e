package planner

import (
	"fmt"
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// strategies lists the joins of a plan in fragment order, once per fragment.
func strategies(p *Plan) []JoinStrategy {
	var out []JoinStrategy
	for _, f := range p.Fragments {
		for _, op := range f.Operators {
			if j, ok := op.(*HashJoin); ok {
				out = append(out, j.Strategy)
			}
		}
	}
	return out
}

func colocationWorld(t *testing.T) *plantest.Catalog {
	big := uint64(64 * plantest.MiB)
	return plantest.NewCatalog(t,
		plantest.Table{Name: "o", Columns: []string{"ok bigint", "ck bigint", "od bigint"}, Hash: []string{"ok"}, Tablets: plantest.IDs(11, 12), Rows: 1000, Bytes: big},
		plantest.Table{Name: "l", Columns: []string{"lk bigint", "pk bigint", "q bigint"}, Hash: []string{"lk"}, Tablets: plantest.IDs(21, 22), Rows: 4000, Bytes: 4 * big},
		plantest.Table{Name: "x", Columns: []string{"xk bigint", "xv bigint"}, Hash: []string{"xk"}, Tablets: plantest.IDs(31, 32), Rows: 500, Bytes: big},
		plantest.Table{Name: "wide", Columns: []string{"k1 bigint", "k2 bigint"}, Hash: []string{"k1", "k2"}, Tablets: plantest.IDs(41, 42), Rows: 500, Bytes: big},
		plantest.Table{Name: "wide2", Columns: []string{"j1 bigint", "j2 bigint"}, Hash: []string{"j1", "j2"}, Tablets: plantest.IDs(51, 52), Rows: 500, Bytes: big},
		plantest.Table{Name: "small", Columns: []string{"k integer"}, Hash: []string{"k"}, Tablets: plantest.IDs(61, 62), Rows: 500, Bytes: big},
		plantest.Table{Name: "three", Columns: []string{"tk bigint"}, Hash: []string{"tk"}, Tablets: plantest.IDs(71, 72, 73), Rows: 500, Bytes: big},
		plantest.Table{Name: "one", Columns: []string{"u bigint"}, Tablets: plantest.IDs(81), Rows: 500, Bytes: big},
		plantest.Table{Name: "other", Columns: []string{"z bigint"}, Tablets: plantest.IDs(91), Rows: 500, Bytes: big},
	)
}

func TestColocation(t *testing.T) {
	w := colocationWorld(t)
	project := func(n Node, columns ...int) Node { return logical.SelectColumns(n, columns) }
	for _, c := range []struct {
		name  string
		root  Node
		apart [][2]catalog.TabletID
		want  JoinStrategy
	}{
		{name: "same ranges, partition columns paired", root: plantest.Join(w.Scan("o"), w.Scan("l"), "ok", "lk"), want: Colocated},
		{name: "further keys do no harm", root: plantest.Join(w.Scan("o"), w.Scan("l"), "od", "q", "ok", "lk"), want: Colocated},
		{name: "another key", root: plantest.Join(w.Scan("o"), w.Scan("l"), "ck", "lk"), want: Repartition},
		{name: "no common worker", root: plantest.Join(w.Scan("o"), w.Scan("l"), "ok", "lk"), apart: [][2]catalog.TabletID{{12, 22}}, want: Repartition},
		{name: "both partition columns", root: plantest.Join(w.Scan("wide"), w.Scan("wide2"), "k1", "j1", "k2", "j2"), want: Colocated},
		{name: "crossed partition columns", root: plantest.Join(w.Scan("wide"), w.Scan("wide2"), "k1", "j2", "k2", "j1"), want: Repartition},
		{name: "one of two partition columns", root: plantest.Join(w.Scan("wide"), w.Scan("wide2"), "k1", "j1"), want: Repartition},
		{name: "another number of tablets", root: plantest.Join(w.Scan("o"), w.Scan("three"), "ok", "tk"), want: Repartition},
		{name: "single tablets on one worker", root: plantest.Join(w.Scan("one"), w.Scan("other"), "u", "z"), want: Colocated},
		{name: "single tablets apart", root: plantest.Join(w.Scan("one"), w.Scan("other"), "u", "z"), apart: [][2]catalog.TabletID{{81, 91}}, want: Repartition},
		{name: "through filter and projection", want: Colocated,
			root: plantest.Join(&Filter{Input: project(w.Scan("o"), 2, 0), Predicate: plantest.Lit(true)}, project(w.Scan("l"), 1, 0), "ok", "lk")},
		{name: "partition column projected away", root: plantest.Join(project(w.Scan("o"), 1), w.Scan("l"), "ck", "lk"), want: Repartition},
		{name: "scan without the partition column", root: plantest.Join(w.Scan("o", "ck"), w.Scan("l"), "ck", "lk"), want: Repartition},
	} {
		t.Run(c.name, func(t *testing.T) {
			w.Apart = make(map[[2]catalog.TabletID]bool)
			for _, pair := range c.apart {
				w.Apart[pair] = true
			}
			plan := mustDistribute(t, w, c.root)
			got := strategies(plan)
			if len(got) == 0 || got[0] != c.want {
				t.Errorf("%v, want %s\n%s", got, c.want, Explain(plan))
			}
		})
	}
}

func TestChainsStayColocated(t *testing.T) {
	w := colocationWorld(t)
	for _, c := range []struct {
		name string
		root Node
	}{
		{"on the left key", plantest.Join(plantest.Join(w.Scan("o"), w.Scan("l"), "ok", "lk"), w.Scan("x"), "ok", "xk")},
		{"on the right key", plantest.Join(plantest.Join(w.Scan("o"), w.Scan("l"), "ok", "lk"), w.Scan("x"), "lk", "xk")},
		{"from the right", plantest.Join(w.Scan("x"), plantest.Join(w.Scan("o"), w.Scan("l"), "ok", "lk"), "xk", "lk")},
		{"when only the right key is kept", plantest.Join(logical.SelectColumns(plantest.Join(w.Scan("o"), w.Scan("l"), "ok", "lk"), []int{3, 4}), w.Scan("x"), "lk", "xk")},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := mustDistribute(t, w, c.root)
			if got := fmt.Sprint(strategies(plan)); got != "[colocated colocated colocated colocated]" {
				t.Errorf("%s\n%s", got, Explain(plan))
			}
			if len(plan.Fragments) != 3 || len(plan.Fragments[0].Tablets()) != 3 {
				t.Error(Explain(plan))
			}
		})
	}
}

func TestBroadcastKeepsThePlacementOfTheLargeSide(t *testing.T) {
	w := colocationWorld(t)
	w.Stats[w.Tables["x"].ID] = TableStats{Rows: 10, Bytes: 1000}
	first := plantest.Join(w.Scan("x"), w.Scan("o"), "xv", "ck")
	plan := mustDistribute(t, w, plantest.Join(w.Scan("l"), first, "lk", "ok"))
	if got := fmt.Sprint(strategies(plan)); got != "[broadcast colocated broadcast colocated]" {
		t.Errorf("%s\n%s", got, Explain(plan))
	}
	want := "scan l, source 0, source 0, scan o, broadcast join build left, colocated join build right, sink"
	if got := shape(plan.Fragments[0]); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestColocationNeedsOneCommonWorker(t *testing.T) {
	w := colocationWorld(t)
	// Every two of the three tablets share a worker, but no worker has all.
	hosts := map[string][]catalog.NodeID{"o": {1, 2}, "l": {2, 3}, "x": {1, 3}}
	for name, nodes := range hosts {
		for i := range w.Tables[name].Tablets {
			for _, n := range nodes {
				w.Tables[name].Tablets[i].Replicas = append(w.Tables[name].Tablets[i].Replicas, catalog.Replica{Node: n})
			}
		}
	}
	plan := mustDistribute(t, w, plantest.Join(plantest.Join(w.Scan("o"), w.Scan("l"), "ok", "lk"), w.Scan("x"), "ok", "xk"))
	if got := strategies(plan); got[0] != Colocated || got[len(got)-1] != Repartition {
		t.Errorf("%v\n%s", got, Explain(plan))
	}
}

func TestSelfJoinOnThePartitionColumn(t *testing.T) {
	w := colocationWorld(t)
	plan := mustDistribute(t, w, plantest.Join(w.Scan("o"), w.Scan("o"), "ok", "ok"))
	if got := fmt.Sprint(strategies(plan)); got != "[colocated colocated]" {
		t.Error(Explain(plan))
	}
	if got := plan.Fragments[0].Tablets(); len(got) != 1 {
		t.Errorf("scans tablets %v", got)
	}
}

func TestRepartitionedStageFusedWithASingleScanRunsAtTheScan(t *testing.T) {
	w := plantest.NewCatalog(t, append(pair(plantest.IDs(1), plantest.IDs(2), 64*plantest.MiB, 64*plantest.MiB),
		plantest.Table{Name: "s", Columns: []string{"c bigint"}, Tablets: plantest.IDs(9), Rows: 5, Bytes: 64 * plantest.MiB})...)
	w.Apart = map[[2]catalog.TabletID]bool{{1, 2}: true, {1, 9}: true}
	plan := mustDistribute(t, w, plantest.Join(plantest.Join(w.Scan("l"), w.Scan("r"), "x", "y"), w.Scan("s"), "x", "c"))
	if got := fmt.Sprint(strategies(plan)); got != "[repartition colocated]" {
		t.Fatal(Explain(plan))
	}
	if f := plan.Fragments[2]; f.Assignment.Tablet != 9 || len(f.Tablets()) != 1 {
		t.Error(Explain(plan))
	}
}
