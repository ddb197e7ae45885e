package storage

import (
	"math"
	"slices"

	"skein/internal/base/threshold"
	"skein/storage/internal/manifest"
)

// Compaction usually takes deleted rows out of their segments, and their tombstones go with them. It leaves a sorted segment
// alone if the ttl will soon have deleted all its rows, which can take weeks. Its tombstones must then stay, but only those
// within the table's history need their own timestamps. The others shrink to one bit each.

// coalescibleAfter returns a timestamp that must have expired before coalesceDeletes can have work with a segment. It
// returns the greatest timestamp if the segment has too few tombstones.
func coalescibleAfter(s *manifest.Entry) uint64 {
	if s.Dropped != 0 || s.Deletes.Timed() < threshold.CoalescedDeletes.Int() {
		return math.MaxUint64
	}
	return s.Deletes.MinTS
}

// coalesceDeletes forgets the exact timestamps of the deletes at or before expired, in the segments that have many.
func (c *compactor) coalesceDeletes(expired uint64) (found bool, err error) {
	worthwhile := func(s *manifest.Entry) bool {
		return coalescibleAfter(s) < expired && s.Deletes.TimedBy(expired) >= threshold.CoalescedDeletes.Int()
	}
	v := c.tablet.views.current()
	if !slices.ContainsFunc(v.manifest, worthwhile) {
		return false, nil
	}
	return true, c.tablet.switchSegments(v, func(w *localWriter, next *segmentSet) error {
		next.manifest = slices.Clone(next.manifest)
		rows := 0
		for i, s := range next.manifest {
			if rows >= deadRows || !worthwhile(s) {
				continue
			}
			rows += s.Deletes.Count
			entry := *s
			deletes, horizon := s.Deletes.Coalesced(expired)
			entry.Deletes = deletes
			next.manifest[i], next.horizon = &entry, max(next.horizon, horizon)
			// A start reads this record before those of single pages, and so prefers it to any that has the same rows.
			if err := w.set(deletesKey(s.ID), deletes.Encode()); err != nil {
				return err
			}
		}
		return nil
	})
}
