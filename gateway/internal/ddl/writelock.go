package ddl

import (
	"context"
	"sync"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
)

const (
	// lockLife is how long a write lock outlasts its last renewal.
	lockLife = 10 * time.Second
	// lockRenewal is the pause between renewals.
	lockRenewal = lockLife / 5
)

// WithWriteLock runs f while no write to a table can commit. Earlier commits are visible
// to f's queries. f releases the lock by committing a consensus.Definition. If f fails,
// WithWriteLock releases it.
func (e *Executor) WithWriteLock(ctx context.Context, t *catalog.Table, f func(ctx context.Context, locked *catalog.Table) error) error {
	// A cancellation must not lose the reply, or the lock would be left to expire.
	locked, err := e.lock(context.WithoutCancel(ctx), t)
	if err != nil {
		return err
	}
	held, stop := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for retry.Sleep(held, lockRenewal); held.Err() == nil; retry.Sleep(held, lockRenewal) {
			if _, err := e.lock(held, locked); err != nil { // the commit finds out if the lock is lost
				e.log.Debug("renewing a write lock", "table", t.QualifiedName(), "err", err)
			}
		}
	})
	defer renewing.Wait()
	defer stop()
	if err = e.fence(ctx, locked); err == nil {
		err = f(ctx, locked)
	}
	if err != nil {
		e.unlock(ctx, locked)
	}
	return err
}

// lock takes the lock of an unlocked table, or renews that of a locked one.
func (e *Executor) lock(ctx context.Context, t *catalog.Table) (*catalog.Table, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.MetaTimeout)
	defer cancel()
	var reply consensus.TableReply
	err := e.cluster.Meta(ctx, consensus.MetaLockTable, consensus.LockTable{
		RequestID: cluster.NewID(), ID: t.ID, Version: t.Version, UntilUnixMS: time.Now().Add(lockLife).UnixMilli(), Renew: t.Lock != nil,
	}, &reply)
	return reply.Table, err
}

func (e *Executor) fence(ctx context.Context, locked *catalog.Table) error {
	if err := e.cluster.SyncVersion(ctx, locked.Version); err != nil {
		return err
	}
	return e.commits.Fence(ctx, locked)
}

func (e *Executor) unlock(ctx context.Context, locked *catalog.Table) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.MetaTimeout)
	defer cancel()
	request := consensus.UnlockTable{RequestID: cluster.NewID(), ID: locked.ID, Epoch: locked.Lock.Epoch}
	if err := e.cluster.Apply(ctx, consensus.MetaUnlockTable, request); err != nil {
		e.log.Warn("a write lock could not be released and will expire", "table", locked.QualifiedName(), "err", err)
	}
}
