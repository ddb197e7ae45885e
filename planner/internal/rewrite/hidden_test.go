package rewrite

import (
	"testing"

	"skein/catalog"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

func TestHiddenColumns(t *testing.T) {
	table := &catalog.Table{ID: 1, Schema: "public", Name: "t", Columns: []catalog.Column{{Name: "a", Type: catalog.Text, Nullable: true}}}
	for ordinal, want := range map[int]bool{logical.TabletColumn - 1: false, logical.TabletColumn: true, logical.RowIDColumn: true, 0: true, 1: false} {
		if got := logical.ValidProjection(table, ordinal); got != want {
			t.Errorf("projection of %d: %t", ordinal, got)
		}
	}
	scan := &logical.Scan{Table: table, Projection: []int{0, logical.TabletColumn, logical.RowIDColumn}}
	schema := scan.Schema()
	for i, name := range []string{"a", logical.TabletName, logical.RowIDName} {
		if f := schema.Field(i); f.Name != name || f.Nullable != (i == 0) {
			t.Errorf("column %d is %v", i, f)
		}
	}
	if err := logical.ValidateLite(scan); err != nil {
		t.Error(err)
	}
	e := cost.Scan(table, scan.Projection, logical.TableStats{Rows: 10, Bytes: 1000})
	if e.Columns[2].Distinct != 10 {
		t.Errorf("%d different row ids of 10 rows", e.Columns[2].Distinct)
	}
	// What nothing reads goes, and what is read keeps its place.
	pruned := pruneColumns(&logical.Project{Input: scan, Exprs: []logical.Expr{logical.ColumnOf(schema, 2)}, Names: []string{"id"}})
	if got := pruned.(*logical.Project).Input.(*logical.Scan).Projection; len(got) != 1 || got[0] != logical.RowIDColumn {
		t.Errorf("the scan projects %v", got)
	}
}
