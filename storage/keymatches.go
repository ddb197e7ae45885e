package storage

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"

	"skein/internal/base/wire"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/kv"
)

// keyMatch says that a row of a staged segment has the key of another row.
type keyMatch struct {
	row   int
	other uint64 // a row id, with the flag rowid.Uncommitted if that row was staged
}

// matchList is matches that ascend by the other row. A long list is spilled to the database, because a load may match
// more rows than fit in memory. The next start of the tablet deletes it as an orphan.
type matchList struct {
	matches []keyMatch
	spilled uint64 // the segment id of the part that has them instead, or 0
}

func sortMatches(matches []keyMatch) {
	slices.SortFunc(matches, func(a, b keyMatch) int { return cmp.Compare(a.other, b.other) })
}

// matchesIn returns the sorted matches with a range of row ids.
func matchesIn(matches []keyMatch, ids hashrun.Range) []keyMatch {
	below := func(id uint64) int {
		return sort.Search(len(matches), func(i int) bool { return matches[i].other >= id })
	}
	return matches[below(ids.First):below(ids.End)]
}

const keyMatchBytes = 12

func encodeMatches(matches []keyMatch) []byte {
	b := make([]byte, 0, (len(matches)+1)*keyMatchBytes)
	for _, m := range matches {
		b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(b, uint32(m.row)), m.other)
	}
	return hashrun.AppendSum(b)
}

// readMatches returns the matches of several lists, sorted.
func readMatches(r *chunks.Reader, lists []matchList) (all []keyMatch, _ error) {
	decode := func(value []byte) error {
		kv.WillRead(value)
		b, err := hashrun.CutSum(value)
		if err != nil || len(b)%keyMatchBytes != 0 {
			return wire.ErrChecksum
		}
		for all = slices.Grow(all, len(b)/keyMatchBytes); len(b) > 0; b = b[keyMatchBytes:] {
			all = append(all, keyMatch{int(binary.LittleEndian.Uint32(b)), binary.LittleEndian.Uint64(b[4:])})
		}
		return nil
	}
	for _, list := range lists {
		if list.spilled == 0 {
			all = append(all, list.matches...)
		} else if err := r.Value(chunks.PartKey(list.spilled, 0), decode); err != nil {
			return nil, err
		}
	}
	if len(lists) > 1 {
		sortMatches(all)
	}
	return all, nil
}

// discardMatches makes the spilled lists obsolete.
func (w *localWriter) discardMatches(lists []matchList) {
	for _, list := range lists {
		if list.spilled != 0 {
			w.obsolete = append(w.obsolete, obsoleteSegment{id: list.spilled, parts: 1})
		}
	}
}
