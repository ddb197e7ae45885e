package statement

import (
	"context"
	"time"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/privilege"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.LockTables]{kind: "lock_table", exec: lockTables})
}

// lockTables runs LOCK TABLE. It takes the write locks of the tables. Unlike a migration, it waits for their writers without a bound.
func lockTables(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.LockTables) error {
	if tx == nil {
		return outsideTransaction("LOCK TABLE")
	}
	if b.NoWait {
		ctx = txn.WithLockTimeout(ctx, time.Millisecond)
	}
	for _, bound := range b.Tables {
		err := tx.Write(cluster.ForWrite(ctx), func(ctx context.Context) error {
			for { // It waits for any number of other holders.
				err := alterRetries.Do(ctx, e.cluster.Pause(tx), func(retry.Attempt) (bool, error) {
					err := lockTable(ctx, tx, e, bind.TableName{Schema: bound.Schema, Name: bound.Name})
					return retry.CanRerun(err) && !txn.IsConflict(err), err
				})
				if !cluster.IsLocked(err) || ctx.Err() != nil {
					return err
				}
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func lockTable(ctx context.Context, tx *txn.Transaction, e *Executor, name bind.TableName) error {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return err
	}
	in, err := e.sessions.Scope(ctx, tx)
	if err != nil {
		return err
	}
	t, err := e.compiler.LookupTarget(ctx, tx, in, name.Schema, name.Name)
	if err != nil {
		return err
	}
	if access := in.Access(e.cluster.Current()); access.Held(privilege.Table, t.ACL)&(privilege.Delete|privilege.Truncate) == 0 {
		if err := access.Table(t, privilege.Update); err != nil {
			return err
		}
	}
	if tx.Catalog.Owns(t.ID) {
		return nil
	}
	reopen, err := e.txns.OutlastWriters(ctx, tx, t.ID)
	if err != nil {
		return err
	}
	defer reopen()
	return e.ddl.LockInTransaction(ctx, tx, t.ID, t.Version)
}
