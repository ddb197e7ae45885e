package meta

import (
	"slices"

	"skein/catalog"
)

// CmdReportTablets tells what a node leads: ReportTablets -> TableReply.
const CmdReportTablets = "report_tablets"

func init() {
	register(CmdReportTablets, local|periodic, func(s *State, r *ReportTablets) response { return s.nodes.reportTablets(r) })
}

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

func (s *nodeSet) reportTablets(r *ReportTablets) response {
	if _, err := s.get(r.Node); err != nil {
		return rejected(err)
	}
	if !slices.Equal(s.reports[r.Node], r.Tablets) {
		s.reports[r.Node] = r.Tablets
		s.write(recordReport, uint64(r.Node), r)
	}
	return s.accepted(nil)
}

// reportedBytes is the size of some tablets as their leaders have reported it.
func (s *nodeSet) reportedBytes(tablets []catalog.TabletID) int64 {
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
