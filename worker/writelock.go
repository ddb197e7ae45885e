package worker

import (
	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/lockmode"
	"skein/internal/lockmove"
	"skein/internal/rowid"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/locktable"
)

// errLocked refuses a write that must not wait, because it holds locks or may acquire some. The gateway retries the
// statement in a transaction, which can queue.
func (w *write) errLocked() error {
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to concurrent update", w.table.Name).
		WithDetail("Another transaction has locked a row or a key.").WithHint("Run the transaction again.")
}

// behindTableLock reports whether the write must queue behind a statement that waits for the table's Exclusive lock.
func (w *write) behindTableLock() bool {
	return w.header.GetYields() && w.service.locks.IsClosed(w.tablet, w.table.Version)
}

// lockRows locks the rows that a write deletes, until its transaction ends on the tablet.
func (w *write) lockRows(ids []uint64) error {
	if len(ids) == 0 {
		return nil
	}
	set := rowid.NewSet(ids)
	if err := w.lockSet(&set); err != nil || !w.bypassesLocks() {
		return err
	}
	return w.errLocked()
}

// bypassesLocks reports whether a statement that could queue for locks has reached a worker that does not have them.
func (w *write) bypassesLocks() bool {
	return w.header.GetYields() && w.service.mover.elsewhere(w.tablet)
}

// lockSet is lockRows for a set.
func (w *write) lockSet(set *rowid.Set) error {
	wanted := w.lockRequest()
	// Ids from rowid.Locked upwards need no lock: the transaction has locked those rows already, or no other
	// transaction can see them.
	if wanted.Rows = rowid.Below(set, rowid.Locked); w.behindTableLock() || !w.service.locks.Try(wanted) {
		return w.errLocked()
	}
	return nil
}

// lockRequest returns an empty request. A write to a draft definition holds the table's write lock, so lockRequest
// first evicts the other writers.
func (w *write) lockRequest() *locktable.Request {
	owner := flightproto.ParentTransaction(w.header.GetTransactionId())
	if w.table.Draft {
		w.service.locks.Evict(w.tablet, owner)
	}
	return &locktable.Request{Owner: owner, Tablet: w.tablet}
}

// awaitKeyLocks waits until no other transaction has locked a primary key in a range of a batch, or is changing the row
// that has such a key. A write that depends on a snapshot, or that prepares with its rows, fails instead of waiting.
func (w *write) awaitKeyLocks(batch *columnar.Batch, from, to int) error {
	smallUpsert := w.header.GetOnConflict() == pb.WriteHeader_REPLACE && w.header.GetSince() != 0
	if w.behindTableLock() || smallUpsert && w.bypassesLocks() {
		return w.errLocked()
	}
	if len(w.table.PrimaryKey) == 0 {
		return nil
	}
	wanted := w.lockRequest()
	commits := w.header.GetSnapshot() != 0 && wanted.Owner == lockmove.Committer(w.header.GetTransactionId())
	if commits && w.service.locks.IsOpen(w.tablet, wanted.Owner) {
		return nil // This write commits a transaction whose statements have already locked their keys.
	}
	if wanted.Transient = true; w.header.GetOnConflict() != pb.WriteHeader_REPLACE {
		wanted.Mode = lockmode.Check
	}
	others := w.service.locks.HeldByOthers(w.tablet, wanted.Owner)
	rows := wanted.Mode.Conflicts(others.Rows)
	if !rows && !others.Keys && len(others.Staged) == 0 {
		return nil
	}
	batch = sliceBatch(batch, from, to)
	columns := make([]*columnar.Vector, len(w.table.PrimaryKey))
	for i, at := range w.table.PrimaryKey {
		var err error
		if columns[i], err = batch.Cols[at].Flatten(); err != nil {
			return err
		}
	}
	encoded := catalog.EncodeKeys(columns, batch.Len)
	wanted.Keys = make([][]byte, batch.Len)
	for i := range wanted.Keys {
		wanted.Keys[i] = encoded.Key(i)
	}
	tablet, err := w.service.transactionalTablet(w.tablet)
	if err == nil && rows {
		err = tablet.FindKeys(0, &storage.Uncommitted{}, wanted.Keys, func(_ []byte, row uint64) bool { wanted.Rows.Add(row); return true })
	}
	if err != nil {
		return err
	}
	return w.awaitNoConflict(tablet, wanted)
}

// awaitNoConflict waits until a Transient request conflicts with no lock and no staged key.
func (w *write) awaitNoConflict(tablet transactionalTablet, wanted *locktable.Request) error {
	locks := w.service.locks
	for waited := false; ; waited = true {
		staged := w.service.stagedConflict(tablet, wanted, locks.HeldByOthers(w.tablet, wanted.Owner).Staged)
		switch {
		case w.ctx.Err() != nil:
			return w.cause()
		case waited && w.outcomeMayBeEvicted():
			return w.errLocked()
		case staged == nil && locks.Try(wanted):
			return nil
		case w.noWait:
			return w.errLocked()
		case staged != nil:
			w.service.awaitBriefly(w.ctx, staged)
		default:
			locks.Acquire(w.ctx, wanted)
		}
	}
}

// outcomeMayBeEvicted reports whether a write has waited so long that its tablet would answer the commit with 40003.
// Failing before the commit is better, because the gateway can then be sure that this attempt stored nothing.
func (w *write) outcomeMayBeEvicted() bool {
	tablet, _ := w.service.node.Tablet(w.tablet)
	history, ok := tablet.(interface{ MayHaveForgotten(string, uint64) bool })
	return ok && w.header.GetAutoCommit() && history.MayHaveForgotten(w.header.GetTransactionId(), w.header.GetSince())
}
