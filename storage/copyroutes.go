package storage

import (
	"slices"

	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
)

// copyRoutes finds the targets and the new RowIDs of the rows that a Copy has sent.
type copyRoutes struct {
	rounds []*copiedRound
}

// copiedRound is the segments from which one round has copied the rows with ids below end.
type copiedRound struct {
	end      uint64
	entries  []*manifest.Entry
	segments []*copiedSegment // by entry
	reader   *chunks.Reader
}

// Special values in copiedSegment.route, which otherwise holds the index of a row's target.
const (
	copyDead = 0x80 // flag: the row is deleted in its target
	copyNone = 0xff // the row was not copied
)

// copiedSegment records the targets of a segment's rows.
type copiedSegment struct {
	route []uint8 // by row
	// first is the RowID of the first row in each target, and counts how many rows
	// went there before each copyBlock rows.
	first  []uint64
	counts [][]uint32
	// offsets has each row's distance from first. It is nil if the rows have kept their order.
	offsets []uint32
}

const copyBlock = 512

// readsStore reports whether the round's view must stay pinned, because the ids of a sorted run are not in memory.
func (r *copiedRound) readsStore() bool {
	return slices.ContainsFunc(r.entries, func(e *manifest.Entry) bool { return e.Member != nil })
}

// eachLive visits those of some ascending ids whose rows are live in their targets. i is an index in ids.
func (c *copyRoutes) eachLive(ids []uint64, visit func(i int, s *copiedSegment, row int)) error {
	from := 0
	for _, round := range c.rounds {
		to, _ := slices.BinarySearch(ids, round.end)
		places, err := manifest.Places(round.reader, round.entries, ids[from:to])
		if err != nil {
			return err
		}
		for i, p := range places {
			if p.Segment >= 0 && round.segments[p.Segment].route[p.Row]&copyDead == 0 { // copyNone has that flag too.
				visit(from+i, round.segments[p.Segment], int(p.Row))
			}
		}
		from = to
	}
	return nil
}

// destination returns the target and the new RowID of the live row at a position.
func (s *copiedSegment) destination(at int) (target int, row uint64) {
	route := s.route[at]
	if s.offsets != nil {
		return int(route), s.first[route] + uint64(s.offsets[at])
	}
	row = s.first[route] + uint64(s.counts[route][at/copyBlock])
	for _, other := range s.route[at/copyBlock*copyBlock : at] {
		if other&^copyDead == route {
			row++
		}
	}
	return int(route), row
}
