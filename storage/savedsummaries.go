package storage

import (
	"encoding/binary"
	"fmt"

	"github.com/dgraph-io/badger/v4"

	"skein/storage/internal/encoding"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// A start needs each segment's summary, and the planner needs its sketches. Reading them takes two random reads for each
// segment, so compaction saves the summaries under adjacent keys, together with the union of the sketches.
//
//   - The records are copies. A segment without one is read, and checks and scrubs read only the segments.
//   - A segment's id can be used again after a restart. deleteOrphans has deleted its record by then.
//   - Release 0.5 would not delete the records, so none is written while it may return.

const (
	// savedTogether is how many new segments are worth another copy of the sketches.
	savedTogether = 16
	savedPerTurn  = 1024
)

// restoreSummaries gives the committed and history segments their saved summaries.
func (ls *localState) restoreSummaries(txn *badger.Txn) error {
	saved := make(map[uint64]*segment.Meta, len(ls.manifest))
	err := ls.space.Scan(txn, []byte{keySummary}, func(key, value []byte) error {
		if len(key) != 9 {
			return fmt.Errorf("summary key of %d bytes", len(key))
		}
		r, _, err := manifest.OpenRecord(value, "summary")
		if err == nil {
			saved[binary.BigEndian.Uint64(key[1:])], err = segment.RestoreSummary(r.Take(uint64(r.Len())))
		}
		return err
	})
	for _, s := range ls.manifest {
		s.Meta = saved[s.ID]
	}
	for _, h := range ls.history.segments {
		h.Meta = saved[h.ID]
	}
	return err
}

func summaryRecord(m *segment.Meta) []byte {
	return manifest.AppendChecksum(append([]byte{manifest.VersionSortedRuns}, m.EncodeSummary()...))
}

// unsaved lists segments without a saved summary. Unless the tablet is quiet, it leaves out those that may soon be merged.
func (v *view) unsaved(quiet bool) (list []segment.Stored) {
	add := func(id uint64, m *segment.Meta) {
		lasting := quiet || m.Rows >= segment.MaxRows/2 || m.Parts > 1
		if lasting && !m.Saved && m.Memory == nil && len(list) < savedPerTurn {
			list = append(list, segment.Stored{ID: id, Meta: m})
		}
	}
	for _, s := range v.manifest {
		add(s.ID, s.Meta)
	}
	for _, h := range v.history.segments {
		add(h.ID, h.Meta)
	}
	return list
}

// saveSummaries takes one turn of saving, and reports whether no other is needed.
func (c *compactor) saveSummaries() (done bool, err error) {
	t := c.tablet
	v := t.views.current()
	unsaved := v.unsaved(t.expiry.idleFor(t.store.opts.QuietAfter))
	due := len(unsaved) >= savedTogether || t.sketches.outdated.Load()
	if !due || t.store.format() == encoding.Unblocked || t.store.CheckSpace() != nil {
		return true, nil
	}
	t.sketches.outdated.Store(false)
	records := []Record{{Key: []byte{keySketches}, Value: t.sketchesRecord(v)}}
	for _, s := range unsaved {
		records = append(records, Record{Key: summaryKey(s.ID), Value: summaryRecord(s.Meta)})
	}
	if err := t.writeLocal(v.space, records); err != nil {
		return false, err
	}
	for _, s := range unsaved {
		s.Meta.Saved = true
	}
	return len(unsaved) < savedPerTurn, nil
}

// writeLocal stores records unless the tablet is closed. A new replica of a dropped tablet uses the same keys.
func (t *Tablet) writeLocal(sp *kv.Space, records []Record) error {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.Err(); err != nil {
		return err
	}
	batch := t.store.db.NewBulkBatch()
	defer batch.Discard()
	for _, r := range records {
		if err := batch.Set(sp.Key(r.Key), r.Value); err != nil {
			return err
		}
	}
	return batch.Commit()
}
