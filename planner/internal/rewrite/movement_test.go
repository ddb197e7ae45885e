package rewrite

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/explain"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// sized is a catalog with so many workers.
type sized struct {
	*plantest.Catalog
	workers int
}

func (s sized) WorkerCount() int { return s.workers }

// measured describes a table of eight tablets. distinct has a count for each column, and text is 100 bytes long.
func measured(name string, rows uint64, columns []string, distinct ...uint64) plantest.Table {
	t := plantest.Table{Name: name, Columns: columns, Rows: rows, Bytes: 30 * rows, Tablets: plantest.IDs(1, 2, 3, 4, 5, 6, 7, 8)}
	for i, column := range columns {
		s := logical.ColumnStats{Distinct: distinct[i], StoredBytes: 50 * rows}
		if !strings.Contains(column, "text") {
			s.StoredBytes, s.Min, s.Max = 3*rows, int64(1), int64(distinct[i])
		}
		t.ColumnStats = append(t.ColumnStats, s)
	}
	return t
}

// shop has customers with a wide column, fewer orders, and twice as many lines as orders.
func shop(t *testing.T, change func(customers, orders, lines *plantest.Table)) *plantest.Catalog {
	customers := measured("customers", 1_000_000, []string{"c_id bigint", "c_class bigint", "c_note text"}, 1_000_000, 2, 1_000_000)
	orders := measured("orders", 600_000, []string{"o_id bigint", "o_customer bigint"}, 600_000, 600_000)
	lines := measured("lines", 1_200_000, []string{"l_order bigint", "l_price bigint"}, 600_000, 1_000_000)
	if change != nil {
		change(&customers, &orders, &lines)
	}
	return plantest.NewCatalog(t, customers, orders, lines)
}

func optimized(t *testing.T, root logical.Node, w *plantest.Catalog, workers int) logical.Node {
	t.Helper()
	n, err := Optimize(root, sized{w, workers})
	if err == nil {
		err = logical.ValidateLite(n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// joinedLast returns the table that is an input of the top join.
func joinedLast(n logical.Node) string {
	for len(n.Inputs()) == 1 {
		n = n.Inputs()[0]
	}
	for _, in := range n.Inputs() {
		in, _ = underProjection(in)
		if scan, ok := in.(*logical.Scan); ok {
			return scan.Table.Name
		}
	}
	return ""
}

func TestJoinOrderCountsMovement(t *testing.T) {
	byOrder := func(_, orders, lines *plantest.Table) {
		orders.Hash, lines.Hash, lines.Rows = []string{"o_id"}, []string{"l_order"}, 700_000
	}
	for name, c := range map[string]struct {
		workers int
		change  func(customers, orders, lines *plantest.Table)
		read    string
		last    string
	}{
		"one worker joins the fewest rows first": {1, nil, "c_note", "lines"},
		"a wide table is joined last":            {8, nil, "c_note", "customers"},
		"an unread column has no weight":         {8, nil, "c_class", "lines"},
		"tables hashed alike are joined first":   {8, byOrder, "c_class", "customers"},
		"one worker ignores the layout":          {1, byOrder, "c_class", "lines"},
		"one tablet each moves nothing": {8, func(customers, orders, lines *plantest.Table) {
			customers.Tablets, orders.Tablets, lines.Tablets = []catalog.TabletID{1}, []catalog.TabletID{2}, []catalog.TabletID{3}
		}, "c_note", "lines"},
	} {
		t.Run(name, func(t *testing.T) {
			w := shop(t, c.change)
			from := plantest.CrossJoin(w.Scan("customers"), w.Scan("orders"), w.Scan("lines"))
			joined := plantest.Where(from, plantest.Eq(from, "c_id", "o_customer"), plantest.Eq(from, "o_id", "l_order"))
			n := optimized(t, logical.SelectColumns(joined, plantest.Ordinals(joined, c.read, "l_price")), w, c.workers)
			if got := joinedLast(n); got != c.last {
				t.Errorf("%s is joined last, want %s:\n%s", got, c.last, explain.ExplainLite(n))
			}
		})
	}
}
