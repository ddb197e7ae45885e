package storage

import (
	"skein/storage/internal/disk"
	"skein/storage/internal/encoding"
)

// Usage describes what a store holds, and how its background work keeps up.
type Usage struct {
	// DiskBytes is the space that the store's files take. FreeBytes is what their volume has left.
	DiskBytes, FreeBytes uint64
	// LiveBytes estimates the encoded size of the rows that are not deleted, without what is in the bucket.
	LiveBytes uint64
	// HistoryBytes is the encoded size of the history segments.
	HistoryBytes uint64
	// Compacting is the number of tablets whose last turn of compaction has left work.
	Compacting int
	// CacheHits and CacheMisses count the requests for decoded chunks.
	CacheHits, CacheMisses uint64
	CacheBytes             int64
}

// EncodingsRead says for each encoding that samples choose whether the process has decoded it.
func EncodingsRead() map[string]bool { return encoding.Reads() }

// Usage lists the store's directory, and reads no rows.
func (s *Store) Usage() (u Usage, err error) {
	for _, t := range s.openTablets() {
		v := t.views.current()
		u.HistoryBytes += v.storedBytes().history(v.history)
		if t.compactor.compacting.Load() {
			u.Compacting++
		}
		u.LiveBytes += v.idMapBytes()
		for _, seg := range v.manifest {
			if seg.Dropped == 0 && seg.Meta.Rows > 0 {
				u.LiveBytes += uint64(seg.Meta.ChunkBytes-seg.Meta.ColdBytes()) * uint64(seg.LiveRows()) / uint64(seg.Meta.Rows)
			}
		}
	}
	u.CacheHits, u.CacheMisses = s.cache.Requests()
	u.CacheBytes, u.DiskBytes = s.cache.Used(), uint64(disk.UsedBytes(s.opts.Dir))
	u.FreeBytes, _, err = s.db.Volume()
	return u, err
}
