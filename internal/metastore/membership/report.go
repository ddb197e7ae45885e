package membership

import (
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// ReportTablets lists the tablets that a node leads, with their size and load. It replaces the node's previous report.
// It changes no version and is idempotent, so it has no request id.
type ReportTablets struct {
	Node    catalog.NodeID `json:"node"`
	Tablets []TabletReport `json:"tablets"` // by id
}

// TabletReport describes a tablet in rounded figures, so that small changes cause no new report.
type TabletReport struct {
	Tablet catalog.TabletID `json:"tablet"`
	Bytes  int64            `json:"bytes"` // of one replica, encoded
	Load   int64            `json:"load"`  // reads and writes per second, on the leader's node
	// History is the size of the deleted rows that a replica keeps beyond Bytes.
	History int64 `json:"history,omitempty"`
	// Rows is the number of live rows.
	Rows int64 `json:"rows,omitempty"`
}

// Stored is all that a copy of the tablet holds.
func (r TabletReport) Stored() int64 { return r.Bytes + r.History }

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
	return s.reported(tablets, func(r TabletReport) int64 { return r.Bytes })
}

// reported adds up one of the reported sizes of some tablets.
func (s *Set) reported(tablets []catalog.TabletID, size func(TabletReport) int64) int64 {
	sizes := map[catalog.TabletID]int64{}
	for _, reports := range s.reports {
		for _, r := range reports {
			if slices.Contains(tablets, r.Tablet) { // two nodes may report a tablet after a change of leader
				sizes[r.Tablet] = max(sizes[r.Tablet], size(r))
			}
		}
	}
	total := int64(0)
	for _, size := range sizes {
		total += size
	}
	return total
}
