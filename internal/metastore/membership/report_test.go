package membership

import (
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
)

func TestPartialReportsAddUp(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var known []TabletReport
	for _, tablets := range []catalog.TabletID{5, 5, 3 * maxReportChanges, 3 * maxReportChanges, 9, 0} {
		var now []TabletReport
		for id := range tablets {
			if n := random.Int64N(3); n > 0 {
				now = append(now, TabletReport{Tablet: id, Bytes: n})
			}
		}
		for _, part := range PartialReports(1, known, now) {
			if n := len(part.Tablets) + len(part.Gone); n == 0 || n > maxReportChanges {
				t.Fatalf("a report has %d changes", n)
			}
			known = part.over(part.over(known).Tablets).Tablets // A log entry may be repeated.
		}
		if !slices.Equal(known, now) || PartialReports(1, known, now) != nil {
			t.Fatalf("the reports of %d tablets do not add up", tablets)
		}
	}
}

// A move copies what is on the disk, and a split all rows.
func TestSpaceForColdTablets(t *testing.T) {
	s := &Set{
		reports: map[catalog.NodeID][]TabletReport{1: {{Tablet: 7, Bytes: 1000, Local: 10}, {Tablet: 8, Bytes: 1000}}},
		space:   map[catalog.NodeID]NodeSpace{2: {Total: 1000, Free: 100, Room: 100}},
	}
	if err := s.MayCopy(2, 7); err != nil {
		t.Errorf("moving the cold tablet: %v", err)
	}
	if s.MayCopy(2, 8) == nil || s.MayRewrite(2, 7) == nil {
		t.Error("1000 bytes fit into 100")
	}
}
