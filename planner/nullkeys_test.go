package planner

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/planner/internal/plantest"
)

// TestRowsWithoutAKeyDoNotMeet repartitions two tables with NULL keys in half of their rows. The producers drop those
// rows if the join would, and otherwise spread them.
func TestRowsWithoutAKeyDoNotMeet(t *testing.T) {
	half := []ColumnStats{{Distinct: 1000}, {Distinct: 1000, Nulls: 500}}
	side := func(name string, tablets ...catalog.TabletID) plantest.Table {
		return plantest.Table{
			Name: name, Columns: []string{"id bigint", "ref bigint?"}, Hash: []string{"id"}, Tablets: tablets,
			Rows: 1000, Bytes: 100 * plantest.MiB, ColumnStats: half,
		}
	}
	const stay, anywhere, hashed = "stay", "go anywhere", "go by their hash"
	for _, c := range []struct {
		kind        JoinKind
		nullSafe    bool
		left, right string
	}{
		{InnerJoin, false, stay, stay},
		{InnerJoin, true, hashed, hashed},
		{SemiJoin, false, stay, stay},
		{LeftJoin, false, anywhere, stay},
		{RightJoin, false, stay, anywhere},
		{FullJoin, false, anywhere, anywhere},
		{AntiJoin, false, anywhere, stay},
	} {
		w := plantest.NewCatalog(t, side("l", 1, 2), side("r", 3, 4))
		l, r := w.Scan("l"), w.Scan("r")
		join := &Join{Kind: c.kind, Left: l, Right: r, On: plantest.Keys(l, r, "ref", "ref")}
		join.On[0].NullSafe = c.nullSafe
		plan := mustDistributeWith(t, w, join, Options{})
		for name, want := range map[string]string{"l": c.left, "r": c.right} {
			for _, f := range plan.Fragments {
				scan, ok := f.Operators[0].(*TabletScan)
				if !ok || scan.Table.Name != name {
					continue
				}
				got := hashed
				if slices.ContainsFunc(f.Operators, func(op Operator) bool { _, filters := op.(*FilterOp); return filters }) {
					got = stay
				} else if plan.ExchangesFrom(f.ID)[0].SpreadsNulls {
					got = anywhere
				}
				if got != want {
					t.Errorf("%s join, NULLs match %t: rows of %s without a key %s, expected that they %s", c.kind, c.nullSafe, name, got, want)
				}
			}
		}
	}
}
