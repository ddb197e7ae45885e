package txn

import (
	"context"
	"slices"

	"skein/catalog"
)

// LockRefresh waits until no other transaction refreshes a materialized view, and joins the view's writers. Like a row
// lock, this lock can be lost. The caller runs inside Write.
func LockRefresh(ctx context.Context, tx *Transaction, view *catalog.Table) error {
	if tx.Catalog.Owns(view.ID) {
		return nil
	}
	wanted := claims{}
	// It is the lock on one value of a unique index without a name.
	wanted.of(view.Tablets[0].ID).keys = [][]byte{{uniqueValue, 0, 0, 0, 0, 0, 0, 0, 0}}
	// A refresh that waits is no writer yet. Otherwise it would deadlock with a running one that alters the view.
	if err := tx.Locks.lock(ctx, view, LockMode{keysOnly: true}, wanted); err != nil {
		return err
	}
	return tx.Locks.lock(ctx, view, LockMode{}, nil)
}

// HasChanged reports whether a transaction sees other rows in a table than its snapshot has. The caller runs inside Write.
func HasChanged(tx *Transaction, id catalog.TableID) bool {
	return tx.Catalog.created(id) || slices.ContainsFunc(tx.Writes.layers[id], (*tableWrites).changesRows)
}

// abandonsState reports whether a table is a view's state for which the transaction has no more use. The transaction has
// then dropped the view, removed its options, or refreshed it into a newer state table.
func abandonsState(tx *Transaction, table *catalog.Table) bool {
	if table.StateOf == 0 {
		return false
	}
	view := tx.Catalog.present().Relation(table.StateOf)
	if tx.Catalog.dropped(table.StateOf) || view != nil && tx.Catalog.Owns(view.ID) && !view.Maintained() {
		return true
	}
	for id, stack := range tx.Writes.layers {
		if id > table.ID && len(stack) > 0 && stack[0].table.StateOf == table.StateOf {
			return true
		}
	}
	return false
}
