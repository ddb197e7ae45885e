package sql_test

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/datadriven"

	"skein/catalog"
	"skein/planner"
	"skein/sql"
)

// tpchRows are the tables' sizes at scale factor 1, and tpchWidth their mean
// bytes per row.
var (
	tpchRows = map[string]uint64{
		"region": 5, "nation": 25, "part": 200_000, "supplier": 10_000, "partsupp": 800_000,
		"customer": 150_000, "orders": 1_500_000, "lineitem": 6_001_215,
	}
	tpchWidth = uint64(120)
)

// tpchCluster is the TPC-H tables spread over tablets by the first column of
// their key, nation and region whole.
type tpchCluster struct {
	*planner.CatalogLocator
	tables memoryCatalog
}

func (tpchCluster) Version() uint64 { return 1 }

func (tpchCluster) TableStats(t *catalog.Table) (planner.TableStats, error) {
	rows := tpchRows[t.Name]
	return planner.TableStats{Rows: rows, Bytes: rows * tpchWidth}, nil
}

// TestTPCHPlans shows what the TPC-H queries become, from their text: "optimize"
// the rewritten tree, "plan" the plan over so many tablets.
func TestTPCHPlans(t *testing.T) {
	datadriven.Walk(t, "testdata/plan", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			tablets := 2
			if d.HasArg("tablets") {
				d.ScanArgs(t, "tablets", &tablets)
			}
			cluster := newTPCHCluster(t, tablets)
			node := optimized(t, string(readTPCH(t, "queries/"+d.CmdArgs[0].String()+".sql")), cluster.tables, cluster)
			if d.Cmd == "optimize" {
				return planner.ExplainLite(node)
			}
			return planner.Explain(distributed(t, node, cluster))
		})
	})
}

// optimized is the tree of a query after the rewrites.
func optimized(t *testing.T, text string, tables memoryCatalog, metadata planner.Metadata) planner.Node {
	t.Helper()
	statements, err := sql.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	bound, err := sql.Bind(t.Context(), statements[0], tables, nil)
	if err != nil {
		t.Fatal(err)
	}
	node, err := planner.Optimize(bound.Statement.(*sql.Query).Node, metadata)
	if err != nil {
		t.Fatal(err)
	}
	return node
}

func distributed(t *testing.T, node planner.Node, cluster interface {
	planner.Locator
	planner.Metadata
}) *planner.Plan {
	t.Helper()
	plan, err := planner.Distribute(planner.Description{QueryID: "q", Root: node, Options: planner.DefaultOptions()}, cluster, cluster)
	if err != nil {
		t.Fatal(err)
	}
	if err := planner.ValidatePlan(plan); err != nil {
		t.Fatal(err)
	}
	return plan
}

// countedCluster knows how many values the columns have that tests group by.
type countedCluster struct{ tpchCluster }

var tpchDistinct = map[string]uint64{
	"l_partkey": 200_000, "l_suppkey": 10_000, "l_shipdate": 2_526, "l_returnflag": 3, "ps_partkey": 200_000, "ps_suppkey": 10_000,
	"o_custkey": 100_000, "o_orderdate": 2_406, "o_totalprice": 1_200_000, "c_nationkey": 25,
}

func (c countedCluster) TableStats(t *catalog.Table) (planner.TableStats, error) {
	stats, err := c.tpchCluster.TableStats(t)
	for _, column := range t.Columns {
		stats.Columns = append(stats.Columns, planner.ColumnStats{Distinct: tpchDistinct[column.Name]})
	}
	return stats, err
}

// TestGroupPlans shows where the groups of aggregates and the rows of set
// operations meet, over three tablets with column statistics.
func TestGroupPlans(t *testing.T) {
	datadriven.RunTest(t, "testdata/groups", func(t *testing.T, d *datadriven.TestData) string {
		cluster := countedCluster{newTPCHCluster(t, 3)}
		plan := distributed(t, optimized(t, d.Input, cluster.tables, cluster), cluster)
		return planner.ExplainStages(plan, planner.ExplainOptions{Costs: true}).Text()
	})
}

func newTPCHCluster(t *testing.T, tablets int) tpchCluster {
	t.Helper()
	var tables []*catalog.Table
	named := memoryCatalog{}
	next := catalog.TabletID(100)
	for _, name := range []string{"region", "nation", "part", "supplier", "partsupp", "customer", "orders", "lineitem"} {
		table := testCatalog(t)["public."+name]
		if table == nil {
			t.Fatalf("no table %q", name)
		}
		count := tablets
		if tpchRows[name] < 100 {
			count = 1
		}
		copied := *table
		copied.ID = catalog.TableID(next)
		copied.Tablets = nil
		for i := range count {
			copied.Tablets = append(copied.Tablets, catalog.Tablet{
				ID:        next + catalog.TabletID(i),
				BucketLow: uint32(i), BucketHigh: uint32(i + 1),
				Replicas: []catalog.Replica{{ID: 1, Node: catalog.NodeID(1)}},
			})
		}
		copied.Partitioning.Buckets = uint32(count)
		named["public."+name] = &copied
		tables = append(tables, &copied)
		next = next/100*100 + 100
	}
	return tpchCluster{planner.NewCatalogLocator(tables...), named}
}

// TestTPCHBinds binds all 22 queries.
func TestTPCHBinds(t *testing.T) {
	for n := 1; n <= 22; n++ {
		text := string(readTPCH(t, fmt.Sprintf("queries/q%02d.sql", n)))
		checkContract(t, text, mustBind(t, text))
	}
}
