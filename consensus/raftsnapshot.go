package consensus

import (
	"errors"
	"fmt"
	"io"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/consensus/internal/syncutil"
	"skein/internal/base/errtext"
)

// snapshotView is a point-in-time view of a state machine. It must be released.
type snapshotView interface {
	Save(w io.Writer, stop <-chan struct{}) error
	Release()
}

// failedView stands for a view that could not be created.
type failedView struct{ err error }

func (v failedView) Save(io.Writer, <-chan struct{}) error { return v.err }

func (failedView) Release() {}

// prepareSnapshot defers a failure to saveSnapshot. dragonboat panics on most errors of PrepareSnapshot, and leaves the
// follower's stream open on the others. A failed replica yields no view, because its state lacks entries that
// dragonboat counts as applied.
func (g *group) prepareSnapshot(view snapshotView, err error) snapshotView {
	if err != nil {
		return failedView{err}
	}
	if err := g.err(); err != nil {
		view.Release()
		return failedView{err}
	}
	return view
}

// saveSnapshot streams a view to a follower, and releases the view.
//
// The state machines are on disk, so dragonboat uses snapshots in two ways. To truncate the log, it only calls Sync and
// records the index (see sync). To catch up a follower whose next entry was truncated, it streams the whole state. In
// both cases the store must hold every entry up to the snapshot's index, so a failed replica takes part in neither.
//
// A failed stream only leaves the follower behind. The result is therefore always an error that dragonboat survives,
// and the cause goes to the log and to report.
func (g *group) saveSnapshot(view any, w io.Writer, stopc <-chan struct{}, report func(error)) error {
	pinned := view.(snapshotView)
	defer pinned.Release()
	g.streaming.Add(1)
	defer g.streaming.Add(-1)
	defer g.streams.Add(1)
	err := pinned.Save(w, stopc)
	switch {
	case err == nil:
		return nil
	case syncutil.IsClosed(stopc):
		return sm.ErrSnapshotStopped
	case errors.Is(err, sm.ErrSnapshotStreaming):
		return sm.ErrSnapshotStreaming
	}
	report(err)
	g.log.Warn("streaming a snapshot failed", "error", err)
	return sm.ErrSnapshotAborted
}

// recovered converts the outcome of installing a snapshot to the result that dragonboat expects. A replica that cannot
// install a snapshot has no other way to catch up, so it stops.
func (g *group) recovered(err error, stopc <-chan struct{}) error {
	switch {
	case err == nil:
		g.logBytes, g.truncateIndex = 0, 0
		g.installed.Add(1)
		return nil
	case syncutil.IsClosed(stopc):
		return sm.ErrSnapshotStopped
	}
	g.fail("installing a snapshot", err)
	return sm.ErrSnapshotStopped
}

// truncationAborted cancels a log truncation that was in progress when its replica failed. The truncation would delete
// entries that were never applied.
type truncationAborted struct{ error }

// Is matches the only error at which dragonboat abandons a truncation instead of ending the process. dragonboat does
// not export that error.
func (truncationAborted) Is(target error) bool { return errtext.IsSnapshotOutOfDate(target) }

// sync makes the applied entries durable before the log is truncated. dragonboat ends the process if flush fails. That
// is intended: all replicas of the node share the store, and none can trust it after a failed sync.
func (g *group) sync(flush func() error) error {
	if err := g.err(); err != nil {
		return truncationAborted{err}
	}
	if err := flush(); err != nil {
		g.log.Error("syncing the store failed: this process must exit", "error", err)
		return fmt.Errorf("syncing the store of group %d: %w", g.id, err)
	}
	return nil
}
