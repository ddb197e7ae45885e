package storage

import (
	"math"
	"slices"
	"sort"

	"skein/storage/internal/compaction"
	"skein/storage/internal/manifest"
)

// stretch is adjacent local segments that compaction may merge with each other. It ends at a cut, or where a span does.
type stretch struct {
	segments []*manifest.Entry
	// The segments start in [first, end). The last one may reach further if it is older than the cut.
	first, end uint64
}

// closed reports whether a cut keeps new rows out of the stretch.
func (s stretch) closed() bool { return s.end != math.MaxUint64 }

// policy returns the tablet's policy as it applies to the stretch.
func (s stretch) policy(p compaction.Policy) compaction.Policy {
	p.Quiet = p.Quiet || s.closed()
	return p
}

// stretches divides the segments that are not cold. A tablet without cuts and spans has one stretch.
func (v *view) stretches() (list []stretch) {
	bounds := v.spanBounds()
	if len(bounds) == 0 {
		return []stretch{{v.manifest, 0, math.MaxUint64}}
	}
	bounds = append(bounds, math.MaxUint64)
	start, last := 0, -1 // the range in the manifest of the last stretch
	for from, to := range manifest.Groups(v.manifest) {
		id := v.manifest[from].FirstRow
		if v.spans.isCold(id) || slices.ContainsFunc(v.manifest[from:to], isCold) {
			continue
		}
		if from != last || id >= list[len(list)-1].end {
			at := sort.Search(len(bounds), func(i int) bool { return bounds[i] > id })
			start, list = from, append(list, stretch{end: bounds[at]})
			if at > 0 {
				list[len(list)-1].first = bounds[at-1]
			}
		}
		list[len(list)-1].segments, last = v.manifest[start:to:to], to
	}
	return list
}

// spanBounds returns the ascending ids at which a stretch must end.
func (v *view) spanBounds() []uint64 {
	bounds := slices.Clone(v.spans.cuts)
	for _, c := range v.spans.cold {
		bounds = append(bounds, c.first, c.end)
	}
	for _, c := range v.installed {
		bounds = append(bounds, c.First, c.End)
	}
	if c := v.spans.open; c != nil {
		bounds = append(bounds, c.First, c.End)
	}
	slices.Sort(bounds)
	return bounds
}

func isCold(s *manifest.Entry) bool { return s.Meta.Cold != nil }

// segmentsIn returns the range [from, to) of a manifest whose segments or runs may have an id in [first, end).
func segmentsIn(entries []*manifest.Entry, first, end uint64) (from, to int) {
	from = sort.Search(len(entries), func(i int) bool { return entries[i].LastRow() >= first })
	return from, max(from, sort.Search(len(entries), func(i int) bool { return entries[i].FirstRow >= end }))
}
