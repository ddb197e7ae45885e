package manifest

import (
	"slices"
	"sync"
	"weak"

	"skein/storage/internal/idlist"
)

// recentSearches remembers the last searches in a sorted run until the next garbage collection, so it holds no memory per
// row. A write asks for the same places to read, lock, check and delete its rows, and each statement of a transaction
// asks for those of all rows that it has deleted. It is safe for concurrent use.
type recentSearches struct {
	mu sync.Mutex
	// The least id chooses the slot. Single ids have their own, so that they do not displace longer searches.
	single, several [1 << recentBits]weak.Pointer[pastSearch]
	// reads has the last reads of ids in a run without an id map, the latest first.
	reads [recentReads]frameRange
}

const recentBits, recentReads = 5, 32

// frameRange is the frames [from, to) of the member with a Number.
type frameRange struct {
	member   uint16
	from, to uint8
}

// noteRead records that the ids of the rows [from, to) of a member are being read.
func (r *recentSearches) noteRead(m *Member, from, to int) {
	read := frameRange{uint16(m.Number), uint8(from / idlist.FrameRows), uint8((to + idlist.FrameRows - 1) / idlist.FrameRows)}
	r.mu.Lock()
	defer r.mu.Unlock()
	last := &r.reads[0]
	if adjacent := last.member == read.member && last.from < last.to && read.from <= last.to && last.from <= read.to; adjacent {
		last.from, last.to = min(last.from, read.from), max(last.to, read.to)
		return
	}
	copy(r.reads[1:], r.reads[:])
	r.reads[0] = read
}

func (r *recentSearches) lastReads() [recentReads]frameRange {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reads
}

// pastSearch is immutable. It stays true, because a segment never changes.
type pastSearch struct {
	members []uint64 // their Entry.ID
	base    int
	ids     []uint64
	places  []Place
}

func (r *recentSearches) slot(ids []uint64) *weak.Pointer[pastSearch] {
	at := hashID(ids[0]) >> (64 - recentBits)
	if len(ids) == 1 {
		return &r.single[at]
	}
	return &r.several[at]
}

// recall sets the places that it knows, and reports whether those are all. The arguments are those of searchRun.
func (r *recentSearches) recall(members []*Entry, base int, ids []uint64, places []Place) (all bool) {
	r.mu.Lock()
	slot := *r.slot(ids)
	r.mu.Unlock()
	past := slot.Value()
	if past == nil || !slices.EqualFunc(members, past.members, func(s *Entry, id uint64) bool { return s.ID == id }) {
		return false
	}
	known, at := 0, 0
	for i, id := range ids {
		for at+1 < len(past.ids) && past.ids[at] < id {
			at++
		}
		if past.ids[at] != id {
			continue
		}
		if known++; past.places[at].Segment >= 0 {
			places[i] = Place{past.places[at].Segment + int32(base-past.base), past.places[at].Row}
		}
	}
	return known == len(ids)
}

// remember records a search that has succeeded.
func (r *recentSearches) remember(members []*Entry, base int, ids []uint64, places []Place) {
	past := &pastSearch{make([]uint64, len(members)), base, slices.Clone(ids), slices.Clone(places)}
	for i, s := range members {
		past.members[i] = s.ID
	}
	pointer := weak.Make(past)
	r.mu.Lock()
	defer r.mu.Unlock()
	*r.slot(ids) = pointer
}
