package frames

import (
	"context"
	"encoding/json"
	"slices"

	"skein/planner"
)

// maxConditionBytes keeps a request below the megabyte that a client reads.
const maxConditionBytes = 512 << 10

// ScanNeeds is what one scan needs of a frame.
type ScanNeeds struct {
	Columns []int      `json:"columns,omitempty"`
	Where   *condition `json:"where,omitempty"`
	Rows    int64      `json:"rows,omitempty"` // if positive, so many first rows suffice
}

// Announce tells the client of a lazy frame what a planned scan needs, so that the client can compute only that. The scan
// still applies its filter. Announce fails if the frame lacks something that the scan needs.
func (f Frame) Announce(ctx context.Context, projection []int, filter planner.Expr, demand planner.FileDemand) error {
	if !f.lazy {
		return nil
	}
	r, err := ask(ctx, f.Socket, request{Frame: f.Name, Scan: needsOf(projection, filter, demand)})
	if err != nil {
		return err
	}
	defer r.close()
	record, err := r.next()
	if record != nil {
		return malformed("its answer to a scan has rows")
	}
	return err
}

// NeedsOfTable returns what a scan needs of a table that holds a frame. A hidden column, such as the id of a row, depends
// on the other rows, so a scan that reads one needs all.
func NeedsOfTable(scan *planner.Scan) *ScanNeeds {
	isHidden := func(column int) bool { return column < 0 || column >= len(scan.Table.Columns) }
	if slices.ContainsFunc(scan.Projection, isHidden) {
		return new(ScanNeeds)
	}
	return needsOf(scan.Projection, scan.Filter, planner.FileDemand{})
}

func needsOf(projection []int, filter planner.Expr, demand planner.FileDemand) *ScanNeeds {
	needs := &ScanNeeds{Columns: projection}
	if filter == nil {
		needs.Rows = demand.Rows
		if demand.Counts {
			needs.Columns = nil
		}
		return needs
	}
	where := conditionOf(filter, projection)
	if text, err := json.Marshal(where); err == nil && len(text) <= maxConditionBytes {
		needs.Where = where
	}
	return needs
}
