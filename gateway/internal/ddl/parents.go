package ddl

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/sqlstate"
)

// parentAttempts bounds how often taking the lock of one parent may lose a race.
const parentAttempts = 50

// WithParentsLocked runs f while it holds the write locks of the tables that new foreign keys
// reference. Later writers of those tables know the keys that f adds.
func (e *Executor) WithParentsLocked(ctx context.Context, parents []catalog.TableID, f func(context.Context, *consensus.ParentLocks) error) error {
	// The fixed order prevents deadlocks.
	return e.lockParents(ctx, slices.Compact(slices.Sorted(slices.Values(parents))), nil, f)
}

func (e *Executor) lockParents(ctx context.Context, parents []catalog.TableID, epochs []uint64, f func(context.Context, *consensus.ParentLocks) error) error {
	if len(parents) == 0 {
		if len(epochs) == 0 {
			return f(ctx, nil)
		}
		return f(ctx, &consensus.ParentLocks{Epochs: epochs})
	}
	for attempt := 1; ; attempt++ {
		if err := e.cluster.AwaitUnlocked(ctx, parents[0]); err != nil {
			return err
		}
		visible := e.cluster.Current().Tables()
		at := slices.IndexFunc(visible, func(t *catalog.Table) bool { return t.ID == parents[0] })
		if at < 0 { // Only this transaction writes to a hidden one. The meta group reports a dropped one.
			return e.lockParents(ctx, parents[1:], epochs, f)
		}
		parent, epoch := visible[at], uint64(0)
		err := cluster.Locked(parent)
		if parent.Lock == nil {
			err = e.WithWriteLock(ctx, parent, func(ctx context.Context, locked *catalog.Table) error {
				epoch = locked.Lock.Epoch
				err := e.lockParents(ctx, parents[1:], append(epochs, epoch), f)
				if err == nil {
					e.unlock(ctx, locked)
				}
				return err
			})
		}
		if in := txn.From(ctx); in != nil && epoch != 0 {
			in.FollowFence(parent, epoch)
		}
		if epoch != 0 || attempt == parentAttempts || sqlstate.CodeOf(err) != sqlstate.SerializationFailure && !retry.NeedsReplan(err) {
			return err
		}
		if err := e.cluster.Backoff(ctx, min(attempt, 3), err); err != nil {
			return err
		}
	}
}
