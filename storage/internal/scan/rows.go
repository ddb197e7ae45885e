package scan

import (
	"iter"
	"slices"

	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// searchGroups divides segments into those in which one search finds an id: the members of a sorted run, or a single
// segment. Unlike manifest.Groups it allows history segments, which overlap the others and have no id map. A cold run may have
// none either, but its members are never rewritten, and so never overlap.
func searchGroups(segments []*manifest.Entry) iter.Seq[[]*manifest.Entry] {
	mapped := func(seg *manifest.Entry) bool { return seg.Member != nil && seg.Run().MapParts() > 0 }
	cold := func(seg *manifest.Entry) bool { return seg.Member != nil && seg.Meta.Cold != nil }
	inOneRun := func(a, b *manifest.Entry) bool {
		return mapped(a) && mapped(b) && a.FirstRow == b.FirstRow || cold(a) && cold(b) && a.Run() == b.Run()
	}
	return func(yield func([]*manifest.Entry) bool) {
		for rest := segments; len(rest) > 0; {
			n := 1
			for n < len(rest) && inOneRun(rest[0], rest[n]) {
				n++
			}
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// unitsOfRows returns a unit for each block that has one of some ascending row ids, from the first such row to the last.
func unitsOfRows(r *chunks.Reader, segments []*manifest.Entry, ids []uint64) (units []*scanUnit, _ error) {
	for group := range searchGroups(segments) {
		first, _ := slices.BinarySearch(ids, group[0].FirstRow)
		end, _ := slices.BinarySearch(ids, group[0].LastRow()+1)
		_, err := manifest.Locate(r, group, ids[first:end], func(at int, rows []uint32) {
			for len(rows) > 0 {
				n, _ := slices.BinarySearch(rows, (rows[0]/segment.BlockRows+1)*segment.BlockRows)
				units, rows = append(units, newScanUnit(group[at], int(rows[0]), int(rows[n-1])+1, nil)), rows[n:]
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return units, nil
}
