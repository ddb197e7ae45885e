package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// lockPoll is how often a waiting statement checks the lock in the gateway's metadata.
const lockPoll = 10 * time.Millisecond

// lockRecheck is the pause after the meta group could not confirm that a lock has expired.
const lockRecheck = 200 * time.Millisecond

type lockedError struct {
	error
	table catalog.TableID
}

func (e lockedError) Unwrap() error { return e.error }

// Locked returns the error of a write to a table that has a write lock. Backoff waits for
// the release of that lock.
func Locked(t *catalog.Table) error {
	return lockedError{retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "table %s is being altered", t.QualifiedName()).
		WithHint("Run the statement again.")), t.ID}
}

// IsLocked reports whether err comes from Locked.
func IsLocked(err error) bool { return errors.As(err, new(lockedError)) }

// LockWaiter is the transaction of a statement that may wait for a table's write lock. It reports that wait to the
// deadlock detector. It is nil outside a transaction, and for operations that never fail with Locked.
type LockWaiter interface {
	// WaitsFor names the holder of the lock, or is called with "" when the wait has ended.
	WaitsFor(table catalog.TableID, holder string)
	// ID is the Holder of its own locks.
	ID() string
}

// AwaitUnlocked waits until a table has no write lock or is gone. It releases a lock that
// has expired, whose holder may have crashed.
func (c *Client) AwaitUnlocked(ctx context.Context, state stmtstate.State, waiter LockWaiter, id catalog.TableID) error {
	if waiter != nil {
		defer waiter.WaitsFor(0, "")
	}
	for began := time.Now(); ctx.Err() == nil; retry.Sleep(ctx, lockPoll) {
		t, ok := c.Current().TableByID(id)
		if !ok || t.Lock == nil {
			return state.Slot.Resume(ctx)
		}
		state.Slot.Pause()
		if waiter != nil {
			waiter.WaitsFor(id, t.Lock.Holder)
		}
		if err := state.CheckLockTimeout(t, time.Since(began)); err != nil {
			return err
		}
		now := c.LockTime(t.Lock)
		if c.lockExpired(ctx, waiter, t.Lock, now) {
			request := metastore.UnlockTable{ID: id, Epoch: t.Lock.Epoch, ExpiredUnixMS: now}
			var reply metastore.TableReply
			if err := c.Meta(ctx, request, &reply); err != nil {
				return err
			}
			if err := c.SyncVersion(ctx, reply.Version); err != nil {
				return err
			}
		}
	}
	return retry.Cause(ctx, ctx.Err())
}

// maxLockLife is far more than any gateway asks for.
const maxLockLife = time.Minute

// LockTime returns the time in milliseconds by which a write lock is judged. A lock that ends implausibly late was taken by
// a clock that has since been set back, and counts as ending now. Its holder, if there is one, then fails without a change.
func (c *Client) LockTime(lock *catalog.WriteLock) int64 {
	now := c.Clock.Wall().UnixMilli()
	if lock.UntilUnixMS > now+maxLockLife.Milliseconds() {
		return lock.UntilUnixMS
	}
	return now
}

// lockExpired reports whether a lock may be released. A transaction renews only one of its locks, which keeps the others.
// If it waits for its own lock, it has failed to release that.
func (c *Client) lockExpired(ctx context.Context, waiter LockWaiter, lock *catalog.WriteLock, now int64) bool {
	if now < lock.UntilUnixMS || lock.Holder == "" || waiter != nil && waiter.ID() == lock.Holder {
		return now >= lock.UntilUnixMS
	}
	renewed := func(snap *Snapshot) bool {
		return slices.ContainsFunc(metastore.TablesWith(snap.Meta, metastore.IsLocked), func(t *catalog.Table) bool {
			return t.Lock.Holder == lock.Holder && now < t.Lock.UntilUnixMS
		})
	}
	if renewed(c.Current()) {
		return false
	}
	asking, cancel := context.WithTimeout(ctx, MetaTimeout)
	defer cancel()
	if err := c.Refresh(asking, false); err != nil { // Stale metadata may lack a renewal.
		c.log.Debug("checking whether a write lock has expired", "err", err)
		retry.Sleep(ctx, lockRecheck)
		return false
	}
	return !renewed(c.Current())
}

// Latest returns the snapshot's version of a table. That has another id if ALTER TABLE has
// rewritten the table.
func (s *Snapshot) Latest(t *catalog.Table) (*catalog.Table, bool) {
	if now, ok := s.TableByID(t.ID); ok {
		return now, true
	}
	now, ok := s.Meta.TableNamed(t.Schema, t.Name)
	return now, ok && now.WriteEpoch > t.WriteEpoch
}
