package constraint

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/retry"
	"skein/planner"
	"skein/sqlstate"
)

// ReferenceCheck searches for the orphans (referencing rows without a parent) that a transaction may have created under
// one foreign key.
type ReferenceCheck struct {
	catalog.Reference
	Keys    *Keys
	Removed bool // Keys were removed from the parent table; otherwise they were added to the child table

	replaced *Keys // of the children that the new ones replace, or nil
	acted    *Keys // those of the removed Keys for which a deferrable foreign key has run an action, or nil
	partial  bool  // orphans with other keys are allowed, because their check is deferred
}

// Locked returns the keys to lock. As in PostgreSQL, a child row that replaces one with the same parent needs no lock.
// A transaction that removes that parent blocks on the lock of the old child row.
func (c ReferenceCheck) Locked() *Keys {
	switch {
	case c.Removed && IgnoresSpaces(c.Reference):
		return c.Keys.hashedAsParents(c.Reference)
	case c.Removed:
		return c.Keys
	case c.replaced == nil || !c.replaced.Listed() || !c.Keys.Listed():
		return c.Keys.hashedAsParents(c.Reference)
	}
	return c.Keys.minus(c.replaced).hashedAsParents(c.Reference)
}

// Run fails with 23503 if it finds an orphan.
func (c ReferenceCheck) Run(ctx context.Context, query QueryFunc, read Read) error {
	eachKey := func(root planner.Node, f func(key []byte, b *columnar.Batch, row int) error) error {
		var key []byte
		return query(ctx, root, read, func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) error {
				key = appendParentKey(key[:0], c.Reference, b, row)
				return f(key, b, row)
			})
		})
	}
	suspects := make(map[string]bool, c.Keys.rows)
	for _, key := range c.Keys.OfParents(c.Reference) {
		suspects[string(key)] = true
	}
	if !c.Removed && c.Keys.Listed() { // The parents are usually there, and the children need not be read.
		parents, err := c.parents(read.Validation)
		if parents != nil {
			err = eachKey(parents, func(key []byte, _ *columnar.Batch, _ int) error { delete(suspects, string(key)); return nil })
		}
		if err != nil || len(suspects) == 0 {
			return err
		}
	}
	orphans, err := c.orphans(read.Validation)
	if orphans == nil {
		return err
	}
	hashed := sync.OnceValues(func() ([]uint64, bool) { return c.Locked().Hashes() })
	return eachKey(orphans, func(key []byte, b *columnar.Batch, row int) error {
		switch {
		case c.Keys.Listed() && !suspects[string(key)]: // A lookup by several columns returns false positives.
			return nil
		case !c.Removed:
			return NotPresent(c.Reference, catalog.AppendKey(nil, b.Cols[:len(c.Key.Columns)], row))
		case c.partial && !c.Keys.Listed():
			hashes, all := hashed()
			if all {
				return StillReferenced(c.Reference, key).WithHint("A referential action for so many keys checks all rows. Correct the deferred violations first, or change fewer rows at a time.")
			}
			if _, removed := slices.BinarySearch(hashes, Hash(key)); !removed {
				return nil
			}
		case c.Key.NotValid && !c.Keys.Listed():
			return StillReferenced(c.Reference, key).WithHint("The constraint is NOT VALID, and a large change checks all rows. Remove the older violations first.")
		}
		return ChildRemains(c.Reference, b, row)
	})
}

// parents returns the query for the rows that can be the parents, or nil.
func (c ReferenceCheck) parents(validation *pb.Uncommitted) (planner.Node, error) {
	if validation == nil || !c.Removed {
		return Rows(c.Reference, c.Parent, c.ParentOrdinals(), c.Keys)
	}
	rows, err := Rows(c.Reference, c.Parent, c.ParentOrdinals(), c.Keys, planner.RowIDColumn)
	if rows == nil {
		return nil, err
	}
	return WithoutPrepared(rows), nil
}

// orphans returns the query for the children without a parent, or nil.
func (c ReferenceCheck) orphans(validation *pb.Uncommitted) (planner.Node, error) {
	children, err := Rows(c.Reference, c.Child, c.ChildOrdinals(), c.Keys, planner.RowIDColumn)
	if children == nil {
		return nil, err
	}
	if !c.Removed {
		children = OwnRows(children)
	}
	parents, err := c.parents(validation)
	if err != nil {
		return nil, err
	}
	return Orphans(c.Reference, children, parents), nil
}

// ConcurrentChange returns error 40001 for an orphan that two concurrent transactions would create together.
func (c ReferenceCheck) ConcurrentChange() error {
	written, other := c.Child, c.Parent
	if c.Removed {
		written, other = other, written
	}
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to a concurrent change of %q", written.Name, other.Name).
		WithDetail("Together the two transactions would violate foreign key constraint %q.", c.Key.Name).WithHint("Roll back, and run the transaction again.").
		Because(sqlstate.ConcurrentChange, sqlstate.Object{})
}

// inDoubtRetries bounds how often a validation rereads the rows of in-doubt transactions.
var inDoubtRetries = retry.Policy{Attempts: 10, Doublings: 10}

// inDoubtPause is doubled before its first use, so the first backoff is a millisecond.
const inDoubtPause = time.Millisecond / 2

// validateReferences fails if a prepared transaction may leave an orphan. If one transaction adds a child and another
// removes its parent, the one that prepares later sees the other.
func (k *Checker) validateReferences(ctx context.Context, w Prepared) error {
	if w.Pending.References.Empty() {
		return nil
	}
	// The other table may have been rewritten or widened, and a lookup omits the keys that its old type cannot hold. A valid
	// lease is not enough, because a child can commit before that change is acknowledged. Such a child has moved the
	// tablet's clock past the change, and the prepare has moved the gateway's.
	if err := k.Cluster.Lease.ConfirmAt(ctx, w.State, k.Cluster.Clock.Now()); err != nil {
		return err
	}
	return w.Pending.References.Each(w.Catalog(), w.Table, func(c ReferenceCheck) error {
		return inDoubtRetries.Do(ctx, retry.Delay(inDoubtPause), func(retry.Attempt) (bool, error) {
			doubt, err := c.validate(ctx, k.Queries(w.State), w.Txn)
			switch {
			case err == nil && !c.Removed && !c.Keys.Listed():
				// The commit timestamp must be above those of the parents. A join does not return the clock of every
				// worker, so poll them all.
				k.Cluster.Monitor.RefreshLeaders(ctx)
				return false, nil
			case err == nil || sqlstate.CodeOf(err) != sqlstate.ForeignKeyViolation || !doubt && !w.Checked:
				return false, err
			}
			return doubt, c.ConcurrentChange()
		})
	})
}

// validate runs the check for a prepared transaction. doubt is true if the violation may disappear once other prepared
// transactions have ended.
func (c ReferenceCheck) validate(ctx context.Context, query QueryFunc, txn string) (doubt bool, err error) {
	possible := &pb.Uncommitted{Prepared: txn}
	if c.Removed { // Without a list of keys, the check also finds other transactions' new children of their own new parents.
		return !c.Keys.Listed(), c.Run(ctx, query, Read{Validation: possible})
	}
	err = c.Run(ctx, query, Read{Validation: &pb.Uncommitted{Prepared: txn, Certain: true}})
	if err == nil || sqlstate.CodeOf(err) != sqlstate.ForeignKeyViolation {
		return false, err
	}
	if definite := c.Run(ctx, query, Read{Validation: possible}); definite != nil {
		return false, definite
	}
	return true, err
}
