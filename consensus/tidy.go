package consensus

import (
	"context"
	"errors"
	"math"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

const (
	// tidyLogBytes is the total size of the log stores up to which Tidy skips them.
	tidyLogBytes = 4 << 20
	// tidyTruncations is how many truncations run concurrently. They share syncs and compactions.
	tidyTruncations = 16
)

// Tidy frees the disk space that background work would free later. It is for a standalone node that is about to close,
// and whose process may always be too short-lived for that work. If ctx ends first, a later call continues.
func (n *Node) Tidy(ctx context.Context) error {
	err := newLogTrimmer(n.host).trimAll(ctx)
	n.store.CollectGarbage(ctx)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// trimAll truncates the logs of all single replicas, unless the log stores are small. That also shortens the next
// start, which reads the remaining entries.
func (t *logTrimmer) trimAll(ctx context.Context) error {
	if size, err := t.size(); err != nil || size <= tidyLogBytes {
		return err
	}
	var truncations errgroup.Group
	var truncated atomic.Bool
	truncations.SetLimit(tidyTruncations)
	for _, r := range t.replicas.all() {
		truncations.Go(func() error {
			if ctx.Err() != nil || !r.trimmable() {
				return nil
			}
			if now, cost := r.trimLog(ctx, logPosition{}, 0, false); cost == truncationCost {
				truncated.Store(true)
			} else if r.singleReplica.Load() && r.sm.tablet.LocalBytes() >= smallTablet && r.truncateIdleLog(ctx, now.applied) == nil {
				// An earlier process may have exited between a truncation and its compaction. Only another truncation
				// frees those entries.
				truncated.Store(true)
			}
			return nil
		})
	}
	err := truncations.Wait()
	// dragonboat compacts in the background after each truncation. A flush queues among those compactions, so repeat it
	// until the size stops falling.
	for last := int64(math.MaxInt64); truncated.Load() && err == nil; {
		for number := range logStores {
			err = errors.Join(err, t.flushStore(ctx, number))
		}
		size, failure := t.size()
		if size <= tidyLogBytes || size >= last || failure != nil {
			return errors.Join(err, failure)
		}
		last = size
	}
	return err
}

// size returns the total bytes of the log stores.
func (t *logTrimmer) size() (total int64, _ error) {
	for number := range logStores {
		size, err := t.logs.store(number).Size()
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}
