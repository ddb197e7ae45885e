package storage

import (
	"encoding/binary"
	"fmt"
	"slices"

	"skein/storage/internal/cache"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
)

// A tablet's history segments hold deleted rows that compaction has taken out of the manifest.
// Only reads below the latest of those deletes look at them. This file reads them, and
// compacthistory.go writes them.

// history is a tablet's history segments. It is immutable.
type history struct {
	segments []*manifest.HistorySegment
	end      uint64 // readers at this timestamp and later need none of them
}

// with returns the history after some segments are removed and others added.
func (h history) with(removed, added []*manifest.HistorySegment) history {
	if len(removed)+len(added) == 0 {
		return h
	}
	gone := make(map[uint64]bool, len(removed))
	for _, s := range removed {
		gone[s.ID] = true
	}
	next := history{segments: slices.DeleteFunc(slices.Concat(h.segments, added), func(s *manifest.HistorySegment) bool { return gone[s.ID] })}
	for _, s := range next.segments {
		next.end = max(next.end, s.End())
	}
	return next
}

func (h *history) load(key, value []byte) error {
	if len(key) != 9 {
		return fmt.Errorf("key of a history segment of %d bytes", len(key))
	}
	s, err := manifest.DecodeHistorySegment(binary.BigEndian.Uint64(key[1:]), value)
	if err == nil {
		h.segments, h.end = append(h.segments, s), max(h.end, s.End())
	}
	return err
}

// readEntry reads the ids and timestamps of a history segment's rows, bypassing the cache.
func readEntry(r *chunks.Reader, h *manifest.HistorySegment) (entry *manifest.Entry, err error) {
	err = r.Value(historyRowsKey(h.ID), func(value []byte) (err error) {
		entry, err = manifest.DecodeWhole(h.Meta, value)
		return err
	})
	if err != nil {
		return nil, r.Failed(h.ID, "the row history", err)
	}
	return entry, nil
}

// loadHistory adds the history segments that have a row deleted after the snapshot's timestamp, and a row committed at
// or before committed.
func (s *Snapshot) loadHistory(committed uint64) (err error) {
	s.history, err = s.readHistory(s.ts, committed)
	return err
}

// readHistory returns the history segments that have a row deleted after deleted, and a row committed at or before
// committed.
func (s *Snapshot) readHistory(deleted, committed uint64) (past []*manifest.Entry, _ error) {
	v, store := s.view, s.tablet.store
	if deleted >= v.history.end {
		return nil, nil
	}
	r := store.reader(s.tablet.Table(), v)
	for _, h := range v.history.segments {
		if h.MinTS > committed || h.End() <= deleted {
			continue
		}
		entry, err := store.cache.Get(cache.Key{Instance: v.instance, Segment: h.ID, Column: cache.RowHistory}, func() (any, int64, error) {
			entry, err := readEntry(r, h)
			if err != nil {
				return nil, 0, err
			}
			return entry, entry.MemorySize(), nil
		})
		if err != nil {
			return nil, err
		}
		past = append(past, entry.(*manifest.Entry))
	}
	return past, nil
}

// OldestTimestamp is the least timestamp at which the replica can be read. It never falls.
func (t *Tablet) OldestTimestamp() uint64 { return t.views.current().horizon }

// HistoryBytes estimates the encoded size of the deleted rows that the replica keeps.
func (t *Tablet) HistoryBytes() (n uint64) {
	v := t.views.current()
	stored := v.storedBytes()
	for _, s := range v.manifest {
		n += stored.deleted(s)
	}
	return n + stored.history(v.history)
}

// LiveBytes is Bytes without the share of the deleted rows.
func (t *Tablet) LiveBytes() (n uint64) {
	v := t.views.current()
	n = v.idMapBytes()
	for _, s := range v.manifest {
		n += uint64(s.Meta.HeaderBytes+s.Meta.ChunkBytes) - storedBytes{}.deleted(s)
	}
	return n
}
