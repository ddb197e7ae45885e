package manifest

import (
	"cmp"
	"fmt"
	"slices"

	"skein/storage/internal/idlist"
)

// A cold run is kept for long and seldom searched, so it may give up its id map, which takes up to 10 bits for each row. A search
// may then have to decode every frame whose zone has the id. But most ids come from a scan that has just read them, as in a DELETE
// or the second pass of a top-k, so the search begins with the frames that were read last.

// WithoutMap returns copies of the members of a run that has no id map.
func WithoutMap(members []*Entry) []*Entry {
	run := members[0].Run().withoutMap()
	copies := make([]*Entry, len(members))
	for i, s := range members {
		copies[i] = s.InRun(run)
		copies[i].Member.firstCell, copies[i].Member.cells = 0, []int{0}
	}
	return copies
}

// WithNewMap returns copies of the members of a run, and the parts of a new id map for them. The caller stores the parts.
func WithNewMap(r IDReader, members []*Entry) (copies []*Entry, parts [][]byte, err error) {
	run := members[0].Run().withoutMap()
	var b RunBuilder
	var ids []int64
	for _, s := range members {
		ids, err = s.ReadIDs(r, ids[:0], 0, s.Meta.Rows)
		if err != nil {
			return nil, nil, err
		}
		if err := b.addMember(s.InRun(run), ids); err != nil {
			return nil, nil, fmt.Errorf("mapping the ids of segment %d: %w", s.ID, err)
		}
	}
	parts = b.encodeMap(run)
	if len(parts) > 0 { // The run's first rows may be gone, and a search for them needs a part too.
		run.mapFirsts[0] = run.First
	}
	return b.members, parts, nil
}

func (r *Run) withoutMap() *Run {
	out := *r
	out.MapBytes, out.mapFirsts, out.recent = 0, nil, new(recentSearches)
	return &out
}

// lacksMap reports whether only their ids tell which of several members has a row.
func (s *runSearch) lacksMap() bool { return len(s.members) > 1 && s.members[0].Run().MapParts() == 0 }

// searchWithoutMap decodes frames until all ids have their places.
func (s *runSearch) searchWithoutMap(ids []uint64) (err error) {
	for _, read := range s.members[0].Run().recent.lastReads() {
		m, found := slices.BinarySearchFunc(s.members, int(read.member), func(e *Entry, number int) int { return cmp.Compare(e.Member.Number, number) })
		if found && err == nil {
			err = s.searchFrames(m, int(read.from), int(read.to), ids)
		}
	}
	for m := 0; m < len(s.members) && err == nil; m++ {
		err = s.searchFrames(m, 0, idlist.MaxRows/idlist.FrameRows, ids)
	}
	return err
}

// searchFrames matches those of the frames [from, to) of a member that may have one of the ids. It matches no frame twice.
func (s *runSearch) searchFrames(m, from, to int, ids []uint64) error {
	member := s.members[m]
	if s.placed == len(ids) || from == to || !hasAny(idlist.Zone{Min: member.Member.MinID, Max: member.Member.MaxID}, ids) {
		return nil
	}
	return s.reader.WithRowIDs(member.ID, member.Meta, func(l idlist.List) error {
		for frame := from; frame < min(to, l.Frames()) && s.placed < len(ids); frame++ {
			if s.decoded[m].Has(frame) || !hasAny(l.Zone(frame), ids) {
				continue
			}
			stored, err := l.Frame(s.scratch, frame)
			if err != nil {
				return err
			}
			s.decoded[m].Add(frame)
			s.match(m, frame*idlist.FrameRows, stored)
		}
		return nil
	})
}

// hasAny reports whether one of some ascending ids lies within a zone.
func hasAny(z idlist.Zone, ids []uint64) bool {
	at, _ := slices.BinarySearch(ids, z.Min)
	return at < len(ids) && ids[at] <= z.Max
}
