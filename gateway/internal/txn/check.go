package txn

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/sqlstate"
)

// keyChecker locks and checks the keys of each statement, so that writers queue and a violation is reported by the
// statement that causes it. The constraints do not depend on it: validation at the commit enforces them (see
// constraint.Checker.Validate). Its methods need the statement lock.
type keyChecker struct {
	cluster  *cluster.Client
	tx       *Transaction
	snapshot *Snapshot
	catalog  *CatalogChanges
	writes   *WriteSet
	locks    *LockSet
}

// checkLatest calls lock, and then runs check on the latest committed rows and the transaction's own rows. If check
// finds a violation, concurrent reports whether the transaction's snapshot is free of it.
//
// If another transaction is changing the row that causes the violation, checkLatest waits for that transaction and
// starts again. It first releases the locks that it took, because the other transaction may need them. It waits only
// once per value, so constant updates cannot starve it.
func (k *keyChecker) checkLatest(ctx context.Context, violation sqlstate.Code, lock func() error, check func(context.Context, constraint.QueryFunc, constraint.Read) error) (concurrent bool, err error) {
	at := func(timestamp uint64) error {
		return check(ctx, k.tx.queries(), constraint.Read{At: timestamp})
	}
	for awaited, again := map[string]bool{}, true; again; {
		savepoint := k.locks.newSavepoint()
		if err := lock(); err != nil {
			return false, err
		}
		now := k.cluster.Clock.Now()
		err = at(now)
		blocker := constraint.BlockerOf(err)
		if blocker == nil || awaited[blocker.Value] {
			break
		}
		awaited[blocker.Value] = true
		k.locks.releaseSince(savepoint)
		var failure error
		if again, failure = k.tx.manager.AwaitBlocker(ctx, Env{k.locks.state, k.tx}, blocker, now); failure != nil {
			return false, failure
		}
	}
	return err != nil && sqlstate.CodeOf(err) == violation && at(k.snapshot.At()) == nil, err
}

// uniqueCheck is constraint.UniqueKeys.Taken or Collisions.
type uniqueCheck func(context.Context, constraint.QueryFunc, constraint.Read, *catalog.Table) error

// checkUnique locks new values of a table's unique keys together with other claims, and checks them with
// checkLatest. The error has ErrKeyTaken if the check passes on the snapshot.
//
// The check also runs after a wait that makes the statement run again. That statement would otherwise keep the lock on a
// value that the former holder has inserted.
func (k *keyChecker) checkUnique(ctx context.Context, table *catalog.Table, values constraint.UniqueKeys, wanted claims, check uniqueCheck) error {
	k.locks.claimValues(wanted, table, values)
	contended := false
	lock := func() error {
		waited, err := k.locks.lockTablets(ctx, table, LockMode{}, wanted)
		contended = contended || waited
		return k.locks.finish(ctx, table, LockMode{}, false, err)
	}
	err := k.findDuplicate(ctx, table, lock, check)
	checked := err == nil || sqlstate.CodeOf(err) == sqlstate.UniqueViolation
	if !contended || !checked {
		return err
	}
	return cmp.Or(alsoTaken(k.snapshot.afterContention(table), err), err)
}

// findDuplicate is checkUnique with the caller's way to lock.
func (k *keyChecker) findDuplicate(ctx context.Context, table *catalog.Table, lock func() error, check uniqueCheck) error {
	concurrent, err := k.checkLatest(ctx, sqlstate.UniqueViolation, lock, func(ctx context.Context, query constraint.QueryFunc, read constraint.Read) error {
		return check(ctx, query, read, table)
	})
	if concurrent {
		return keyTaken{err}
	}
	return err
}

// checkReferences locks and checks the keys that a statement has left unchecked in its level, the last one.
func (k *keyChecker) checkReferences(ctx context.Context) error {
	for _, writes := range k.writes.lastLayers() {
		if writes.unchecked.Empty() {
			continue
		}
		err := writes.unchecked.Each(k.catalog.present(), writes.table, func(c constraint.ReferenceCheck) error {
			if k.tx.Deferred.defersReference(c.Reference) {
				return k.tx.Deferred.addReference(ctx, c)
			}
			return k.checkReference(ctx, c)
		})
		if err != nil {
			return err
		}
		writes.pending.References.Merge(writes.unchecked)
		writes.unchecked = constraint.References{}
	}
	return nil
}

// findOrphan is checkLatest for the keys of one foreign key.
func (k *keyChecker) findOrphan(ctx context.Context, c constraint.ReferenceCheck, lock func() error) (concurrent bool, err error) {
	if c.Hidden || !c.Removed && k.buffersParents(c) {
		return false, nil
	}
	return k.checkLatest(ctx, sqlstate.ForeignKeyViolation, lock, c.Run)
}

// checkReference locks and checks the keys of one foreign key, for a statement that can run again.
func (k *keyChecker) checkReference(ctx context.Context, c constraint.ReferenceCheck) error {
	concurrent, err := k.findOrphan(ctx, c, func() error { return k.locks.lockReference(ctx, c, false) })
	switch {
	case !concurrent:
		return err
	case c.Keys.Listed() || k.snapshot.readCommitted(): // The locks on listed keys keep a retry from hitting the same conflict.
		return Conflict(c.ConcurrentChange())
	}
	return c.ConcurrentChange()
}

// buffersParents reports whether the parents of all new children are in the transaction's buffers. That saves a query,
// which would have to stage the buffers.
func (k *keyChecker) buffersParents(c constraint.ReferenceCheck) bool {
	all, err := k.writes.inAnyLayout(c.Parent)
	if err != nil || !c.Keys.Listed() || !slices.Equal(c.ParentOrdinals(), c.Parent.PrimaryKey) {
		return false
	}
	return !slices.ContainsFunc(c.Keys.OfParents(c.Reference), func(key []byte) bool {
		return !slices.ContainsFunc(all, func(w *tableWrites) bool { _, ok := w.keys[string(key)]; return ok })
	})
}
