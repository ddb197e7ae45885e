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

// The bounds of the pause before a load is repeated. The server allows a write 100 attempts.
const (
	firstCoolingPause = 500 * time.Millisecond
	lastCoolingPause  = 30 * time.Second
)

// diskState is what a restore sees of the workers' progress in freeing space.
type diskState struct {
	coldBytes int64
	low       bool // Some worker is low on disk space.
}

func readDiskState(ctx context.Context, c *client.Client) (s diskState, _ error) {
	text, err := c.Ask(ctx, "SELECT coalesce(sum(cold_bytes), 0)::bigint || ' ' || coalesce(bool_or(low_disk), false) FROM skein.nodes")
	if err != nil {
		return s, err
	}
	_, err = fmt.Sscan(text, &s.coldBytes, &s.low)
	return s, err
}

// coolingWait lets a restore be larger than the disks. Workers that are short of space move committed rows to the bucket, so
// a load that finds a disk full can succeed later. It is safe for concurrent use.
type coolingWait struct {
	// patience is how long the wait lasts after the bytes in the bucket have last changed.
	patience time.Duration
	observe  func(context.Context) (diskState, error)
	note     func(string)

	// alone is locked by a load that waits. The uncommitted rows of other loads cannot cool, and would take its space.
	alone sync.RWMutex
	noted bool // guarded by alone
}

// newCoolingWait returns nil if no rows of the restore can cool.
func newCoolingWait(r *restore, m *meter) *coolingWait {
	if !slices.ContainsFunc(r.tables, func(t *catalog.Table) bool { return t.ColdAfter != nil }) {
		return nil
	}
	return &coolingWait{patience: r.Retry, note: m.Note, observe: func(ctx context.Context) (s diskState, err error) {
		err = r.inSession(ctx, func(c *client.Client) error {
			s, err = readDiskState(ctx, c)
			return err
		})
		return s, err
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
	var coldBytes int64
	pause, cooled, tried := firstCoolingPause, time.Now(), time.Now()
	for isDiskFull(err) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(firstCoolingPause):
		}
		now, unknown := w.observe(ctx)
		if unknown == nil && now.coldBytes != coldBytes {
			coldBytes, cooled = now.coldBytes, time.Now()
		}
		// A failed attempt leaves garbage, so wait for space. A majority may have some while one worker stays low.
		stalled, waited := time.Since(cooled) > w.patience, time.Since(tried)
		if !stalled && (waited < pause || now.low && waited < lastCoolingPause) {
			continue
		}
		if err = load(); stalled && isDiskFull(err) {
			return fmt.Errorf("no rows have moved to the bucket for %s; see skein.health for the cause, or allow more time with --retry: %w", w.patience, err)
		}
		pause, tried = min(2*pause, lastCoolingPause), time.Now()
	}
	return err
}
