package barrier

import (
	"context"
	"errors"
	"slices"
	"testing"

	"skein/catalog"
)

func TestFollowerPassesOnlyAtTheLeadersIndex(t *testing.T) {
	var s Set
	var asked []catalog.TabletID
	answer := func(indexes []uint64, err error) Ask {
		return func(_ context.Context, _ catalog.NodeID, tablets []catalog.TabletID) ([]uint64, error) {
			asked = append(asked, tablets...)
			return indexes, err
		}
	}
	s.Request(1, []catalog.TabletID{1, 2, 3}, answer([]uint64{7, 9, 0}, nil))(t.Context())
	s.Request(2, []catalog.TabletID{1, 4}, answer([]uint64{1}, errors.New("lost")))(t.Context())
	s.Request(2, []catalog.TabletID{5}, answer([]uint64{1, 1}, nil))(t.Context())
	if !slices.Equal(asked, []catalog.TabletID{1, 2, 3, 4, 5}) {
		t.Errorf("asked for %v", asked)
	}
	for tablet := range catalog.TabletID(7) {
		if passed := s.Passed(t.Context(), tablet, func() uint64 { return 8 }); passed != (tablet == 1) {
			t.Errorf("tablet %d at index 8 has passed: %v", tablet, passed)
		}
	}
	applied := uint64(5)
	if !s.Passed(t.Context(), 2, func() uint64 { applied++; return applied }) {
		t.Error("a follower that catches up has not passed")
	}
}
