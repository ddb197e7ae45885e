package cluster

import (
	"reflect"
	"testing"

	"skein/catalog"
	"skein/planner"
)

func TestHistoricalColumnsFollowIDs(t *testing.T) {
	past := &catalog.Table{Columns: []catalog.Column{{ID: 1, Type: catalog.Text}, {ID: 2, Type: catalog.BigInt}}}
	stored := &catalog.Table{Columns: past.Columns[1:]}
	now := planner.TableStats{Rows: 100, Columns: []planner.ColumnStats{{Distinct: 7, Nulls: 10, Max: int64(9)}}}
	for name, c := range map[string]struct {
		table *catalog.Table
		rows  uint64
		want  planner.ColumnStats
	}{
		"no history":     {past, 100, now.Columns[0]},
		"mostly history": {past, 1000, planner.ColumnStats{Distinct: 70, Nulls: 100}},
		"changes":        {past.ChangesSince(1), 100, planner.ColumnStats{Distinct: 7, Nulls: 10}},
	} {
		if got := historicalColumns(c.table, c.rows, stored, now); !reflect.DeepEqual(got, []planner.ColumnStats{{}, c.want}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
