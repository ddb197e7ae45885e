package storage

import (
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
)

// unreferenced lists the segments that a merge has stored, and that no record names yet. A full disk or a crash leaves
// them as orphans.
type unreferenced struct {
	tablet   *Tablet
	instance uint64 // of the state that the merge reads
	stored   obsoleteData
}

// store writes the parts of a segment, and returns its new id. It fails with errNoSwitch if a Raft snapshot has replaced the
// state. It holds applyMu, because a new replica of a dropped tablet uses the same keys.
func (u *unreferenced) store(parts [][]byte) (id uint64, err error) {
	t, bytes := u.tablet, int64(0)
	for _, part := range parts {
		bytes += int64(len(part))
	}
	defer t.store.unwritten.Add(-bytes)
	if err := t.store.db.AdmitRewrite(t.store.unwritten.Add(bytes)); err != nil {
		return 0, err
	}
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	ls := &t.state.local
	if err := t.Err(); err != nil {
		return 0, err
	}
	if ls.instance != u.instance {
		return 0, errNoSwitch
	}
	ls.lastSegment++
	id = localSegment | ls.lastSegment
	u.stored = ls.obsoleteData(append(u.stored.segments, obsoleteSegment{id: id, parts: len(parts)}))
	batch := t.store.db.NewBulkBatch()
	defer batch.Discard()
	for p := 0; p < len(parts) && err == nil; p++ {
		err = batch.Set(ls.space.Key(chunks.PartKey(id, p)), parts[p])
	}
	if err == nil {
		err = batch.Commit()
	}
	return id, disk.WrapError(err, "writing tablet %d", t.id)
}

// keep notes that records name the segments now.
func (u *unreferenced) keep() { u.stored = obsoleteData{} }

// discard queues the segments for deletion. A stopped tablet leaves them to its next opening, which may use their ids again.
func (u *unreferenced) discard() {
	if u.tablet.Err() == nil {
		u.tablet.views.markObsolete(u.stored)
	}
	u.stored = obsoleteData{}
}
