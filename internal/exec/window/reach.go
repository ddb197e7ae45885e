package window

import (
	"skein/internal/base/threshold"
	"skein/planner"
)

// reach describes how far a window's functions look behind and ahead of the current row.
type reach struct {
	// bounded means that they read at most a fixed number of rows before and after it. State from earlier rows is
	// carried from batch to batch.
	bounded       bool
	before, after int
	// cut is the least boundary at which the rows may be divided into batches.
	cut rowBound
}

func reachOf(calls []*windowCall) reach {
	r, maxReach := reach{bounded: true}, threshold.WindowReachRows.Int()
	for _, c := range calls {
		switch f := c.frame; {
		case c.call.Func == planner.RowNumber || c.call.Func == planner.Rank || c.call.Func == planner.DenseRank:
		case c.state != nil && c.cumulates():
			if !f.byRows {
				r.cut = newPeers
			}
		case c.state != nil && c.slidesSafely() && f.byRows && f.from >= -maxReach && f.to <= maxReach:
			r.before, r.after = max(r.before, -f.from), max(r.after, f.to-1)
		default:
			return reach{cut: newPartition}
		}
	}
	return r
}

// slidesSafely reports whether an aggregate cannot fail. The rows at the ends of a batch get
// results over incomplete frames, which must not raise errors such as an overflow.
func (c *windowCall) slidesSafely() bool {
	switch c.call.Func {
	case "count", "min", "max":
		return true
	case "sum", "avg":
		return c.narrow
	}
	return false
}
