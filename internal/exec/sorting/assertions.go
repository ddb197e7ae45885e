package sorting

import (
	"bytes"

	"skein/internal/base/invariants"
)

// assertSorted checks the batch that an input of a merge has just delivered. A merge compares only the first rows of
// its inputs, so it would pass an unsorted batch on unnoticed.
//
// The order between batches is no invariant. A faulty network can repeat a message, and the stream reports that as an
// error only at its end.
func (m *mergeOp) assertSorted(h *mergeHead) {
	if !invariants.Enabled {
		return
	}
	hasKeys := !m.wordsDecide()
	for i := 1; i < len(h.words); i++ {
		wordFalls := h.words[i] < h.words[i-1]
		keyFalls := hasKeys && bytes.Compare(h.keys.Key(i), h.keys.Key(i-1)) < 0
		if wordFalls || keyFalls {
			invariants.Violated("input %d of a merge is not sorted, at row %d of a batch", h.input, i)
		}
	}
}
