package membership

import (
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// ReportTablets says which tablets a node leads and how big and busy they are. The
// last one of each node stands. It changes no version, and is not remembered: one is
// as good as another.
type ReportTablets struct {
	Node    catalog.NodeID `json:"node"`
	Tablets []TabletReport `json:"tablets"` // by id
}

// TabletReport describes a tablet, roughly, so that small changes are none.
type TabletReport struct {
	Tablet catalog.TabletID `json:"tablet"`
	Bytes  int64            `json:"bytes"` // of one replica, encoded
	Load   int64            `json:"load"`  // reads and writes per second, on the leader's node
}

// Report replaces a node's last report.
func (s *Set) Report(r *ReportTablets) *sqlstate.Error {
	if _, err := s.get(r.Node); err != nil {
		return err
	}
	if !slices.Equal(s.reports[r.Node], r.Tablets) {
		s.reports[r.Node] = r.Tablets
		s.journal.Write(ReportRecord, uint64(r.Node), r)
	}
	return nil
}

// ReportedBytes is the size of some tablets as their leaders have reported it.
func (s *Set) ReportedBytes(tablets []catalog.TabletID) int64 {
	sizes := map[catalog.TabletID]int64{}
	for _, reports := range s.reports {
		for _, r := range reports {
			if slices.Contains(tablets, r.Tablet) { // more than once after another node has come to lead
				sizes[r.Tablet] = max(sizes[r.Tablet], r.Bytes)
			}
		}
	}
	total := int64(0)
	for _, size := range sizes {
		total += size
	}
	return total
}
