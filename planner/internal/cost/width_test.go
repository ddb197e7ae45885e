package cost

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestSentAndHashedBytes(t *testing.T) {
	const rows = 10_000
	w := plantest.NewCatalog(t, plantest.Table{
		Name: "t", Tablets: plantest.IDs(1), Rows: rows, Bytes: 40 * rows,
		Columns: []string{"id bigint", "tiny bigint", "price decimal(15,2)", "sold boolean", "flag text", "name text", "comment text"},
		ColumnStats: []logical.ColumnStats{
			{StoredBytes: rows, Min: int64(1), Max: int64(1 << 20)},
			{StoredBytes: rows, Min: int64(-100), Max: int64(100)},
			{StoredBytes: rows, Min: decimal128.FromI64(-5), Max: decimal128.FromI64(50_000)},
			{StoredBytes: rows / 8},
			{StoredBytes: rows / 4, Distinct: 3, Min: "closed", Max: "opened"},
			{StoredBytes: 4 * rows, Distinct: rows, Min: "Customer#000000001", Max: "Customer#000010000"},
			{StoredBytes: 30 * rows, Distinct: rows, Min: "a", Max: "z"},
		},
	})
	table := w.Tables["t"]
	stats := w.Stats[table.ID]
	for column, want := range [][2]uint64{{4, 8}, {1, 8}, {2, 8}, {1, 1}, {1, 10}, {22, 22}, {64, 64}} {
		e := Scan(table, []int{column}, stats)
		if got := [2]uint64{e.SentBytes() / rows, e.HashedBytes() / rows}; got != want {
			t.Errorf("%s: %v bytes a row sent and hashed, want %v", table.Columns[column].Name, got, want)
		}
	}
	scan := Scan(table, []int{0, 6}, stats)
	grouped := scan.Aggregate([]int{0}, []logical.AggCall{{Func: logical.AnyValue, Arg: 1, DataType: table.Columns[6].Type}})
	for name, c := range map[string]struct {
		e    Estimate
		want uint64
	}{
		"join":      {scan.InnerJoin(scan, []logical.JoinKey{{}}, nil), 136},
		"any_value": {grouped, 68},
		"union":     {Union([]Estimate{Scan(table, []int{1, 4}, stats), scan}), 68},
	} {
		if got := c.e.SentBytes() / c.e.Rows; got != c.want {
			t.Errorf("%s: %d bytes a row sent, want %d", name, got, c.want)
		}
	}

	// Admission counts Bytes, which the columns' sizes must not raise.
	stats.Columns = nil
	if plain := Scan(table, []int{0, 6}, stats); plain.Bytes != scan.Bytes || plain.SentBytes() != plain.Bytes {
		t.Errorf("without column statistics: %d bytes, %d sent; with them: %d bytes", plain.Bytes, plain.SentBytes(), scan.Bytes)
	}
}
