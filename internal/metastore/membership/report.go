package membership

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

// ReportTablets lists the tablets that a node leads, with their size and load. It replaces the node's previous report.
// It changes no version and is idempotent, so it has no request id.
type ReportTablets struct {
	Node    catalog.NodeID `json:"node"`
	Tablets []TabletReport `json:"tablets"` // by id
	// Partial keeps the tablets of the previous report that are in neither Tablets nor Gone.
	Partial bool               `json:"partial,omitempty"`
	Gone    []catalog.TabletID `json:"gone,omitempty"` // ascending
}

// maxReportChanges bounds the tablets of a partial report, so that it fits a log entry.
const maxReportChanges = 4096

// PartialReports returns the reports that turn one list of a node into another. Both lists are ordered by id.
func PartialReports(node catalog.NodeID, before, after []TabletReport) (parts []ReportTablets) {
	part := func() *ReportTablets {
		if n := len(parts); n == 0 || len(parts[n-1].Tablets)+len(parts[n-1].Gone) == maxReportChanges {
			parts = append(parts, ReportTablets{Node: node, Partial: true})
		}
		return &parts[len(parts)-1]
	}
	for _, r := range after {
		if was, ok := FindReport(before, r.Tablet); !ok || was != r {
			p := part()
			p.Tablets = append(p.Tablets, r)
		}
	}
	for _, r := range before {
		if _, ok := FindReport(after, r.Tablet); !ok {
			p := part()
			p.Gone = append(p.Gone, r.Tablet)
		}
	}
	return parts
}

// FindReport finds a tablet in a list that is ordered by id.
func FindReport(list []TabletReport, id catalog.TabletID) (TabletReport, bool) {
	if at, ok := slices.BinarySearchFunc(list, id, func(r TabletReport, id catalog.TabletID) int { return cmp.Compare(r.Tablet, id) }); ok {
		return list[at], true
	}
	return TabletReport{}, false
}

// over returns the whole report that a partial one makes of a previous list.
func (r *ReportTablets) over(previous []TabletReport) *ReportTablets {
	list := slices.DeleteFunc(slices.Clone(previous), func(was TabletReport) bool {
		_, gone := slices.BinarySearch(r.Gone, was.Tablet)
		_, changed := FindReport(r.Tablets, was.Tablet)
		return gone || changed
	})
	list = append(list, r.Tablets...)
	slices.SortStableFunc(list, func(a, b TabletReport) int { return cmp.Compare(a.Tablet, b.Tablet) })
	return &ReportTablets{Node: r.Node, Tablets: list}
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
	// Local is the part of Bytes that is not in the bucket. It is set only with cold rows, which need the gate compat.ColdRows.
	Local int64 `json:"local,omitempty"`
}

// OnDisk is Bytes without the cold rows.
func (r TabletReport) OnDisk() int64 { return cmp.Or(r.Local, r.Bytes) }

// Stored is all that another replica of the tablet holds on its disk.
func (r TabletReport) Stored() int64 { return r.OnDisk() + r.History }

// Report replaces a node's last report.
func (s *Set) Report(r *ReportTablets) *sqlstate.Error {
	if _, err := s.get(r.Node); err != nil {
		return err
	}
	if r.Partial {
		r = r.over(s.reports[r.Node])
	}
	if !slices.Equal(s.reports[r.Node], r.Tablets) {
		s.reports[r.Node] = r.Tablets
		s.journal.Write(ReportRecord, uint64(r.Node), r)
	}
	return nil
}

// ReportedBytes is the size of some tablets, with their cold rows, as their leaders have reported it.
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
