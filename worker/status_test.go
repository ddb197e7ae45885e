package worker_test

import (
	"testing"

	"skein/catalog"
)

// Of 10,000 rows each of ten groups has a tenth, and ids are all different.
func TestStatusTellsFrequentValues(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	table := c.createTable("t", []int{0}, 0)
	n.mustWrite(table, 0, "a", 0, 10_000)
	status, err := n.conn.Status(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	columns := status.Tablets[0].Columns
	if len(columns[0].Frequent) != 0 || len(columns[1].Frequent) != 10 {
		t.Fatalf("frequent values of ids %v, of groups %v", columns[0].Frequent, columns[1].Frequent)
	}
	for _, f := range columns[1].Frequent {
		group, ok := catalog.KeyValue(catalog.Integer, f.Key).(int64)
		if !ok || group < 0 || group > 9 || f.Rows < 600 || f.Rows > 1500 {
			t.Errorf("group %v has %d rows", group, f.Rows)
		}
	}
}
