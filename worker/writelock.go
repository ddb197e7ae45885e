package worker

import (
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/proto/lockmove"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/worker/internal/locktable"
)

// errLocked refuses a write that must not wait, because it holds locks or may acquire some. The gateway retries the
// statement in a transaction, which can queue.
func (w *write) errLocked() error { return errLocked(w.table) }

func errLocked(table *catalog.Table) error {
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to concurrent update", table.Name).
		WithDetail("Another transaction has locked a row or a key.").WithHint("Run the transaction again.").
		Because(sqlstate.ConcurrentChange, sqlstate.Object{})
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
	wanted.Rows = rowid.Below(set, rowid.Locked)
	if w.behindTableLock() || !w.service.locks.Try(wanted) {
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

// checkAdmitted refuses a write that must queue in a transaction, whatever its keys are.
func (w *write) checkAdmitted() error {
	smallUpsert := w.replaces() && w.header.GetSince() != 0
	if w.behindTableLock() || smallUpsert && w.bypassesLocks() {
		return w.errLocked()
	}
	return nil
}

func (w *write) replaces() bool { return w.header.GetOnConflict() == pb.WriteHeader_REPLACE }

// isSubtransaction reports whether the write only stages rows, whose keys its transaction locks afterwards.
func (w *write) isSubtransaction() bool {
	txn := w.header.GetTransactionId()
	return flightproto.ParentTransaction(txn) != lockmove.Committer(txn)
}

// unlockedKeys returns the write's site if it has primary keys that no statement has locked. A statement outside a
// transaction may hold other locks, such as those on its unique values.
func (w *write) unlockedKeys() (_ intentSite, unlocked bool) {
	if len(w.table.PrimaryKey) == 0 {
		return intentSite{}, false
	}
	owner := w.lockRequest().Owner
	commitsTransaction := w.header.GetSnapshot() != 0 && !w.header.GetYields() && !w.isSubtransaction()
	if commitsTransaction && w.service.locks.IsOpen(w.tablet, owner) {
		return intentSite{}, false
	}
	return w.service.intentSite(w.tablet, w.header.GetTransactionId())
}

// awaitKeyLocks waits until no other transaction has locked a primary key in a range of a batch, or is changing the row
// that has such a key. A write that depends on a snapshot fails instead of waiting.
//
// Nothing keeps a transaction from locking those keys afterwards. The write therefore claims them when it has all rows.
func (w *write) awaitKeyLocks(batch *columnar.Batch, from, to int) error {
	if err := w.checkAdmitted(); err != nil {
		return err
	}
	site, unlocked := w.unlockedKeys()
	if !unlocked || !mayBlock(w.service.locks.HeldByOthers(w.tablet, site.owner), rowModeOf(w.replaces())) {
		return nil
	}
	keys, err := site.listKeys(w.table, w.replaces(), sliceBatch(batch, from, to))
	if err != nil {
		return err
	}
	wanted, err := keys.request()
	if wanted == nil {
		return err
	}
	return w.awaitNoConflict(w.ctx, func() (*locktable.Request, error) { return keys.blocked(wanted) })
}

// claimListed gives a Committing intent to a write that is about to commit or prepare its buffered rows.
func (w *write) claimListed() error {
	if w.rows == 0 {
		return nil
	}
	if err := w.checkAdmitted(); err != nil {
		return err
	}
	site, unlocked := w.unlockedKeys()
	if !unlocked {
		return nil
	}
	w.endTail()
	keys, err := site.listKeys(w.table, w.replaces(), w.pending...)
	if err != nil {
		return err
	}
	return w.awaitNoConflict(w.parent, func() (*locktable.Request, error) { return site.claim(keys) })
}

// claimStaged gives an intent to a write that has staged all its rows, and waits for the locks on their keys. The intent
// is Committing only if the write commits by itself. Otherwise it may yet wait on another tablet.
func (w *write) claimStaged() error {
	keepsKeys := len(w.header.GetChangedColumns()) > 0
	if w.segments == 0 || keepsKeys || w.isSubtransaction() {
		return nil
	}
	site, unlocked := w.unlockedKeys()
	if !unlocked {
		return nil
	}
	keys := stagedKeys{site}
	return w.awaitNoConflict(w.parent, func() (*locktable.Request, error) {
		if w.header.GetAutoCommit() {
			return site.claim(keys)
		}
		site.publish(keys, locktable.Waiting)
		return keys.conflict()
	})
}

// awaitNoConflict calls conflict, and waits for the request that it returns, until it returns nil.
func (w *write) awaitNoConflict(ctx context.Context, conflict func() (*locktable.Request, error)) error {
	for waited := false; ; waited = true {
		if ctx.Err() != nil {
			return w.cause()
		}
		if waited && w.outcomeMayBeEvicted() {
			return w.errLocked()
		}
		wait, err := conflict()
		if wait == nil || err != nil {
			return err
		}
		if w.noWait {
			return w.errLocked()
		}
		w.service.awaitHolders(ctx, wait)
	}
}

// outcomeMayBeEvicted reports whether a write has waited so long that its tablet would answer the commit with 40003.
// Failing before the commit is better, because the gateway can then be sure that this attempt stored nothing.
func (w *write) outcomeMayBeEvicted() bool {
	tablet, _ := w.service.node.Tablet(w.tablet)
	history, ok := tablet.(interface{ MayHaveForgotten(string, uint64) bool })
	return ok && w.header.GetAutoCommit() && history.MayHaveForgotten(w.header.GetTransactionId(), w.header.GetSince())
}
