package backup

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// dropColdAfter removes the option cold_after from the backup's tables if the target cannot move rows to a bucket. No worker
// announces one before an upgrade is finalized. It returns the reason, and the tables that had the option.
func dropColdAfter(source, target *metastore.MetaSnapshot) (reason string, dropped map[catalog.TableID]bool) {
	refusal := membership.CheckBucket(target.Nodes)
	if refusal == nil {
		return "", nil
	}
	dropped = map[catalog.TableID]bool{}
	for _, t := range source.Tables {
		dropped[t.ID], t.ColdAfter = t.ColdAfter != nil, nil
	}
	return refusal.Message, dropped
}

func hasColdAfter(tables []*catalog.Table) bool {
	return slices.ContainsFunc(tables, func(t *catalog.Table) bool { return t.ColdAfter != nil })
}

// The bounds of the pause before a load is repeated. The server allows a write 100 attempts.
const (
	firstCoolingPause = 250 * time.Millisecond
	lastCoolingPause  = 30 * time.Second
)

// coolingWait lets a restore be larger than the disks. Workers that are short of space move committed rows to the bucket, so
// a load that finds a disk full can succeed later. It is safe for concurrent use.
type coolingWait struct {
	// patience is how long the wait lasts after the bytes in the bucket have last changed.
	patience  time.Duration
	coldBytes func(context.Context) (string, error)
	note      func(string)

	// alone is locked by a load that waits. The uncommitted rows of other loads cannot cool, and would take its space.
	alone sync.RWMutex
	noted bool // guarded by alone
}

// newCoolingWait returns nil if no rows of the restore can cool.
func newCoolingWait(r *restore, m *meter) *coolingWait {
	if !hasColdAfter(r.tables) {
		return nil
	}
	return &coolingWait{patience: r.Retry, note: m.Note, coldBytes: func(ctx context.Context) (bytes string, err error) {
		err = r.inSession(ctx, func(c *client.Client) error {
			bytes, err = c.Ask(ctx, "SELECT coalesce(sum(cold_bytes), 0)::bigint FROM skein.tables")
			return err
		})
		return bytes, err
	}}
}

func isDiskFull(err error) bool { return sqlstate.CodeOf(err) == sqlstate.DiskFull }

// run calls load, and repeats it while it finds a disk full and rows keep cooling. A nil wait calls it once.
func (w *coolingWait) run(ctx context.Context, load func() error) error {
	if w == nil {
		return load()
	}
	w.alone.RLock()
	err := load()
	w.alone.RUnlock()
	if !isDiskFull(err) {
		return err
	}
	w.alone.Lock()
	defer w.alone.Unlock()
	if !w.noted {
		w.noted = true
		w.note("the disks are full, so the restore goes on as rows move to the bucket")
	}
	cooled, changed := "", time.Now()
	for pause := firstCoolingPause; isDiskFull(err); pause = min(pause*3/2, lastCoolingPause) {
		if now, failed := w.coldBytes(ctx); failed == nil && now != cooled {
			cooled, changed = now, time.Now()
		} else if time.Since(changed) > w.patience {
			return fmt.Errorf("no rows have moved to the bucket for %s; see skein.health for the cause, or allow more time with --retry: %w", w.patience, err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pause):
		}
		err = load()
	}
	return err
}
