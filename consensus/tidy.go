package consensus

import (
	"context"
	"errors"
	"math"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

const (
	// tidyLogBytes is the size of all log stores up to which Tidy leaves them alone.
	tidyLogBytes = 4 << 20
	// tidyTruncations run at a time. They share syncs and compactions.
	tidyTruncations = 16
)

// Tidy frees the disk space that periodic work would free later. It is for a standalone node that is about to
// close, and may never run for long. It works until ctx ends; a later call continues.
func (n *Node) Tidy(ctx context.Context) error {
	err := newLogTrimmer(n.host).trimAll(ctx)
	n.store.CollectGarbage(ctx)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// trimAll cuts all logs of sole replicas, unless they are small together. A start reads what is left of them.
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
			} else if r.singleReplica.Load() && r.sm.tablet.Bytes() >= smallTablet && r.truncateIdleLog(ctx, now.applied) == nil {
				// An earlier process may have ended between a cut and its compaction. Only another cut frees those entries.
				truncated.Store(true)
			}
			return nil
		})
	}
	err := truncations.Wait()
	// The library compacts after each cut, in the background. A flush takes its turn among those compactions.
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

// size is the bytes of all log stores.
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
