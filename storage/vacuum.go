package storage

import (
	"context"
	"fmt"

	"skein/sqlstate"
)

// Vacuum compacts the tablet now, without the thresholds of background compaction. It
// merges small segments, and removes the dropped columns and deleted rows that have
// expired. See ForgetHistory. On a full disk it also waits until the space is free.
func (t *Tablet) Vacuum(ctx context.Context) error {
	defer func() {
		if t.store.CheckSpace() != nil {
			t.store.db.Collect(ctx, t.store.stop)
		}
	}()
	// A turn merges or rewrites at least one segment, or learns that a merge is too
	// large. The bound ends the work under a steady stream of writes.
	v, collected := t.view.Load(), false
	for turns := 6*(len(v.manifest)+len(v.history.segments)) + 1; turns > 0 && ctx.Err() == nil; turns-- {
		before := t.view.Load()
		done, err := t.vacuumTurn(ctx.Done())
		if sqlstate.CodeOf(err) == sqlstate.DiskFull && (!collected || t.view.Load() != before) {
			// The segments that were rewritten so far still take their space.
			err, collected = t.freeReplaced(ctx), true
			turns++
		} else {
			collected = false
		}
		if done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// freeReplaced returns the space of replaced segments to the volume.
func (t *Tablet) freeReplaced(ctx context.Context) error {
	t.compactMu.Lock()
	err := t.collect()
	t.compactMu.Unlock()
	if err == nil {
		t.store.db.Collect(ctx, t.store.stop)
	}
	return err
}

func (t *Tablet) vacuumTurn(stop <-chan struct{}) (done bool, err error) {
	t.compactMu.Lock()
	defer t.compactMu.Unlock()
	if err := t.failure(); err != nil {
		return false, err
	}
	cut, known := t.cutoffs()
	if !known {
		return false, sqlstate.New(sqlstate.SerializationFailure, "the worker lacks the current metadata of tablet %d", t.id).WithHint("Run VACUUM again.")
	}
	if done, err = t.compactOnce(stop, &cut, true); err != nil {
		return false, fmt.Errorf("compacting tablet %d: %w", t.id, err)
	}
	return done, t.collect()
}
