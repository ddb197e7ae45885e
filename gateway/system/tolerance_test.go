package system

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
)

func TestFaultTolerance(t *testing.T) {
	for _, tc := range []struct {
		zones           string
		change          func(*State)
		status, summary string
	}{
		{"abc", nil, "ok", "any one worker or zone."},
		{"aaa", nil, "ok", "All workers are in one zone."},
		{"aab", nil, "warning", "The loss of zone a would stop the meta group and 1 tablet."},
		{"a", nil, "warning", "of the workers without a zone would"},
		{"", func(s *State) { s.Status = s.Status[:2] }, "warning", "of node 1 or node 2 would stop the meta group and 1 tablet."},
		{"", func(s *State) { s.Vitals = []vitals.Report{{Node: 1, Withdrawn: true}} }, "warning", "of node 2 or node 3 would"},
		{"", func(s *State) {
			s.Meta.Moves = []metastore.Move{{Tablet: 9, Phase: metastore.MoveLeaving, Old: catalog.Replica{Node: 4}}}
		}, "warning", "of node 1 or node 2 or node 3 would stop 1 tablet."},
		{"", func(s *State) { s.Status[1].Tablets[0].Failure = "x" }, "warning", "of node 1 or node 3 would stop 1 tablet."},
		{"", func(s *State) { s.Meta.Nodes[1].Voter, s.Meta.Nodes[2].Voter = false, false }, "warning", "of node 1 would stop the meta group."},
		{"abc", func(s *State) { s.Meta.Tables[0].Tablets[0].Replicas = []catalog.Replica{{Node: 1}} }, "warning", "of zone a or node 1 would"},
		{"", func(s *State) { s.Status = s.Status[:1] }, "unknown", "no quorum now"},
		{"", func(s *State) { s.Meta.Nodes = s.Meta.Nodes[:1] }, "ok", "has one worker"},
	} {
		s := threeNodes()
		for i, zone := range tc.zones {
			s.Meta.Nodes[i].Zone = string(zone)
		}
		if tc.change != nil {
			tc.change(s)
		}
		if f := checkFaultTolerance(healthChecker{s}); f.status != tc.status || !strings.Contains(f.summary, tc.summary) {
			t.Errorf("want %q, got %+v", tc.summary, f)
		}
	}
	many := singleLosses{outages: map[failureDomain]outage{}}
	for node := range catalog.NodeID(maxListedLosses + 2) {
		many.add(group{members: 1, nodes: []catalog.NodeID{node + 1}}, false)
	}
	if got := many.summary(); !strings.HasSuffix(got, "node 6 would stop 1 tablet. Not listed: 2 more.") {
		t.Error(got)
	}
}
