package storage

import (
	"slices"

	"skein/internal/types/rowid"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// microsecond is the difference between the timestamps of two consecutive microseconds.
const microsecond = 1 << logicalBits

// ReadCheckSnapshot returns a snapshot whose ScanChanges has every change that another transaction commits up to ts, and
// perhaps some more. Transaction txn checks its reads with it, and is to commit at ts. That timestamp must end a
// microsecond, and the tablet must be readable at it.
//
// Other prepared transactions may be checking their reads too, so to wait for all of them could deadlock. The order of the
// ids decides instead, as in wait-die. A greater id causes an *InDoubtError. The changes of a smaller id count as committed.
// Of two transactions that have each changed what the other has read, the older thus commits.
func (t *Tablet) ReadCheckSnapshot(ts uint64, txn string) (*Snapshot, error) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.Err(); err != nil {
		return nil, err
	}
	v := *t.views.pin()
	v.manifest = slices.Clone(v.manifest)
	v.prepared = slices.DeleteFunc(slices.Clone(v.prepared), func(p InDoubt) bool { return p.Txn <= txn })
	if own := t.state.replicated.txns[txn]; own != nil && own.prepared {
		v.seal.sealed = 0 // The split or merge waits for txn, and its successors commit above txn.
	}
	// A scan of changes omits a row that is deleted in the microsecond of its insert. The assumed commits therefore get a
	// microsecond of their own, where they cannot hide a real one.
	s := &Snapshot{tablet: t, ts: ts + microsecond, view: &v}
	err := v.readable(t.id, ts)
	for _, other := range t.state.replicated.txns {
		if mayPrecede := other.prepared && other.floor < ts; err == nil && mayPrecede && other.id < txn {
			err = s.assumeCommitted(other)
		}
	}
	if err != nil {
		s.Release()
		return nil, err
	}
	return s, nil
}

// assumeCommitted applies a prepared transaction to a private snapshot, at the snapshot's timestamp.
func (s *Snapshot) assumeCommitted(tx *transaction) error {
	v := s.view
	if tx.truncates() {
		for i, seg := range v.manifest {
			if seg.Dropped == 0 {
				entry := *seg
				entry.Dropped = s.ts
				v.manifest[i] = &entry
			}
		}
	}
	r := s.tablet.store.reader(s.tablet.Table(), v)
	for ids := range rowid.Chunks(&tx.effect.rows, command.MaxDeleteRows) {
		_, err := manifest.Locate(r, v.manifest, ids, func(i int, rows []uint32) {
			entry := *v.manifest[i]
			entry.Deletes, _ = entry.Deletes.With(entry.Meta.Rows, rows, s.ts)
			v.manifest[i] = &entry
		})
		if err != nil {
			return err
		}
	}
	s.assumed = tx.appendEntries(s.assumed, rowid.Prepared, s.ts)
	return nil
}
