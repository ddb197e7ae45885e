package sorting

import (
	"bytes"

	"skein/internal/base/invariants"
)

// lastWord returns the prefix of the last key in the head's batch, or 0 before its first batch.
func (h *mergeHead) lastWord() uint64 {
	if len(h.words) == 0 {
		return 0
	}
	return h.words[len(h.words)-1]
}

// assertSorted checks the batch that an input of a merge has just delivered. previous is the lastWord of the batch
// before it. A merge compares only the first rows of its inputs, so it would pass an unsorted input on unnoticed.
func (m *mergeOp) assertSorted(h *mergeHead, previous uint64) {
	if !invariants.Enabled {
		return
	}
	hasKeys := !m.wordsDecide()
	for i, word := range h.words {
		keyFalls := hasKeys && i > 0 && bytes.Compare(h.keys.Key(i), h.keys.Key(i-1)) < 0
		if word < previous || keyFalls {
			invariants.Violated("input %d of a merge is not sorted, at row %d of a batch", h.input, i)
		}
		previous = word
	}
}
