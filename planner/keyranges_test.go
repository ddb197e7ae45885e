package planner

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/base/keyrange"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/plantest"
)

// orderedTables are keyless, and have so many runs of their first column, which take turns among the tablets.
func orderedTables(t testing.TB, tablets int, runs [2]int64, rows [2]uint64) *plantest.Catalog {
	const keys = 1 << 40
	w := twoTables(t, [2]int{tablets, tablets}, rows)
	for k, name := range []string{"a", "b"} {
		table, byTablet := w.Tables[name], map[catalog.TabletID]keyrange.Runs{}
		table.Partitioning = catalog.Partitioning{Kind: catalog.Unpartitioned}
		for i := range runs[k] {
			id := table.Tablets[int(i)%tablets].ID
			byTablet[id] = append(byTablet[id], keyrange.Run{Low: i * keys / runs[k], High: (i + 1) * keys / runs[k], Rows: rows[k] / uint64(runs[k])})
		}
		w.Stats[table.ID].Columns[0].Runs = byTablet
	}
	return w
}

func usesKeyRanges(plan *Plan) bool {
	return slices.ContainsFunc(scansOf(plan), func(s *TabletScan) bool { return s.Keys != nil })
}

func TestOrderedTablesStayInPlace(t *testing.T) {
	w := orderedTables(t, 24, [2]int64{480, 120}, [2]uint64{48e7, 12e7})
	join := countOf(plantest.Join(w.Scan("a"), w.Scan("b"), "aid", "bid"))
	groups := countOf(&Aggregate{Input: w.Scan("a"), GroupBy: []int{0}})
	// Three workers have all replicas. Eight send the misplaced rows through a relay, and move the smaller table.
	expectPlan(t, planOn(t, w, evenCluster(w, 3), join), 4, 3, "colocated")
	expectPlan(t, planOn(t, w, evenCluster(w, 3), groups), 4, 3, "in ranges of aid")
	expectPlan(t, planOn(t, w, evenCluster(w, 8), join), 26, 8+16+64, "in ranges of aid")
	expectPlan(t, planOn(t, w, evenCluster(w, 8), groups), 18, 8+16, "in ranges of aid")
	expectPlan(t, planOn(t, w, evenCluster(w, 8), join, rules.KeyRanges), 25, 8+2*64, "repartition")
}

func TestKeyRangesSurviveUnevenLeaders(t *testing.T) {
	w := orderedTables(t, 3, [2]int64{30, 30}, [2]uint64{3e7, 3e7})
	cluster := evenCluster(w, 3)
	for _, state := range cluster { // The first worker leads all tablets.
		slices.Sort(state.Live)
		slices.Sort(state.CaughtUp)
	}
	expectPlan(t, planOn(t, w, cluster, countOf(&Aggregate{Input: w.Scan("a"), GroupBy: []int{0}})), 4, 3, "in ranges of aid")
}

func TestATableIsNotCutWhereOneWorkerWouldGetAllOfIt(t *testing.T) {
	w := orderedTables(t, 3, [2]int64{30, 30}, [2]uint64{3e7, 27e6})
	for _, runs := range w.Stats[w.Tables["b"].ID].Columns[0].Runs {
		for i, r := range runs {
			runs[i].Low, runs[i].High = r.Low/100, r.High/100
		}
	}
	expectPlan(t, planOn(t, w, evenCluster(w, 3), countOf(plantest.Join(w.Scan("a"), w.Scan("b"), "aid", "bid"))), 7, 12, "repartition")
}

func TestKeyRangesThatDoNotPayAreIgnored(t *testing.T) {
	for name, c := range map[string]struct {
		runs  int64
		added uint64 // rows of the first tablet that are in no run
	}{"too many ranges": {2 * maxKeyRanges, 0}, "many misplaced rows": {400, 3e7}} {
		w := orderedTables(t, 4, [2]int64{c.runs, 4}, [2]uint64{4e8, 4})
		cluster, first := evenCluster(w, 4), w.Tables["a"].Tablets[0].ID
		state := cluster[first]
		state.Rows += c.added
		cluster[first] = state
		if plan := planOn(t, w, cluster, countOf(&Aggregate{Input: w.Scan("a"), GroupBy: []int{0}})); usesKeyRanges(plan) {
			t.Errorf("%s:\n%s", name, Explain(plan))
		}
	}
}

// keyless hides the partitioning of the tables from the planner. The interpreter still divides their rows by it.
type keyless struct{ *plantest.Catalog }

func (keyless) Partitioning(*catalog.Table) (catalog.Partitioning, error) {
	return catalog.Partitioning{Kind: catalog.Unpartitioned}, nil
}

// The runs are drawn without a look at the rows, so most rows are misplaced.
func TestWrongKeyRangesKeepResults(t *testing.T) {
	defer threshold.Shrink()()
	ranged := 0
	for i := range 16 {
		checkRound(t, i, func(rt *rapid.T) {
			w, db := randomWorld(rt, t)
			for _, name := range []string{"a", "b", "c"} {
				table := w.Tables[name]
				stats := TableStats{Rows: 1e6 * rapid.Uint64Range(1, 9).Draw(rt, "rows")}
				for range table.Columns {
					c := ColumnStats{Distinct: stats.Rows, Runs: map[catalog.TabletID]keyrange.Runs{}}
					if i%4 > 1 { // Equal bounds let the smaller side stay.
						c.Min, c.Max = int64(0), int64(4)
					}
					for _, tablet := range table.Tablets {
						low := rapid.Int64Range(0, 4).Draw(rt, "low")
						c.Runs[tablet.ID] = keyrange.Runs{{Low: low, High: low + 1, Rows: 1}}
					}
					stats.Columns = append(stats.Columns, c)
				}
				w.Stats[table.ID] = stats
			}
			g := &generator{t: rt, w: w, nextID: 1, leaves: 4}
			root := g.node(4)
			if i%2 == 0 {
				root = g.with()
			}
			want, cluster := canonical(evalNode(root, db)), evenCluster(w, 3+i%3)
			root, err := Optimize(root, w)
			if err != nil {
				rt.Fatal(err)
			}
			plan, err := Distribute(Description{Root: root, Options: Options{KeyRanges: true, AwaitingRows: 1}, Cluster: cluster}, keyless{w}, w)
			if err == nil {
				err = ValidatePlan(plan)
			}
			if err != nil {
				rt.Fatalf("%v distributing\n%s", err, ExplainLite(root))
			}
			cluster.checkHosts(rt, plan)
			if got := canonical(evalPlan(t, plan, db)); got != want {
				rt.Fatalf("%s%s\nwant\n%s", Explain(plan), got, want)
			}
			if usesKeyRanges(plan) {
				ranged++
			}
		})
	}
	if ranged < 50 {
		t.Errorf("only %d plans have used key ranges", ranged)
	}
}

func TestFewRowsTakeFewStreams(t *testing.T) {
	w := twoTables(t, [2]int{8, 8}, [2]uint64{1e9, 800})
	join := countOf(plantest.Join(w.Scan("a"), w.Scan("b"), "ax", "bx"))
	expectPlan(t, planOn(t, w, evenCluster(w, 8), join), 18, 8+16, "broadcast")
	expectPlan(t, planOn(t, w, evenCluster(w, 8), join, rules.RelayExchanges), 17, 8+64, "broadcast")
}

func TestLongTextKeepsItsDictionaryInsteadOfARelay(t *testing.T) {
	const rows = 10_000
	for length, relayed := range map[int]bool{1: true, 100: false} {
		w := twoTables(t, [2]int{8, 8}, [2]uint64{1e9, rows})
		b, text := w.Tables["b"], strings.Repeat("x", length)
		b.Columns[1].Type = catalog.Text
		stats := w.Stats[b.ID].Columns
		stats[0].StoredBytes, stats[1] = 2*rows, ColumnStats{Distinct: 100, Width: 1, StoredBytes: rows, Min: text, Max: text}
		plan := planOn(t, w, evenCluster(w, 8), countOf(plantest.Join(w.Scan("a"), w.Scan("b"), "ax", "bid")))
		if relayed {
			expectPlan(t, plan, 18, 8+16, "broadcast")
		} else {
			expectPlan(t, plan, 17, 8+64, "broadcast")
		}
	}
}

func TestWorkersFollowTheWork(t *testing.T) {
	for rows, few := range map[uint64]bool{1e6: true, 1e8: false} {
		w := twoTables(t, [2]int{8, 8}, [2]uint64{rows, rows})
		cluster, workers := evenCluster(w, 8), map[catalog.NodeID]bool{}
		plan := planOn(t, w, cluster, countOf(plantest.Join(w.Scan("a"), w.Scan("b"), "ax", "bx")))
		cluster.checkHosts(t, plan)
		for _, f := range plan.Fragments {
			workers[f.Assignment.Node] = true
		}
		if text := Explain(plan); (len(workers)-1 < 8) != few || !strings.Contains(text, "repartition") {
			t.Errorf("%d rows take %d workers:\n%s", rows, len(workers)-1, text)
		}
	}
}
