package storage

import (
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/sqlstate"
	"skein/storage/internal/manifest"
)

// ObserveDamage has report called whenever a read meets a corrupt committed segment of a tablet, whether it reads for a
// query, a write, a compaction or a split. report runs on the reader's goroutine, and must not wait for the tablet.
func ObserveDamage(t *Tablet, report func(cause error)) { t.onDamage.Store(&report) }

// ReadFailed implements chunks.Store. It verifies the segment first, because a read also fails if its segment was deleted
// under it, as that of an aborted transaction may be.
func (s chunkStore) ReadFailed(id catalog.TabletID, segment uint64) {
	t := s.tablet(id)
	if t == nil || t.onDamage.Load() == nil {
		return
	}
	v := t.views.pin()
	defer t.unpin(v)
	inManifest := slices.ContainsFunc(v.manifest, func(e *manifest.Entry) bool { return e.ID == segment })
	inHistory := slices.ContainsFunc(v.history.segments, func(h *manifest.HistorySegment) bool { return h.ID == segment })
	runs := manifest.Runs(v.manifest)
	var err error
	if inManifest || inHistory {
		err = s.db.Badger().View(func(txn *badger.Txn) error { return t.verifySegment(txn, v.space, segment, inHistory) })
	} else if at := slices.IndexFunc(runs, func(run *manifest.Run) bool { return run.ID == segment }); at >= 0 {
		err = t.verifyIDMap(s.db.Read, v.space, runs[at])
	}
	t.reportDamage(err)
}

// reportDamage tells the tablet's observer if a verification of local data has found some.
func (t *Tablet) reportDamage(err error) {
	if report := t.onDamage.Load(); report != nil && sqlstate.CodeOf(err) == sqlstate.DataCorrupted && t.Err() == nil {
		(*report)(err)
	}
}

// verifyingStore is the chunkStore of a verification, whose caller reports the damage.
type verifyingStore struct{ chunkStore }

func (verifyingStore) ReadFailed(catalog.TabletID, uint64) {}
