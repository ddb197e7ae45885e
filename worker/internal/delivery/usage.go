package delivery

import (
	"time"

	"skein/internal/base/usage"
)

const (
	// keptUsages is how many queries of each size a UsageLog remembers.
	keptUsages = 2048
	// A query is large from largeCPU or largeBytes on.
	largeCPU, largeBytes = 5 * time.Millisecond, 1 << 20
)

// UsageLog has what the latest queries have used, for a gateway that asks after their end. A flood of small queries does not
// evict the large ones. The zero value is empty. It is not safe for concurrent use.
type UsageLog struct{ small, large usageRing }

type usageRing struct {
	entries []usageEntry
	added   int
}

type usageEntry struct {
	id     string
	totals usage.Totals
}

// Add notes the end of a query.
func (l *UsageLog) Add(id string, t usage.Totals) {
	ring := &l.small
	if t.CPU >= largeCPU || t.Scanned+t.Fetched >= largeBytes {
		ring = &l.large
	}
	if len(ring.entries) < keptUsages {
		ring.entries = append(ring.entries, usageEntry{})
	}
	ring.entries[ring.added%keptUsages] = usageEntry{id, t}
	ring.added++
}

// Find returns what a query has used, if the log still has it.
func (l *UsageLog) Find(id string) (usage.Totals, bool) {
	for _, ring := range []*usageRing{&l.large, &l.small} {
		for age := 1; age <= len(ring.entries); age++ {
			if e := &ring.entries[(ring.added-age)%keptUsages]; e.id == id {
				return e.totals, true
			}
		}
	}
	return usage.Totals{}, false
}
