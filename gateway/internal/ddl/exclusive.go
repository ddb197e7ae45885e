package ddl

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/internal/base/parallel"
	"skein/sqlstate"
)

// lockParallelism bounds the tables that a statement locks at a time.
const lockParallelism = 16

// Exclusively runs f, which changes tables with one command or commit, in lock mode Exclusive. The error is
// cluster.Locked if the caller must resolve its names again.
//
// A transaction takes the write locks, and keeps them until it ends or undoes the statement. The caller then runs
// inside Write. If env.Tx is nil, it is enough that no writer holds a lock while f runs.
func (e *Executor) Exclusively(ctx context.Context, env txn.Env, x txn.Exclusion, f func() error) error {
	return e.exclusively(ctx, env, x, true, f)
}

// ExclusivelyToDrop is Exclusively for tables that f drops or replaces. Nobody reads them under the lock, so it
// does not fence their tablets. A table whose replicas are lost can thus be dropped. The exception is a table whose reads
// a serializable transaction will check.
func (e *Executor) ExclusivelyToDrop(ctx context.Context, env txn.Env, tables []*catalog.Table, cascade bool, f func() error) error {
	var x txn.Exclusion
	for _, t := range tables {
		if HasWriters(t) {
			x.Named = append(x.Named, t)
		}
		if cascade { // The children lose their foreign keys.
			x.Related = append(x.Related, e.Children(env.Tx, t.ID)...)
		}
	}
	return e.exclusively(ctx, env, x, len(x.Related) > 0, f)
}

// HasWriters reports whether other sessions can write to a relation.
func HasWriters(t *catalog.Table) bool {
	return t.Kind() == catalog.KindTable && t.Temporary == nil || t.Maintained()
}

// Children returns the visible tables that reference a table. Tx may be nil.
func (e *Executor) Children(tx *txn.Transaction, id catalog.TableID) (ids []catalog.TableID) {
	for _, r := range e.txns.Catalog(tx).ReferencesTo(id) {
		if !r.Hidden {
			ids = append(ids, r.Child.ID)
		}
	}
	return ids
}

func (e *Executor) exclusively(ctx context.Context, env txn.Env, x txn.Exclusion, fence bool, f func() error) error {
	tables, reopen, err := e.txns.AwaitWriters(ctx, env, x)
	if err != nil {
		return err
	}
	if env.Tx == nil {
		defer reopen()
		return f()
	}
	err = env.Tx.LockTables(ctx, tables, func(locks []*txn.TableLock) error {
		return parallel.Each(len(tables), lockParallelism, func(i int) (err error) {
			locks[i], err = e.acquire(ctx, env.Tx, tables[i], env.Tx.ID(), fence || env.Tx.Reads.Has(tables[i].ID))
			if code := sqlstate.CodeOf(err); code == sqlstate.SerializationFailure || code == sqlstate.UndefinedTable { // Another statement won the race.
				return cluster.Locked(tables[i])
			}
			return err
		})
	})
	if reopen(); err != nil {
		return err
	}
	return f()
}
