package cost

import (
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
)

func TestScanOfCountedChanges(t *testing.T) {
	table := &catalog.Table{Columns: []catalog.Column{{Name: "k", Type: catalog.BigInt}}}
	changes := table.At(2).ChangesSince(1)
	for _, c := range []struct{ stored, counted, want uint64 }{{1 << 20, 0, 1 << 20}, {1 << 20, 64, 64}, {8, 64, 64}, {0, 64, 64}} {
		changes.ChangeCount = int64(c.counted)
		e := Scan(changes, []int{0}, logical.TableStats{Rows: c.stored})
		joined := e.InnerJoin(Scan(table, []int{0}, logical.TableStats{Rows: c.stored}), []logical.JoinKey{{}}, nil)
		if e.Rows != c.want || e.Bytes != 8*c.want || joined.Rows != c.want {
			t.Errorf("%+v: %d rows of %d bytes, and %d after a join", c, e.Rows, e.Bytes, joined.Rows)
		}
	}
}
