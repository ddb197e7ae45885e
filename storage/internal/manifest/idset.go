package manifest

import (
	"math/bits"
	"slices"
)

// maxIDsPerRow is the most ids in the range of a sorted run, for each of its rows, that are worth a bitmap.
const maxIDsPerRow = 64

// IDSet is the RowIDs that the members of a sorted run still have. It takes no memory if they have the run's whole range.
type IDSet struct {
	first, end uint64
	offsets    Rows    // from first, if the ids are dense
	sorted     []int64 // otherwise
}

// ReadIDSet returns the ids of the members of one run.
func ReadIDSet(r IDReader, members []*Entry) (set *IDSet, err error) {
	set = &IDSet{first: members[0].FirstRow, end: members[0].LastRow() + 1}
	add := func(_ int, ids []int64) { set.sorted = append(set.sorted, ids...) }
	switch span, rows := set.end-set.first, uint64(StoredRows(members)); {
	case span == rows:
		return set, nil
	case span <= maxIDsPerRow*rows:
		set.offsets = make(Rows, (span+63)/64)
		add = func(_ int, ids []int64) {
			for _, id := range ids {
				set.offsets.Add(int(uint64(id) - set.first))
			}
		}
	}
	for i := 0; i < len(members) && err == nil; i++ {
		err = members[i].eachFrame(r, set.first, set.end, add)
	}
	slices.Sort(set.sorted)
	return set, err
}

// Has reports whether the set has an id.
func (s *IDSet) Has(id uint64) bool {
	if s.sorted != nil {
		_, found := slices.BinarySearch(s.sorted, int64(id))
		return found
	}
	return s.first <= id && id < s.end && (s.offsets == nil || s.offsets.Has(int(id-s.first)))
}

// Count returns the number of ids in [first, end).
func (s *IDSet) Count(first, end uint64) (n int) {
	switch first, end = max(first, s.first), min(end, s.end); {
	case first >= end:
		return 0
	case s.sorted != nil:
		from, _ := slices.BinarySearch(s.sorted, int64(first))
		to, _ := slices.BinarySearch(s.sorted, int64(end))
		return to - from
	case s.offsets == nil:
		return int(end - first)
	}
	from, to := int(first-s.first), int(end-s.first)
	for k := from >> 6; k<<6 < to; k++ {
		n += bits.OnesCount64(s.offsets[k] & wordMask(k<<6, from, to))
	}
	return n
}
