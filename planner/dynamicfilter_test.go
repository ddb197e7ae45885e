package planner

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// perPart groups the lines by part, and is partitioned differently from the parts.
func perPart(w *plantest.Catalog) Node {
	l := w.Scan("lineitem")
	return &Aggregate{Input: l, GroupBy: plantest.Ordinals(l, "l_partkey"), Calls: []AggCall{plantest.CountStar()}}
}

// fewParts are the parts of one brand in one container.
func fewParts(w *plantest.Catalog) Node {
	p := w.Scan("part")
	return logical.SelectColumns(plantest.Where(p, plantest.Call("=", plantest.Col(p, "p_brand"), plantest.Lit("Brand#23")), plantest.Call("=", plantest.Col(p, "p_container"), plantest.Lit("MED BOX"))), []int{0})
}

// busySuppliers takes as long as all that it might be joined with.
func busySuppliers(w *plantest.Catalog) Node {
	l := w.Scan("lineitem")
	lines := &Aggregate{Input: l, GroupBy: plantest.Ordinals(l, "l_suppkey"), Calls: []AggCall{plantest.CountStar()}}
	return logical.SelectColumns(plantest.Where(lines, plantest.Call("=", plantest.Col(lines, "count"), plantest.Lit(1))), []int{0})
}

// TestProducersAwaitTheKeysOfSmallSides checks which joins make their probe side wait for a dynamic filter.
func TestProducersAwaitTheKeysOfSmallSides(t *testing.T) {
	w := plantest.TPCH(t, 3)
	lines := w.Tables["lineitem"]
	known := w.Stats[lines.ID]
	known.Columns = make([]ColumnStats, len(lines.Columns))
	known.Columns[lines.Column("l_partkey")].Distinct = 200_000
	w.Stats[lines.ID] = known
	joined := func(kind JoinKind, left, right Node, pairs ...string) Node {
		return &Join{Kind: kind, Left: left, Right: right, On: plantest.Keys(left, right, pairs...)}
	}
	customers := w.Scan("customer")
	orders := w.Scan("orders")
	orderCounts := &Aggregate{Input: orders, GroupBy: plantest.Ordinals(orders, "o_custkey"), Calls: []AggCall{plantest.CountStar()}}
	best := &Sort{Input: customers, Keys: []SortKey{{Column: plantest.Ordinal(customers, "c_acctbal")}}, Limit: 10}
	nullSafe := joined(InnerJoin, fewParts(w), perPart(w), "p_partkey", "l_partkey").(*Join)
	nullSafe.On[0].NullSafe = true
	for name, c := range map[string]struct {
		root    Node
		options Options
		awaits  bool
	}{
		"a few parts and the groups of all": {root: joined(InnerJoin, fewParts(w), perPart(w), "p_partkey", "l_partkey"), awaits: true},
		"the other way round":               {root: joined(SemiJoin, perPart(w), fewParts(w), "l_partkey", "p_partkey"), awaits: true},
		"for the gateway": {root: joined(InnerJoin, best, orders, "c_custkey", "o_custkey"), awaits: true,
			options: Options{BroadcastThreshold: 1 << 40, AwaitingRows: 1}},
		"all parts":              {root: joined(InnerJoin, w.Scan("part"), perPart(w), "p_partkey", "l_partkey")},
		"groups that stay":       {root: joined(LeftJoin, perPart(w), fewParts(w), "l_partkey", "p_partkey")},
		"NULLs that match":       {root: nullSafe},
		"a side that takes long": {root: joined(InnerJoin, busySuppliers(w), orderCounts, "l_suppkey", "o_custkey")},
		"a plain scan":           {root: joined(InnerJoin, busySuppliers(w), orders, "l_suppkey", "o_custkey"), awaits: true},
		"nobody may wait":        {root: joined(InnerJoin, fewParts(w), perPart(w), "p_partkey", "l_partkey"), options: Options{GatheredRows: 1}},
		"more rows than there are": {root: joined(InnerJoin, fewParts(w), perPart(w), "p_partkey", "l_partkey"),
			options: Options{GatheredRows: 1, AwaitingRows: 1 << 40}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.options == (Options{}) {
				c.options = DefaultOptions()
				c.options.BroadcastThreshold = 0
			}
			plan := mustDistributeWith(t, w, c.root, c.options)
			var waiting []string
			for _, x := range plan.Exchanges {
				scan, ok := plan.Fragments[x.Producer].Operators[0].(*TabletScan)
				if ok && x.AwaitsKeys && !slices.Contains(waiting, scan.Table.Name) {
					waiting = append(waiting, scan.Table.Name)
				}
			}
			if len(waiting) > 1 || (len(waiting) == 1) != c.awaits || slices.Contains(waiting, "part") {
				t.Errorf("keys are awaited by %v in\n%s", waiting, Explain(plan))
			}
		})
	}
}

// TestDropsUnmatched compares with what the kinds of joins keep.
func TestDropsUnmatched(t *testing.T) {
	for kind, want := range map[JoinKind][2]bool{ // with the left side stored, with the right one
		InnerJoin: {true, true}, SemiJoin: {true, true}, LeftJoin: {true, false}, RightJoin: {false, true}, FullJoin: {},
		AntiJoin: {true, false}, SingleJoin: {true, false}, MarkJoin: {},
	} {
		if got := [2]bool{kind.DropsUnmatched(BuildLeft), kind.DropsUnmatched(BuildRight)}; got != want {
			t.Errorf("%s joins: %v", kind, got)
		}
	}
	if HasKeySets(catalog.Text) || !HasKeySets(catalog.BigInt) || !HasKeySets(catalog.PhysicalType(catalog.Decimal(12, 2))) {
		t.Error("the types with sets of keys are wrong")
	}
}

// TestColumnsAreFollowedThroughJoins joins two inputs of two columns on their first.
func TestColumnsAreFollowedThroughJoins(t *testing.T) {
	columns := func(n int) *arrow.Schema {
		return arrow.NewSchema(slices.Repeat([]arrow.Field{{Type: catalog.BigInt}}, n), nil)
	}
	for _, c := range []struct {
		join HashJoin
		want []string // by output column: the inputs' columns that it reaches
	}{
		{HashJoin{Kind: InnerJoin, Build: BuildRight}, []string{"left0 right0 built ", "left1 ", "right0 built ", "right1 built "}},
		{HashJoin{Kind: InnerJoin, Build: BuildLeft}, []string{"left0 built ", "left1 built ", "right0 left0 built ", "right1 "}},
		{HashJoin{Kind: LeftJoin, Build: BuildRight}, []string{"left0 ", "left1 ", "", ""}},
		{HashJoin{Kind: MarkJoin, Build: BuildRight}, []string{"left0 ", "left1 ", ""}},
		{HashJoin{Kind: SemiJoin, Build: BuildLeft}, []string{"left0 built ", "left1 built "}},
	} {
		c.join.On, c.join.Schema = []JoinKey{{}}, columns(len(c.want))
		ops := []Operator{&ExchangeSource{Schema: columns(2)}, &ExchangeSource{Input: 1, Schema: columns(2)}, &c.join}
		streams := streamsOf(&Fragment{Operators: ops, OperatorRows: make([]uint64, 3)})
		for column, want := range c.want {
			got := ""
			streams[2].trace(column, false, func(s *stream, column int, built bool) {
				got += fmt.Sprintf("%s%d %s", []string{"left", "right"}[s.at], column, map[bool]string{true: "built "}[built])
			})
			if got != want {
				t.Errorf("%s join with the %s side stored: column %d reaches %q, want %q", c.join.Kind, c.join.Build, column, got, want)
			}
		}
	}
}

// The keys of a few parts pass the build side of a join, and the exchanges below that.
func TestKeysAreAwaitedBelowBuildSides(t *testing.T) {
	w := plantest.TPCH(t, 3)
	options := DefaultOptions()
	options.BroadcastThreshold = 0
	lines, groups := w.Scan("lineitem"), perPart(w)
	inner := &Join{Kind: InnerJoin, Left: lines, Right: groups, On: plantest.Keys(lines, groups, "l_partkey", "l_partkey")}
	parts := fewParts(w)
	root := &Join{Kind: SemiJoin, Left: inner, Right: parts, On: []JoinKey{{Left: plantest.Ordinal(lines, "l_partkey")}}}
	for _, known := range []bool{false, true} {
		plan := planOn(t, w, evenCluster(w, 3), root, rules.BroadcastJoin)
		if !known {
			plan = mustDistributeWith(t, w, root, options)
		}
		awaits := slices.ContainsFunc(plan.Exchanges, func(x *Exchange) bool {
			return x.AwaitsKeys && slices.ContainsFunc(plan.Fragments[x.Producer].Operators, func(op Operator) bool {
				_, groups := op.(*PartialAggregate)
				return groups
			})
		})
		if awaits != known {
			t.Errorf("with a known cluster %t: the groups await keys %t in\n%s", known, awaits, Explain(plan))
		}
	}
}
