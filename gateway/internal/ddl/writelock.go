package ddl

import (
	"context"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
)

const (
	// lockLife is how long a write lock outlasts its last renewal.
	lockLife = 10 * time.Second
	// lockRenewal is the pause between renewals.
	lockRenewal = lockLife / 5
)

// WithWriteLock runs f while no write to a table can commit. Earlier commits are visible to f's queries. f releases the
// lock by committing a metastore.Definition. If f fails, WithWriteLock releases it.
//
// # Table write locks
//
// The lock in the meta group only stops writers that have seen it. Exclusion comes from its write epoch, a fencing
// token that the tablets' logs enforce (see twophase.Client.Fence). Otherwise a write that was bound earlier could
// commit rows that f has not validated or copied.
//
// The lock is a lease, which a waiter may release once it has expired. That changes the table's version, so the meta
// group refuses the former holder's change. Losing the lock therefore fails the schema change, and safety does not
// depend on the renewals being on time.
func (e *Executor) WithWriteLock(ctx context.Context, tx *txn.Transaction, t *catalog.Table, f func(ctx context.Context, locked *catalog.Table) error) error {
	held, err := e.acquire(ctx, tx, t, "", true)
	if err != nil {
		return err
	}
	err = f(ctx, held.Table)
	held.Release(err == nil)
	return err
}

// acquire takes a table's lock, renews it until its release, and on request fences earlier writes.
// Holder is the id of a transaction, or "".
func (e *Executor) acquire(ctx context.Context, tx *txn.Transaction, t *catalog.Table, holder string, fence bool) (*txn.TableLock, error) {
	tx.WillFence(t.ID)
	// A cancellation must not lose the reply, or the lock would be left to expire.
	lasting := context.WithoutCancel(ctx)
	locked, err := e.lock(lasting, t, holder)
	if err != nil {
		return nil, err
	}
	held := &txn.TableLock{Table: locked, Release: e.leases.keep(lasting, locked)}
	if err = e.cluster.SyncVersion(ctx, locked.Version); err == nil && fence {
		held.LastCommit, err = e.commits.Fence(ctx, locked)
	}
	if err != nil {
		held.Release(false)
		return nil, err
	}
	return held, nil
}

func (e *Executor) renew(ctx context.Context, locked *catalog.Table) bool {
	_, err := e.lock(ctx, locked, locked.Lock.Holder)
	if err != nil { // The commit detects a lost lock.
		e.log.Debug("renewing a write lock", "table", locked.QualifiedName(), "err", err)
	}
	return err == nil
}

// lock takes the lock of an unlocked table, or renews that of a locked one.
func (e *Executor) lock(ctx context.Context, t *catalog.Table, holder string) (*catalog.Table, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.MetaTimeout)
	defer cancel()
	var reply metastore.TableReply
	err := e.cluster.Meta(ctx, metastore.LockTable{
		ID: t.ID, Version: t.Version, UntilUnixMS: walltime.Now().Add(lockLife).UnixMilli(), Renew: t.Lock != nil,
		Holder: holder,
	}, &reply)
	return reply.Table, err
}

func (e *Executor) unlock(ctx context.Context, locked *catalog.Table) bool {
	ctx, cancel := context.WithTimeout(ctx, cluster.MetaTimeout)
	defer cancel()
	err := e.cluster.Apply(ctx, metastore.UnlockTable{ID: locked.ID, Epoch: locked.Lock.Epoch})
	if err != nil {
		e.log.Warn("a write lock could not be released yet", "table", locked.QualifiedName(), "err", err)
	}
	return err == nil
}
