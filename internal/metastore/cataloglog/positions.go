package cataloglog

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/archiveproto"
	"skein/internal/metastore"
)

// positions collects the furthest positions of sequences.
type positions map[catalog.SequenceID]archiveproto.Position

func positionsOf(sequences []*metastore.SequenceState) positions {
	all := make(positions, len(sequences))
	for _, q := range sequences {
		var p archiveproto.Position
		p.Include(q)
		all[q.ID] = p
	}
	return all
}

func (all positions) merge(more []archiveproto.Position) {
	for _, p := range more {
		all[p.ID] = p.Merge(all[p.ID])
	}
}

func (all positions) list() (list []archiveproto.Position) {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[id])
	}
	return list
}

// retreats returns the earlier positions that the later ones do not cover.
func retreats(before, after []*metastore.SequenceState) (reached []archiveproto.Position) {
	now := positionsOf(after)
	for _, q := range before {
		if p := now[q.ID]; p.Include(q) {
			reached = append(reached, p)
		}
	}
	return reached
}
