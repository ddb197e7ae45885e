package manifest

import (
	"slices"
	"sort"
)

// This file leads from RowIDs to positions. An error means that a row's place is unknown, and never that the row is gone.

// Place is where a row is stored.
type Place struct {
	Segment int32 // the index of the entry, or -1 if none has the row
	Row     int32
}

// eachGroupOf divides ascending ids among the groups of a manifest whose ranges have some. visit gets a group [from, to),
// and its ids [first, end).
func eachGroupOf(entries []*Entry, ids []uint64, visit func(from, to, first, end int) error) error {
	for first := 0; first < len(ids); {
		i := sort.Search(len(entries), func(i int) bool { return entries[i].FirstRow > ids[first] }) - 1
		n := 0
		if i >= 0 {
			n, _ = slices.BinarySearch(ids[first:], entries[i].LastRow()+1)
		}
		if n == 0 { // The id lies in a gap.
			first++
			continue
		}
		from, to := Group(entries, i)
		if err := visit(from, to, first, first+n); err != nil {
			return err
		}
		first += n
	}
	return nil
}

// Places returns the place of each of some ascending ids, which may repeat.
func Places(r IDReader, entries []*Entry, ids []uint64) ([]Place, error) {
	places := slices.Repeat([]Place{{Segment: -1}}, len(ids))
	return places, eachGroupOf(entries, ids, func(from, to, first, end int) error {
		if entries[from].Member != nil {
			return searchRun(r, entries[from:to], from, ids[first:end], places[first:end])
		}
		for i := first; i < end; i++ {
			if row, ok := entries[from].Row(ids[i]); ok {
				places[i] = Place{int32(from), int32(row)}
			}
		}
		return nil
	})
}

// Locate calls visit, once per segment, with the ascending positions of the rows that have the given ascending ids. The
// slice is reused. It returns the number of ids that no segment has, for example because compaction removed their rows.
func Locate(r IDReader, entries []*Entry, ids []uint64, visit func(segment int, rows []uint32)) (missing int, err error) {
	var rows []uint32
	missing = len(ids)
	report := func(segment int) {
		if missing -= len(rows); len(rows) > 0 {
			visit(segment, rows)
		}
		rows = rows[:0]
	}
	err = eachGroupOf(entries, ids, func(from, to, first, end int) error {
		if entries[from].Member == nil {
			rows = entries[from].AppendRows(rows, ids[first:end])
			report(from)
			return nil
		}
		found, err := sortedPlaces(r, entries[from:to], ids[first:end])
		for i, place := range found {
			if rows = append(rows, uint32(place)); i+1 == len(found) || found[i+1]>>32 != place>>32 {
				report(from + int(place>>32))
			}
		}
		return err
	})
	return missing, err
}

// sortedPlaces returns the places of the ids that have one in ascending order, each as segment<<32 | row.
func sortedPlaces(r IDReader, entries []*Entry, ids []uint64) ([]uint64, error) {
	places, err := Places(r, entries, ids)
	if err != nil {
		return nil, err
	}
	found := make([]uint64, 0, len(places))
	for _, p := range places {
		if p.Segment >= 0 {
			found = append(found, uint64(p.Segment)<<32|uint64(p.Row))
		}
	}
	slices.Sort(found)
	return found, nil
}
