package dml

import (
	"context"

	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/proto/lockmode"
	"skein/planner"
)

// The result of an upsert depends on stored rows that it does not always change. Another transaction may be changing
// such a row, so the upsert waits for that transaction before it relies on the row.

// lockUnchanged locks the rows that have failed WHERE, as PostgreSQL does, and clears that set. firstStep has given the
// statement a transaction with locks.
func (u *upsert) lockUnchanged(ctx context.Context) error {
	if len(u.unchanged) == 0 {
		return nil
	}
	defer clear(u.unchanged)
	return u.c.env.Tx.Locks.LockRows(ctx, u.table, txn.LockMode{Mode: lockmode.Update}, u.unchanged, nil)
}

// awaitTakenKeys waits for the transactions that are changing the conflicting rows. It fails with a conflict if a key has
// been freed since the snapshot.
//
// It waits only once, because a row that is constantly updated would starve the statement. A key that still exists
// afterwards was committed while the statement ran.
func (u *upsert) awaitTakenKeys(ctx context.Context, matchings []*matching) error {
	e, rows := u.c.executor, txn.RowSet{}
	for _, m := range matchings {
		if m.stored.Len == 0 {
			continue
		}
		conflicts, awaited := make([]bool, m.stored.Len), u.c.attempts.awaitedValues(u.table.ID, m)
		for value, at := range m.storedAt {
			if at != none && awaited.find(m.values.key(value)) == none {
				conflicts[at] = true
			}
		}
		err := txn.EachRow(m.stored, len(u.table.Columns), func(at int, r txn.Row) {
			if conflicts[at] {
				rows.Add(r)
			}
		})
		if err != nil {
			return err
		}
	}
	if changed, err := e.txns.AwaitChanges(ctx, u.c.env, u.table, rows); !changed || err != nil {
		return err
	}
	queryLatest := func(ctx context.Context, root planner.Node, emit coordinator.BatchFunc) error {
		return e.Query(ctx, u.c.env, root, constraint.Read{At: e.cluster.Clock.Now()}, emit)
	}
	for _, m := range matchings {
		latest := *m
		if err := u.lookUp(ctx, &latest, queryLatest); err != nil {
			return err
		}
		for value, at := range m.storedAt {
			if at != none && latest.storedAt[value] == none {
				return txn.ConcurrentUpdate(u.table)
			}
		}
	}
	return nil
}
