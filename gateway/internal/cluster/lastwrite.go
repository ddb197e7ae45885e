package cluster

import (
	"time"

	"skein/catalog"
)

// Writes is what the workers have last reported about the writes to a table.
type Writes struct {
	// Last is the greatest commit timestamp of any replica, or its horizon if that is greater. The horizon stands in
	// for the deletes that a new tablet has no history of.
	Last uint64
	// Confirmed is the time of the oldest report among the tablets' leaders. It is zero if a tablet has no leader.
	Confirmed time.Time
}

// WritesTo sends no request, and so wakes no tablet.
func (s *Snapshot) WritesTo(t *catalog.Table) (w Writes) {
	for i := range t.Tablets {
		var confirmed time.Time
		for j := range s.reports {
			from := &s.reports[j]
			r := from.replicas.find(t.Tablets[i].ID)
			if r == nil {
				continue
			}
			w.Last = max(w.Last, r.LastCommit, r.Oldest)
			if r.Leader == from.Node && r.Failure == "" {
				confirmed = from.statusAt
			}
		}
		if i == 0 || confirmed.Before(w.Confirmed) {
			w.Confirmed = confirmed
		}
	}
	return w
}
