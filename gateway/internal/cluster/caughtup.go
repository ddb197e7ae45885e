package cluster

import (
	"skein/catalog"
	"skein/flightproto"
)

// nearEntries is how many log entries a replica may lag and still count as caught up, because they are in flight.
const nearEntries = 16

// CaughtUp reports whether a replica can be expected to serve a read without waiting for its log: its worker answers,
// it is running and has a leader, and it has applied about as much as any other replica. The result is only a hint. The
// read itself waits for any entries that the replica lacks.
func (s *Snapshot) CaughtUp(tablet catalog.TabletID, node catalog.NodeID) bool {
	r := s.byNode[node]
	if r == nil || r.silent {
		return false
	}
	replica := r.replicas.find(tablet)
	if replica == nil || replica.Failure != "" || replica.Leader == 0 {
		return false
	}
	furthest := s.figuresOf(tablet).furthest
	return replica.Applied+nearEntries+appliedSince(r, s.byNode[furthest.from.Node], furthest.TabletStatus) >= furthest.Applied
}

// appliedSince estimates how many entries a replica in a report has applied after an older report
// came. It counts at most those since the replica's own previous report.
func appliedSince(older, newer *report, replica *flightproto.TabletStatus) uint64 {
	earlier := newer.earlier.find(replica.Tablet)
	age, interval := newer.statusAt.Sub(older.statusAt), newer.statusAt.Sub(newer.earlierAt)
	if earlier == nil || age <= 0 || interval <= 0 || earlier.Applied >= replica.Applied {
		return 0
	}
	return uint64(float64(replica.Applied-earlier.Applied) * min(1, float64(age)/float64(interval)))
}

// RowIDs returns the lowest row id of a tablet's live segments and the id after the highest, as
// last reported. Both are 0 if they are unknown. Later writes add rows above end.
func (s *Snapshot) RowIDs(tablet catalog.TabletID) (first, end uint64) {
	if from := s.figuresOf(tablet); from.furthest.TabletStatus != nil {
		return from.furthest.FirstRow, from.furthest.EndRow
	}
	return 0, 0
}
