package storage

import (
	"context"
	"fmt"
	"time"

	"skein/sqlstate"
)

// admissionPause is how long a VACUUM waits before it asks again whether a long merge may begin.
const admissionPause = 20 * time.Millisecond

// Vacuum compacts the tablet now, without the thresholds of background compaction. It
// merges small segments, sorts the rows that the tablet has now, and removes the dropped columns and
// deleted rows that have expired. See ForgetHistory. On a full disk it also waits until the space is free.
func (t *Tablet) Vacuum(ctx context.Context) error {
	defer t.store.scheduleCompaction(t.id) // The background ends the sorting merges of a canceled VACUUM.
	defer func() {
		if t.store.CheckSpace() != nil {
			t.store.db.Collect(ctx, t.store.stop)
		}
	}()
	// A turn merges or rewrites at least one segment, or learns that a merge is too
	// large. The bound ends the work under a steady stream of writes.
	v, collected := t.views.current(), false
	_, end := t.RowIDs()
	for turns := 6*(len(v.manifest)+len(v.history.segments)+len(v.installed)) + 1; turns > 0 && ctx.Err() == nil; turns-- {
		before := t.views.current()
		done, sorting, err := t.compactor.vacuumTurn(ctx.Done(), end)
		if after := t.views.current(); len(after.installed) < len(before.installed) { // It may have brought segments to compact.
			turns += 6 * len(after.manifest)
		}
		if sorting { // Sorting is bounded by end.
			turns++
		}
		if waits := done && sorting; waits {
			done = false
			select {
			case <-ctx.Done():
			case <-time.After(admissionPause):
			}
		}
		if sqlstate.CodeOf(err) == sqlstate.DiskFull && (!collected || t.views.current() != before) {
			// The segments that were rewritten so far still take their space.
			err, collected = t.compactor.freeReplaced(ctx), true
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
func (c *compactor) freeReplaced(ctx context.Context) error {
	c.mu.Lock()
	err := c.collect()
	c.mu.Unlock()
	if err == nil {
		c.tablet.store.db.Collect(ctx, c.tablet.store.stop)
	}
	return err
}

// vacuumTurn reports whether it has found nothing to do, and whether rows below an id are being sorted or wait for that.
func (c *compactor) vacuumTurn(stop <-chan struct{}, end uint64) (done, sorting bool, err error) {
	t := c.tablet
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := t.Err(); err != nil {
		return false, false, err
	}
	cut, known := t.expiry.cutoffs(t.Table())
	if !known {
		return false, false, sqlstate.New(sqlstate.SerializationFailure, "the worker lacks the current metadata of tablet %d", t.id).
			WithHint("Run VACUUM again.")
	}
	cut.sortBelow, c.settled = end, settled{}
	if done, err = c.compactOnce(stop, &cut, true); err != nil {
		return false, false, fmt.Errorf("compacting tablet %d: %w", t.id, err)
	}
	return done, c.sorter.worked || c.sorter.refused, c.collect()
}
