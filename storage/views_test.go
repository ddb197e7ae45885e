package storage

import "testing"

func TestDeadDataWaitsOnlyForEarlierPins(t *testing.T) {
	var s views
	s.publish(&view{})
	first, again := s.pin(), s.pin()
	s.publish(&view{})
	s.markObsolete(obsoleteData{}) // nothing
	s.markObsolete(obsoleteData{segments: []obsoleteSegment{{id: 7}}})
	later := s.pin()
	if later != s.current() || later.seq <= first.seq || s.pinned() != 3 {
		t.Fatalf("views %d and %d, %d pins", first.seq, later.seq, s.pinned())
	}
	if waiting := s.unpin(first); !waiting || s.takeUnneeded() != nil {
		t.Fatalf("waiting %t: the segment must stay for the second reader of its view", waiting)
	}
	s.unpin(again)
	if free := s.takeUnneeded(); len(free) != 1 || free[0].segments[0].id != 7 {
		t.Fatalf("unneeded: %+v", free)
	}
	if waiting := s.unpin(later); waiting || s.pinned() != 0 || s.takeUnneeded() != nil {
		t.Errorf("at the end: waiting %t, %d pins", waiting, s.pinned())
	}
}
