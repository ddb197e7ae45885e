package txn

import (
	"context"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/foreignkey"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/unique"
	"skein/planner"
	"skein/sqlstate"
)

// referenceCheck is the search for the orphans that a transaction may have made in one foreign key.
type referenceCheck struct {
	catalog.Reference
	keys    *unique.Keys
	removed bool // the parent has lost the keys; otherwise new children have them
}

// run fails with 23503 if it finds an orphan. Validation is as in QueryFunc.
func (c referenceCheck) run(ctx context.Context, query QueryFunc, validation *pb.Uncommitted) error {
	eachKey := func(root planner.Node, f func(key []byte) error) error {
		var key []byte
		return query(ctx, root, validation, func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) error {
				key = catalog.AppendKey(key[:0], b.Cols[:len(c.Key.Columns)], row)
				return f(key)
			})
		})
	}
	suspects := c.keys.Set()
	if !c.removed && c.keys.Listed() { // The parents are usually there, and the children need not be read.
		parents, err := c.parents(validation)
		if parents != nil {
			err = eachKey(parents, func(key []byte) error { delete(suspects, string(key)); return nil })
		}
		if err != nil || len(suspects) == 0 {
			return err
		}
	}
	orphans, err := c.orphans(validation)
	if orphans == nil {
		return err
	}
	return eachKey(orphans, func(key []byte) error {
		switch {
		case c.keys.Listed() && !suspects[string(key)]: // a lookup by several columns finds too much
			return nil
		case !c.removed:
			return foreignkey.NotPresent(c.Reference, key)
		case c.Key.NotValid && !c.keys.Listed():
			return foreignkey.StillReferenced(c.Reference, key).WithHint("The constraint is NOT VALID, and a large change checks all rows. Remove the older violations first.")
		}
		return foreignkey.StillReferenced(c.Reference, key)
	})
}

// parents returns the query for the rows that can be the parents, or nil.
func (c referenceCheck) parents(validation *pb.Uncommitted) (planner.Node, error) {
	if validation == nil || !c.removed {
		return foreignkey.Rows(c.Parent, c.ParentOrdinals(), c.keys)
	}
	rows, err := foreignkey.Rows(c.Parent, c.ParentOrdinals(), c.keys, planner.RowIDColumn)
	if rows == nil {
		return nil, err
	}
	return unique.WithoutPrepared(rows), nil
}

// orphans returns the query for the children without a parent, or nil.
func (c referenceCheck) orphans(validation *pb.Uncommitted) (planner.Node, error) {
	children, err := foreignkey.Rows(c.Child, c.ChildOrdinals(), c.keys, planner.RowIDColumn)
	if children == nil {
		return nil, err
	}
	if !c.removed {
		children = unique.OwnRows(children)
	}
	parents, err := c.parents(validation)
	if err != nil {
		return nil, err
	}
	return foreignkey.Orphans(children, parents, len(c.Key.Columns)), nil
}

func (c referenceCheck) concurrentChange() error {
	written, other := c.Child, c.Parent
	if c.removed {
		written, other = other, written
	}
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to a concurrent change of %q", written.Name, other.Name).
		WithDetail("Together the two transactions would violate foreign key constraint %q.", c.Key.Name).WithHint("Roll back, and run the transaction again.")
}

const (
	// doubtAttempts is how often a validation looks at rows whose transactions are undecided.
	doubtAttempts = 10
	// doubtPause is the first pause between these attempts. It doubles.
	doubtPause = time.Millisecond
)

// validateReferences fails if a prepared transaction may leave an orphan. Of a new child and the
// removal of its parent, the one that prepares later sees the other.
func (w *Writer) validateReferences(ctx context.Context, txn string) error {
	if w.references.empty() {
		return nil
	}
	if err := w.cluster.Confirm(ctx); err != nil { // The other table may have been rewritten.
		return err
	}
	meta := w.manager.Catalog(w.parent)
	return w.references.each(meta, w.table.ID, func(c referenceCheck) error {
		for attempt := range doubtAttempts {
			doubt, err := c.validate(ctx, w.manager.query, txn)
			switch {
			case err == nil && !c.removed && !c.keys.Listed():
				// The commit must follow those of the parents. A join does not bring back the clock of every worker.
				w.cluster.RefreshLeaders(ctx)
				return nil
			case err == nil || sqlstate.CodeOf(err) != sqlstate.ForeignKeyViolation:
				return err
			case doubt:
				retry.Sleep(ctx, retry.Jitter(doubtPause<<attempt))
			case w.parent == nil:
				return err
			default: // The statement's own check has passed.
				return c.concurrentChange()
			}
		}
		return c.concurrentChange()
	})
}

// validate runs the check for a prepared transaction. Doubt says that an orphan may be none once
// other prepared transactions have ended.
func (c referenceCheck) validate(ctx context.Context, query QueryFunc, txn string) (doubt bool, err error) {
	possible := &pb.Uncommitted{Prepared: txn}
	if c.removed { // Without a list, the check also meets the new children of others' new parents.
		return !c.keys.Listed(), c.run(ctx, query, possible)
	}
	err = c.run(ctx, query, &pb.Uncommitted{Prepared: txn, Certain: true})
	if err == nil || sqlstate.CodeOf(err) != sqlstate.ForeignKeyViolation {
		return false, err
	}
	if definite := c.run(ctx, query, possible); definite != nil {
		return false, definite
	}
	return true, err
}
