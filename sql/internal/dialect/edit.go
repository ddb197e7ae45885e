package dialect

import (
	"cmp"
	"slices"
)

// Edit puts text for the grammar in the place of the bytes from From up to To.
type Edit struct {
	From, To int
	Text     string
	// Hint goes with a syntax error that the grammar reports at the edit.
	Hint string
}

// Sort orders edits by position, with insertions first. Of two edits that overlap it keeps
// the first. Only the rewrites of a malformed text overlap.
func Sort(edits []Edit) []Edit {
	slices.SortStableFunc(edits, func(a, b Edit) int { return cmp.Or(a.From-b.From, a.To-b.To) })
	kept, end := edits[:0], 0
	for _, e := range edits {
		if e.From >= end {
			kept, end = append(kept, e), e.To
		}
	}
	return kept
}
