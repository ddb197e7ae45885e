package txn

import (
	"cmp"
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/readset"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Under snapshot isolation, a transaction reads at its snapshot and writes at its commit timestamp. Another one can change
// what it has read in between, which allows write skew and phantoms. A serializable transaction therefore commits only if
// its reads would give the same rows at its commit timestamp. It then has the effect of running alone at that timestamp.
//
//  1. The participants prepare, and the gateway chooses the commit timestamp.
//  2. For each table that was read, a query looks for a change between the snapshot and that timestamp. Like any read, it
//     makes all later writes of its tablets commit above the timestamp, so the answer is final and depends on no clock.
//  3. The primary commits at exactly that timestamp.
//
// Step 2 runs while the transaction is prepared, so two checks could wait for each other's outcome. See
// storage.Tablet.ReadCheckSnapshot for the rule that prevents this.
//
// If the transaction changes definitions, the meta group chooses a later timestamp than step 1. The transaction then first
// takes the write locks of the tables that it has read. The meta group commits only if it still holds them.
//
// A transaction whose changes nobody else could have missed needs no check, because it has the effect of running alone at its
// snapshot. That covers one that only reads. It does not cover one whose keys were checked, on rows newer than the snapshot.

// readLockTimeout bounds the wait for the writers of the tables that were read. New writers wait behind it, although
// the transaction may have no right but to read those tables.
const readLockTimeout = 2 * time.Second

// needsReadCheck reports whether the commit must check the reads. The transaction has one level.
func (t *Transaction) needsReadCheck() bool {
	if len(t.Reads.set.Reads()) == 0 {
		return false
	}
	if t.Reads.checkedLatest || t.Reads.undidChecked {
		return true
	}
	changesSharedRows := func(w *tableWrites) bool { return w.changesRows() && !t.Catalog.isPrivate(w.table) }
	return slices.ContainsFunc(t.Writes.lastLayers(), changesSharedRows) || slices.ContainsFunc(t.Catalog.definitions, t.Catalog.affectsOthers)
}

// affectsOthers reports whether a definition may change what a concurrent transaction reads.
func (c *CatalogChanges) affectsOthers(d definition) bool {
	isShared := func(id catalog.TableID) bool {
		table, known := c.manager.cluster.Current().TableByID(id)
		return !c.created(id) && (!known || table.Temporary == nil)
	}
	switch change := d.change; {
	case change.Publish != nil:
		return change.Publish.Replace
	case change.Drop != nil:
		return len(change.Drop.Objects) > 0 || slices.ContainsFunc(change.Drop.IDs, isShared)
	case change.Alter != nil:
		return isShared(change.Alter.ID)
	case change.Rename != nil:
		return isShared(change.Rename.ID)
	case change.Unlock != nil:
		return false
	}
	return true
}

// lockReadTables keeps the tables that were read unchanged until the meta group has committed the transaction.
func (t *Transaction) lockReadTables(ctx context.Context) error {
	x := Exclusion{NoPreempt: true}
	for _, read := range t.Reads.set.Reads() {
		if id := read.Table.ID; !t.Catalog.dropped(id) { // Its DROP has locked it.
			x.Related = append(x.Related, id)
		}
	}
	env := Env{t.Locks.state, t}
	env.LockTimeout = min(cmp.Or(env.LockTimeout, readLockTimeout), readLockTimeout)
	err := t.manager.Exclusively(ctx, env, x, func() error { return nil })
	if cluster.IsLocked(err) || sqlstate.CodeOf(err) == sqlstate.LockNotAvailable {
		return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access, because another transaction is changing a table that this one has read").
			WithDetail("A serializable transaction that changes definitions locks those tables at its commit. %s", describeCause(err)).
			WithHint("Run the transaction again, or change the definitions in a transaction of their own.")
	}
	return err
}

// checkReads fails if something that the transaction has read differs at a timestamp. It is prepared under the id.
func (t *Transaction) checkReads(ctx context.Context, id string, timestamp uint64) error {
	c, state := t.manager.cluster, t.Locks.state
	state.Writes = true
	if err := c.Lease.CloseCatalog(ctx, state, timestamp); err != nil {
		return err
	}
	query := t.manager.Queries(Env{State: state})
	for _, read := range t.Reads.set.Reads() {
		if now := metastore.VisibleTable(c.Current().Meta, read.Table.ID); now == nil || now.Defined != read.Table.Defined {
			return errReadChanged(read, "was dropped, replaced, renamed or altered")
		}
		found := func(rows *columnar.Batch) error {
			if rows.Rows() == 0 {
				return nil
			}
			return errReadChanged(read, "has changed")
		}
		err := query(ctx, read.FirstChange(timestamp), constraint.Read{Validation: &pb.Uncommitted{Prepared: id}}, found)
		if code := sqlstate.CodeOf(err); code == sqlstate.ObjectNotInState || code == sqlstate.UndefinedTable {
			return errReadChanged(read, "has lost the history of its changes").WithDetail("%s", describeCause(err))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func errReadChanged(read *readset.Read, how string) *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access, because table %s %s since the transaction read it", read.Table.QualifiedName(), how).
		WithHint("Nothing is committed. Run the transaction again.").Because(sqlstate.ConcurrentChange, sqlstate.Object{})
}
