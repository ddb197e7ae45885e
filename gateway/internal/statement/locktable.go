package statement

import (
	"context"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/privilege"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.LockTables]{kind: "lock_table", exec: lockTables})
}

// lockTables runs LOCK TABLE. It takes the write locks of the tables. Unlike DDL, it preempts no writer.
func lockTables(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.LockTables) error {
	if tx == nil {
		return outsideTransaction("LOCK TABLE")
	}
	e.state.Writes = true
	if b.NoWait {
		e.state.LockTimeout = time.Millisecond
	}
	for _, bound := range b.Tables {
		err := tx.Write(ctx, e.state, func(ctx context.Context) error {
			return untilLocked(ctx, tx, e, func() (bool, error) {
				err := lockTable(ctx, tx, e, bind.TableName{Schema: bound.Schema, Name: bound.Name}, b.Keys)
				return retry.CanRerun(err) && !txn.IsConflict(err), err
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func lockTable(ctx context.Context, tx *txn.Transaction, e *Executor, name bind.TableName, keys bool) error {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return err
	}
	in, err := e.sessions.Scope(ctx, e.state, tx)
	if err != nil {
		return err
	}
	t, err := e.compiler.LookupTarget(ctx, e.state, tx, in, name.Schema, name.Name)
	if err != nil {
		return err
	}
	if access := in.Access(e.cluster.Current()); access.Held(privilege.Table, t.ACL)&(privilege.Delete|privilege.Truncate) == 0 {
		if err := access.Table(t, privilege.Update); err != nil {
			return err
		}
	}
	x := txn.Exclusion{Named: []*catalog.Table{t}, NoPreempt: true}
	children := e.ddl.Children(tx, t.ID)
	if !keys || len(children) == 0 {
		return e.ddl.Exclusively(ctx, e.state, tx, x, func() error { return nil })
	}
	// Wait for the writers of the table and its children together. A writer of either may go on to write to the other.
	_, reopen, err := e.txns.AwaitWriters(ctx, e.state, tx, txn.Exclusion{Named: x.Named, Related: children, NoPreempt: true})
	if err != nil {
		return err
	}
	defer reopen()
	return e.ddl.Exclusively(ctx, e.state, tx, x, func() error { return tx.Locks.LockReferenced(ctx, t.ID) })
}

// untilLocked retries an attempt to change tables while the attempt returns again. Each attempt resolves its names
// anew. An attempt that finds a table locked is retried without limit, so that statements queue for the lock.
func untilLocked(ctx context.Context, tx *txn.Transaction, e *Executor, attempt func() (again bool, err error)) error {
	pause := e.txns.Pause(e.state, tx)
	return alterRetries.Do(ctx, pause, func(retry.Attempt) (bool, error) {
		for {
			again, err := attempt()
			if !cluster.IsLocked(err) {
				return again, err
			}
			if err := pause(ctx, 0, err); err != nil {
				return false, err
			}
			if _, err := e.cluster.Fresh(ctx); err != nil {
				return false, err
			}
		}
	})
}
