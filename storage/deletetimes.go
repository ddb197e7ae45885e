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

// coalescibleAt returns the lowest value of cutoffs.expired, from the present one on, at which a segment may have enough
// timestamps to forget.
func coalescibleAt(s *manifest.Entry, expired uint64) uint64 {
	enough := threshold.CoalescedDeletes.Int()
	if s.Dropped != 0 || s.Deletes.Timed() < enough {
		return math.MaxUint64
	}
	if n, next := s.Deletes.TimedBy(expired); n < enough {
		return next
	}
	return expired
}

// coalesceDeletes forgets the exact timestamps of the deletes at or before expired, in some segments that have many. It
// reports whether there were any. On a full disk it does nothing, because the reserve must last for deletes.
func (c *compactor) coalesceDeletes(expired uint64) (found bool, err error) {
	v, chosen, rows := c.tablet.views.current(), map[uint64]bool{}, 0
	for _, s := range v.manifest {
		if rows < deadRows && coalescibleAt(s, expired) == expired {
			chosen[s.ID] = true
			rows += s.Deletes.Count
		}
	}
	if len(chosen) == 0 || c.tablet.store.CheckSpace() != nil {
		return false, nil
	}
	return true, c.tablet.switchSegments(v, func(w *localWriter, next *segmentSet) error {
		next.manifest = slices.Clone(next.manifest)
		for i, s := range next.manifest {
			if !chosen[s.ID] {
				continue
			}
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
