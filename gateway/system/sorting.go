package system

import (
	"slices"

	"skein/catalog"
	"skein/sql/bind"
)

// sortedness says how far compaction has sorted some rows.
type sortedness struct {
	rows, sorted uint64
	runs         int
}

func (s sortedness) fraction() float64 {
	if s.sorted >= s.rows {
		return 1
	}
	return float64(s.sorted) / float64(s.rows)
}

// setSorting fills the columns of skein.tables that describe a sort key.
func setSorting(s *State, r *rows, t *catalog.Table) {
	if !t.HasSortKey() {
		return
	}
	if r.set("sort_key", bind.FormatSortKey(t)); hidesRows(s, t) {
		return
	}
	var total sortedness
	for i := range t.Tablets {
		tablet, known := leastSorted(s, t, &t.Tablets[i])
		if !known {
			return
		}
		total = sortedness{total.rows + tablet.rows, total.sorted + tablet.sorted, total.runs + tablet.runs}
	}
	r.set("sorted_fraction", total.fraction()).set("sorted_runs", total.runs)
}

// leastSorted describes the replica with the most work left, because each replica sorts by itself and any may be read.
// It reports false if no replica has answered.
func leastSorted(s *State, t *catalog.Table, tablet *catalog.Tablet) (least sortedness, known bool) {
	for _, replica := range tablet.Replicas {
		status := s.replica(replica.Node, tablet.ID)
		if status == nil || status.Failure != "" {
			continue
		}
		own := sortedness{rows: status.Rows}
		if slices.Equal(status.SortKey, t.SortKey) {
			own.sorted, own.runs = min(status.SortedRows, status.Rows), status.SortedRuns
		}
		worse := own.fraction() < least.fraction() || own.fraction() == least.fraction() && own.runs > least.runs
		if !known || worse {
			least, known = own, true
		}
	}
	return least, known
}
