package manifest

import (
	"slices"
	"sync/atomic"
)

// recentPlaces remembers the last few places that were found in a sorted run. A write of one row asks for its place to
// read it, to lock it, to check it and to delete it. It is safe for concurrent use.
type recentPlaces [1 << recentBits]atomic.Pointer[recentPlace]

const recentBits = 6

// recentPlace stays true, because a segment never changes.
type recentPlace struct {
	id, segment uint64
	row         int32
}

func (r *recentPlaces) slot(id uint64) *atomic.Pointer[recentPlace] {
	return &r[hashID(id)>>(64-recentBits)]
}

// recall sets the places that it knows, and reports whether those are all. The arguments are those of searchRun.
func (r *recentPlaces) recall(members []*Entry, base int, ids []uint64, places []Place) (all bool) {
	all = true
	for i, id := range ids {
		if p := r.slot(id).Load(); p != nil && p.id == id {
			if m := slices.IndexFunc(members, func(s *Entry) bool { return s.ID == p.segment }); m >= 0 {
				places[i] = Place{int32(base + m), p.row}
			}
		}
		all = all && places[i].Segment >= 0
	}
	return all
}

func (r *recentPlaces) remember(members []*Entry, base int, ids []uint64, places []Place) {
	for i, p := range places {
		if p.Segment >= 0 {
			r.slot(ids[i]).Store(&recentPlace{ids[i], members[int(p.Segment)-base].ID, p.Row})
		}
	}
}
