// Package sortmerge finds the order in which a merge writes rows. It sees only their keys and ids, so its memory does not
// depend on the width of the rows.
//
// [Sort] orders rows in memory, and [Merger] merges sorted runs. [Cut] divides the result into the members of a run.
package sortmerge

// Row is a row of a merge's input.
type Row struct {
	Segment, At int32 // the index of its segment, and its position there
	ID          int64
	Window      int64 // its time window, or 0 in an order without windows
}
