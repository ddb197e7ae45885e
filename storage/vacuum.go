package storage

import (
	"context"
	"fmt"
)

// Vacuum compacts the tablet now, without the thresholds of background compaction. It
// merges small segments, and removes dropped columns and the deleted rows that no
// snapshot can read.
func (t *Tablet) Vacuum(ctx context.Context) error {
	// A turn merges or rewrites at least one segment, or learns that a merge is too
	// large. The bound ends the work under a steady stream of writes.
	for turns := 3*len(t.view.Load().manifest) + 1; turns > 0 && ctx.Err() == nil; turns-- {
		if done, err := t.vacuumTurn(ctx.Done()); done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (t *Tablet) vacuumTurn(stop <-chan struct{}) (done bool, err error) {
	t.compactMu.Lock()
	defer t.compactMu.Unlock()
	if err := t.failure(); err != nil {
		return false, err
	}
	if done, err = t.compactOnce(stop, true); err != nil {
		return false, fmt.Errorf("compacting tablet %d: %w", t.id, err)
	}
	return done, t.collect()
}
