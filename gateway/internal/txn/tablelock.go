package txn

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// A transaction that alters a table holds its write lock. Its statements see a draft of the
// definition, which travels to the workers with their plans and writes. The commit stores the
// definition and releases the lock in one command of the meta group.
//
// Invariant: buffered rows have the columns of the present draft. Staged rows name columns by id,
// so the transaction stages its buffers before it alters their table.

// TableLock is a table's write lock.
type TableLock struct {
	Table      *catalog.Table // the version that the lock has created
	LastCommit uint64         // of another writer
	// Release ends the renewals. It also unlocks the table, unless a commit has done so.
	Release func(committed bool)

	read bool // a statement has read the table under the lock
}

// Owns reports whether the transaction has locked or created a table.
func (c *CatalogChanges) Owns(id catalog.TableID) bool {
	return c.tableLocks[id] != nil || c.created(id)
}

// LockTables calls acquire, which sets the lock of each table that it gets. It keeps them until the statement
// is undone or the transaction ends, or none if acquire fails. The caller runs inside Write.
func (t *Transaction) LockTables(ctx context.Context, tables []*catalog.Table, acquire func([]*TableLock) error) error {
	if len(tables) == 0 {
		return nil
	}
	for _, table := range tables {
		if _, err := t.Writes.inAnyLayout(table); err != nil {
			return err
		}
	}
	locks := make([]*TableLock, len(tables))
	err := acquire(locks)
	if err == nil {
		err = t.Catalog.hold(ctx, locks)
	}
	newest := uint64(0)
	for _, lock := range locks {
		if lock == nil {
			continue
		}
		t.Writes.passFence(lock.Table)
		if newest = max(newest, lock.LastCommit, lock.Table.Defined); err != nil {
			lock.Release(false)
		}
	}
	if err == nil && newest > t.Snapshot.At() {
		t.Snapshot.Renew()
	}
	return err
}

// hold keeps the locks of tables until the last level is undone or the transaction ends.
func (c *CatalogChanges) hold(ctx context.Context, locks []*TableLock) error {
	unlocks := make([]metastore.CatalogChange, len(locks))
	for i, lock := range locks {
		unlocks[i].Unlock = &metastore.HeldLock{ID: lock.Table.ID, Version: lock.Table.Version, Name: lock.Table.QualifiedName()}
	}
	if err := c.define(ctx, unlocks[:len(locks)-1], unlocks[len(locks)-1]); err != nil {
		return err
	}
	if c.tableLocks == nil {
		c.tableLocks = map[catalog.TableID]*TableLock{}
	}
	for _, lock := range locks {
		c.tableLocks[lock.Table.ID] = lock
	}
	return nil
}

// Recheck checks the deleted and locked rows of a table, and the foreign keys of its writes. The commit will not check
// them, because a rewrite of the table replaces those writes. The caller has locked all tables concerned, and runs
// inside Write.
func (t *Transaction) Recheck(ctx context.Context, table *catalog.Table) error {
	if err := t.Locks.reroute(ctx); err != nil {
		return err
	}
	all, err := t.Writes.of(table)
	if err != nil {
		return err
	}
	var pending constraint.Pending
	for _, writes := range all {
		if err := t.Locks.confirmLocks(ctx, table, writes); err != nil {
			return Conflict(err)
		}
		if err := t.Locks.confirmDeletes(ctx, table, writes); err != nil {
			return err
		}
		pending.Merge(writes.pending)
	}
	pending.Retain(table)
	return pending.References.Each(t.Catalog.present(), table, func(c constraint.ReferenceCheck) error {
		err := t.keys.checkReference(ctx, c)
		if err != nil && t.Deferred.defersReference(c.Reference) { // A write to the other table has left the orphan.
			return refusePending(err, "rewrite", table)
		}
		return err
	})
}

// checkLocked fails if the transaction has lost its lock of a table.
func (c *CatalogChanges) checkLocked(table *catalog.Table) error {
	if now, ok := c.manager.cluster.Current().TableByID(table.ID); !ok || now.Version != c.tableLocks[table.ID].Table.Version {
		return sqlstate.New(sqlstate.SerializationFailure, "the transaction has lost its lock on table %s", table.QualifiedName()).
			WithHint("Roll back, and run the transaction again.")
	}
	return nil
}

// missesRows reports whether a locked table has rows or a definition that the snapshot lacks. A migration must not skip rows.
func (c *CatalogChanges) missesRows(id catalog.TableID, snapshot uint64) bool {
	return c.tableLocks[id] != nil && max(c.tableLocks[id].LastCommit, c.tableLocks[id].Table.Defined) > snapshot
}

// noteRead records that a statement reads a table. No other transaction can change a table that this one owns, so
// reading such a table does not fix the snapshot.
func (c *CatalogChanges) noteRead(id catalog.TableID) {
	if lock := c.tableLocks[id]; lock != nil {
		lock.read = true
	} else if !c.created(id) {
		c.snapshot.read = true
	}
}

// releaseTables releases the locks that no change of the catalog names any more.
func (c *CatalogChanges) releaseTables(committed bool) {
	if len(c.tableLocks) == 0 {
		return
	}
	held := map[catalog.TableID]bool{}
	for i := range c.definitions {
		if unlock := c.definitions[i].change.Unlock; unlock != nil {
			held[unlock.ID] = true
		}
	}
	for id, lock := range c.tableLocks {
		if !held[id] {
			lock.Release(committed)
			c.snapshot.read = c.snapshot.read || lock.read
			delete(c.tableLocks, id)
		}
	}
}
