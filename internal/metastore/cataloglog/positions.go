package cataloglog

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

// positions has the positions of sequences.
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

func (all positions) list() (list []archiveproto.Position) {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[id])
	}
	return list
}

// resetsOf returns the resets by a command, given the sequences that it has changed. Their moments are those of when.
func resetsOf(request metastore.Request, before, after []*metastore.SequenceState, when archiveproto.Reset) (resets []archiveproto.Reset) {
	_, allocates := request.(*metastore.AllocateValues)
	was, now := positionsOf(before), positionsOf(after)
	options := make(map[catalog.SequenceID]catalog.SequenceOptions, len(after))
	for _, q := range after {
		options[q.ID] = q.SequenceOptions
	}
	for _, q := range before {
		p := now[q.ID]
		if wentBack := p.Include(q); wentBack || !allocates && (was[q.ID] != now[q.ID] || q.SequenceOptions != options[q.ID]) {
			when.Position = was[q.ID]
			resets = append(resets, when)
		}
	}
	return resets
}

// resetsAfter returns the resets of entries after the start of an interval. Those within the interval are not merged
// with later ones, which the next reply repeats.
func resetsAfter(entries []*entry, after, upTo int64) []archiveproto.Reset {
	var within, later []archiveproto.Reset
	for _, e := range entries {
		for _, r := range e.Resets {
			if r.Committed > upTo {
				later = append(later, r)
			} else if r.Committed > after {
				within = append(within, r)
			}
		}
	}
	return append(archiveproto.LimitResets(within), archiveproto.LimitResets(later)...)
}
