package storage

import (
	"cmp"
	"slices"

	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// storedBytes is the size of each segment of a view. A shared chunk counts only for the newest segment
// that has it, because the older ones expire without freeing it.
type storedBytes struct {
	shared map[uint64]int // by segment id: the bytes that count for a newer segment
}

func (b storedBytes) of(id uint64, m *segment.Meta) uint64 {
	return uint64(m.HeaderBytes + m.ChunkBytes - b.shared[id])
}

// deleted is the deleted rows' share of a committed segment.
func (b storedBytes) deleted(s *manifest.Entry) uint64 {
	return b.of(s.ID, s.Meta) * uint64(s.Meta.Rows-s.LiveRows()) / uint64(s.Meta.Rows)
}

// history is the size of history segments.
func (b storedBytes) history(h history) (n uint64) {
	for _, s := range h.segments {
		n += b.of(s.ID, s.Meta)
	}
	return n
}

func (v *view) storedBytes() (b storedBytes) {
	if !slices.ContainsFunc(v.manifest, func(s *manifest.Entry) bool { return s.Meta.Shared != nil }) &&
		!slices.ContainsFunc(v.history.segments, func(h *manifest.HistorySegment) bool { return h.Meta.Shared != nil }) {
		return b
	}
	all := slices.Clone(v.manifest)
	for _, h := range v.history.segments {
		all = append(all, &manifest.Entry{ID: h.ID, Meta: h.Meta, MinTS: h.MinTS})
	}
	slices.SortFunc(all, func(x, y *manifest.Entry) int { return cmp.Compare(y.MinTS, x.MinTS) })
	b.shared = map[uint64]int{}
	counted := map[segment.ChunkID]bool{}
	for _, s := range all {
		s.Meta.EachChunk(s.ID, func(chunk segment.ChunkID, bytes int) {
			if counted[chunk] {
				b.shared[s.ID] += bytes
			} else if s.Meta.Shared != nil && bytes > 0 {
				counted[chunk] = true
			}
		})
	}
	return b
}
