package dml

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/lockmode"
	"skein/planner"
)

// An upsert decides by stored rows that it does not always change. Another transaction may be changing
// them, so it waits for that before it relies on them.

// noteUnchanged records the stored rows that fail the condition of DO UPDATE. Match has the rows of stored
// that the condition was tested on, and passed the ascending places in match of those that it holds for.
func (u *upsert) noteUnchanged(stored *columnar.Batch, match, passed []int32) error {
	failed := &columnar.Batch{Cols: stored.Cols, Len: stored.Len, Sel: []int32{}}
	for place, row := range match {
		if _, found := slices.BinarySearch(passed, int32(place)); !found {
			failed.Sel = append(failed.Sel, row)
		}
	}
	return txn.EachRow(failed, len(u.table.Columns), func(_ int, r txn.Row) { u.unchanged.Add(r) })
}

// lockUnchanged locks the rows of noteUnchanged, as PostgreSQL does, and forgets them.
func (u *upsert) lockUnchanged(ctx context.Context) error {
	if len(u.unchanged) == 0 {
		return nil
	}
	if u.c.tx == nil || u.c.tx.Locks.Optimistic() {
		return errNeedsLocks
	}
	defer clear(u.unchanged)
	return u.c.tx.Locks.LockRows(ctx, u.table, txn.LockMode{Mode: lockmode.Update}, u.unchanged, nil)
}

// takenKeys returns the values of the upsert's keys that the incoming rows share with stored rows, and those rows.
// Keys has the values of the incoming rows.
func (u *upsert) takenKeys(ctx context.Context, incoming *columnar.Batch, keys [][]string, query queryFunc) (taken map[string]bool, rows txn.RowSet, _ error) {
	taken, rows = map[string]bool{}, txn.RowSet{}
	for i, key := range u.keys {
		stored, err := u.lookup(ctx, incoming, key, query)
		if err != nil {
			return nil, nil, err
		}
		if stored.Len == 0 {
			continue
		}
		values, err := u.c.encodeKeys(ctx, key, stored)
		if err != nil {
			return nil, nil, err
		}
		wanted := make(map[string]bool, len(keys[i])) // The lookup finds too much for keys of several columns.
		for _, value := range keys[i] {
			wanted[value] = value != ""
		}
		err = txn.EachRow(stored, len(u.table.Columns), func(at int, r txn.Row) {
			if wanted[values[at]] && !u.c.shared.rows.has(stored.Cols[len(u.table.Columns):], at) { // else an earlier step has freed the key
				taken[values[at]] = true
				rows.Add(r)
			}
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return taken, rows, nil
}

// awaitTakenKeys returns the values of takenKeys once no transaction is freeing one. It fails with a
// conflict if one has been freed since the snapshot.
//
// It waits only once. A key that is still there afterwards was committed while the statement ran, and a
// row that is always being updated would hold the statement up for ever.
func (u *upsert) awaitTakenKeys(ctx context.Context, incoming *columnar.Batch, keys [][]string) (map[string]bool, error) {
	e := u.c.executor
	taken, rows, err := u.takenKeys(ctx, incoming, keys, u.c.query)
	if err != nil {
		return nil, err
	}
	if changed, err := e.txns.AwaitChanges(ctx, u.c.state, u.c.tx, u.table, rows); !changed || err != nil {
		return taken, err
	}
	latest, _, err := u.takenKeys(ctx, incoming, keys, func(ctx context.Context, root planner.Node, emit coordinator.BatchFunc) error {
		return e.Query(ctx, u.c.state, u.c.tx, root, constraint.Read{At: e.cluster.Clock.Now()}, emit)
	})
	if err != nil {
		return nil, err
	}
	for value := range taken {
		if !latest[value] {
			return nil, txn.ConcurrentUpdate(u.table)
		}
	}
	return taken, nil
}

// queryFunc optimizes and runs a query.
type queryFunc func(context.Context, planner.Node, coordinator.BatchFunc) error
