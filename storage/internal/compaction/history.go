package compaction

import (
	"cmp"
	"math/bits"
	"slices"

	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// PickHistory returns a group of history segments to merge, or nil. The merge discards rows deleted at or before
// expired. A segment is rewritten for that reason alone when half its rows have expired, or under disk pressure one of
// its manifest.Shares.
func (p Policy) PickHistory(segments []*manifest.HistorySegment, expired uint64, short bool) []*manifest.HistorySegment {
	worth := manifest.Shares / 2
	if short {
		worth = 1
	}
	if slices.ContainsFunc(segments, func(h *manifest.HistorySegment) bool { return HasUnknownColumn(p.Table, h.Meta) }) {
		return nil // until the metadata has caught up
	}
	var small []*manifest.HistorySegment
	for _, h := range segments {
		if h.SharesDeleted(expired) >= worth || p.Force && (h.Deleted[0] <= expired || p.droppedBytes(h.Meta) > 0) {
			return []*manifest.HistorySegment{h}
		}
		if n := p.MinSegments; h.Meta.Rows*n <= segment.MaxRows && decodedSize(h.Meta)*int64(n) <= p.MaxBytes {
			small = append(small, h)
		}
	}
	// Segments of one size class and a similar age merge, so they also expire together.
	class := func(h *manifest.HistorySegment) int { return (bits.Len(uint(h.Meta.Rows)) - 1) / 3 }
	slices.SortFunc(small, func(a, b *manifest.HistorySegment) int {
		return cmp.Or(cmp.Compare(class(a), class(b)), cmp.Compare(a.End(), b.End()))
	})
	for i := 0; i < len(small); {
		end, rows, size := i, 0, int64(0)
		for end < len(small) && end-i < maxMergedInputs && class(small[end]) == class(small[i]) && p.compatible(small[i].Meta, small[end].Meta) {
			if rows, size = rows+small[end].Meta.Rows, size+decodedSize(small[end].Meta); rows > segment.MaxRows || size > p.MaxBytes {
				break
			}
			end++
		}
		if end-i >= p.MinSegments {
			return small[i:end]
		}
		i = max(end, i+1)
	}
	return nil
}
