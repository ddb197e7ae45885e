package patch

import (
	"sync"

	"skein/storage/internal/segment"
)

// Holders counts the segments that need each stored part of one replica. A segment holds all its parts,
// own and shared, from its creation until no snapshot can read it. The counts are not stored, because
// they follow from the metadata of the live segments. The zero value has one holder for every part.
type Holders struct {
	mu   sync.Mutex
	more map[segment.PartID]int // holders beyond the first
}

// Add records another holder of a part, which must already have one.
func (h *Holders) Add(p segment.PartID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.more == nil {
		h.more = map[segment.PartID]int{}
	}
	h.more[p]++
}

// Release takes a holder from a part, and reports whether it was the last.
func (h *Holders) Release(p segment.PartID) (last bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.more[p]
	if n > 1 {
		h.more[p]--
	} else {
		delete(h.more, p)
	}
	return n == 0
}
