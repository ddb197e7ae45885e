package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"skein/cmd/skein/internal/pgsource"
	"skein/sqlstate"
)

// copyAll copies the tables from one snapshot, and installs them in one transaction. The snapshot's slot is temporary
// until then, so a first copy that is killed retains no WAL, and a later copy that is killed leaves the old slot
// intact.
func (c *coordinator) copyAll(ctx context.Context) error {
	c.installing = false
	err := c.copyAndInstall(ctx)
	switch {
	case err == nil:
		c.failing = time.Time{}
	case ctx.Err() != nil:
	case postponed(err) || errors.Is(err, pgsource.ErrYielded):
		c.logf("the copy continues with a new snapshot: %v", err)
		return errors.Join(errReplay, pgsource.Sleep(ctx, time.Second))
	case !transient(err) && !c.installing:
		if err := c.abandonCopy(ctx); err != nil {
			c.logf("run the command again, or with --drop, to remove what the copy has left: %v", err)
		}
	}
	return err
}

func (c *coordinator) copyAndInstall(ctx context.Context) error {
	state := &c.target.state
	entries := state.where((*entry).active)
	c.metrics.setTables(state.entries)
	if !c.Once {
		if err := c.prepareSource(ctx); err != nil {
			return err
		}
	}
	left := len(entries)
	stop := c.pruneMeanwhile(ctx, oidsOf(entries))
	copies, stream, err := c.copyTables(ctx, entries, func(e *entry, err error) error {
		optional := pgsource.InvalidText(err) || e.discovered() && e.Table == nil && !transient(err) && left > 1
		if left--; c.Once || !c.target.finalized || !postponed(err) && !optional {
			return err
		}
		c.suspend(e, err) // A job copies it later.
		return nil
	})
	stop()
	if stream != nil {
		defer stream.Close()
	}
	if err != nil {
		return err
	}
	installed := following
	if c.Once {
		installed = copied
	}
	for _, staged := range copies {
		e := entries[slices.IndexFunc(entries, func(e *entry) bool { return e.ID == staged.entry })]
		if err := c.install(ctx, e, staged, installed); err != nil {
			return err
		}
		state.current = staged.asOf
	}
	if err := c.target.recordIDs(ctx, entries); err != nil {
		return err
	}
	c.installing, state.Copying = true, false
	if !c.Once {
		found, err := c.source.objects(ctx)
		if err == nil {
			err = c.source.replaceSlot(ctx, stream.Slot)
		}
		if err == nil && !c.source.ownsPublication() {
			err = c.source.dropPublication(ctx) // the mirror's own, from before --publication
		}
		if err != nil {
			return err
		}
		state.Publication, state.position, state.Origin, state.Last = found.revision, stream.Origin, stream.Origin, commit{}
	}
	return c.target.save(ctx)
}

// prepareSource checks that the slots suffice, and creates the mirror's own publication.
func (c *coordinator) prepareSource(ctx context.Context) error {
	found, err := c.source.objects(ctx)
	if err != nil {
		return err
	}
	var free int
	err = await(ctx, func() (_ bool, err error) { // The slot of an interrupted copy ends with its connection.
		free, err = c.source.freeSlots(ctx)
		return free >= 2 || free == 1 && found.slot, err
	})
	if errors.Is(err, errTimeout) {
		return sqlstate.New(sqlstate.ObjectNotInState, "a copy needs two free replication slots, and PostgreSQL has %d", free).WithHint("Raise max_replication_slots, or drop unused slots.")
	}
	if err == nil && !found.complete && c.source.ownsPublication() {
		err = c.source.createPublication(ctx, c.target.state.ID)
	}
	if err == nil {
		_, err = c.source.prune(ctx, oidsOf(c.target.state.where((*entry).active)), longLockWait)
	}
	return err
}

// pruneMeanwhile unpublishes the tables that lose their replica identity during a copy.
func (c *coordinator) pruneMeanwhile(ctx context.Context, oids []uint32) (stop func()) {
	pauses, cancel := context.WithCancel(ctx)
	var pruner sync.WaitGroup
	pruner.Go(func() {
		for pgsource.Sleep(pauses, time.Second) == nil {
			if _, err := c.source.prune(ctx, oids, longLockWait); err != nil && !transient(err) {
				c.warnf("%v", err)
			}
		}
	})
	return func() {
		cancel()
		pruner.Wait()
	}
}

// abandonCopy removes what a failed copy has created. A mirror that already has a position can resume from it.
func (c *coordinator) abandonCopy(ctx context.Context) error {
	if err := c.target.reload(ctx); err != nil {
		return err
	}
	if err := c.target.dropStaging(ctx, nil); err != nil {
		return err
	}
	state := &c.target.state
	for _, e := range state.in(copying) {
		c.setState(e, failed, "the copy of all tables has failed")
	}
	state.Copying = state.position == 0
	if err := c.target.save(ctx); err != nil {
		return err
	}
	found, err := c.source.objects(ctx)
	if err == nil && !found.slot && c.source.ownsPublication() {
		err = c.source.dropPublication(ctx)
	}
	if err != nil {
		return fmt.Errorf("in PostgreSQL: %w", err)
	}
	return nil
}
