package planner

import (
	"fmt"
	"testing"

	"skein/catalog"
	"skein/planner/internal/plantest"
)

// TestFrequentKeysAreSpread joins a table in which half of the rows share a key, with one in which that key is rare or
// as frequent.
func TestFrequentKeysAreSpread(t *testing.T) {
	const rows = 1_000_000
	side := func(name, hash string, first catalog.TabletID, frequent int64, size uint64) plantest.Table {
		return plantest.Table{
			Name: name, Columns: []string{"id bigint", "ref bigint"}, Hash: []string{hash}, Tablets: plantest.IDs(first, first+1, first+2),
			Rows: rows, Bytes: size, ColumnStats: []ColumnStats{
				{Distinct: rows}, {Distinct: rows / 2, Frequent: []FrequentValue{{Value: frequent, Rows: rows / 2}}},
			},
		}
	}
	w := plantest.NewCatalog(t, side("l", "id", 1, 5, 100*plantest.MiB), side("r", "id", 4, 9, 100*plantest.MiB), side("same", "id", 7, 5, 100*plantest.MiB),
		side("placed", "ref", 10, 9, 8*plantest.MiB), side("wide", "ref", 13, 9, 1000*plantest.MiB))
	for name, c := range map[string]struct {
		kind        JoinKind
		right       string
		left, other string // the spread keys and the copied keys
	}{
		"each side has its own":          {InnerJoin, "r", "[5] [9]", "[9] [5]"},
		"right rows fill in":             {LeftJoin, "r", "[5] []", "[] [5]"},
		"left rows fill in":              {RightJoin, "r", "[] [9]", "[9] []"},
		"all rows are kept":              {FullJoin, "r", "[] []", "[] []"},
		"a match is enough":              {SemiJoin, "r", "[5] []", "[] [5]"},
		"copies would be as many":        {SemiJoin, "same", "[] []", "[] []"},
		"pairs are more than copies":     {InnerJoin, "same", "[5] []", "[] [5]"},
		"rows that would follow tables":  {LeftJoin, "placed", "[5] []", "[] [5]"},
		"tables that are costly to move": {LeftJoin, "wide", "[] []", "[] []"},
	} {
		l, r := w.Scan("l"), w.Scan(c.right)
		plan := mustDistributeWith(t, w, &Join{Kind: c.kind, Left: l, Right: r, On: plantest.Keys(l, r, "ref", "ref")}, Options{FrequentRows: 1})
		for _, f := range plan.Fragments {
			scan, ok := f.Operators[0].(*TabletScan)
			if !ok {
				continue
			}
			want := c.left
			if scan.Table.Name != "l" {
				want = c.other
			}
			exchanges := plan.ExchangesFrom(f.ID)
			spread, copied := FrequentKeys(exchanges)
			if got := fmt.Sprint(spread, copied); got != want {
				t.Errorf("%s: rows of %s go %q, want %q", name, scan.Table.Name, got, want)
			}
			for _, x := range exchanges[1:] {
				if len(x.Spread)+len(x.Copied) > 0 {
					t.Errorf("%s: exchange %d repeats the keys of another", name, x.ID)
				}
			}
		}
	}
}
