package consensus

import (
	"errors"
	"fmt"
	"io"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/consensus/internal/syncutil"
)

// snapshotView is a pinned state that can be written out and must be released.
type snapshotView interface {
	Save(w io.Writer, stop <-chan struct{}) error
	Release()
}

// failedView is a state that could not be pinned.
type failedView struct{ err error }

func (v failedView) Save(io.Writer, <-chan struct{}) error { return v.err }

func (failedView) Release() {}

// prepareSnapshot defers a failure to saveSnapshot. The library panics on most
// errors of PrepareSnapshot, and leaves the follower's stream open on the others.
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

// saveSnapshot streams a pinned state to a follower and releases it. A failed
// stream only leaves the follower behind, so the result is always an error that
// the library survives. The cause goes to the log and to report.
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

// recovered turns the outcome of installing a snapshot into what the library
// expects. A replica that cannot install has no way on: it stops.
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

// truncationAborted ends a cut of the log that was under way when its replica failed. The cut would
// cover entries that were not applied.
type truncationAborted struct{ error }

// Is matches the only error at which the library drops a cut and does not end the process.
// The library does not export it.
func (truncationAborted) Is(target error) bool { return target.Error() == "snapshot out of date" }

// sync makes applied entries durable ahead of a cut of the log. The library
// ends the process when this fails, which is right: the store is shared by all
// replicas of the node, and after a failed sync none of them can trust it.
func (g *group) sync(flush func() error) error {
	if err := g.err(); err != nil {
		return truncationAborted{err}
	}
	if err := flush(); err != nil {
		g.log.Error("syncing the store failed: this process must not go on", "error", err)
		return fmt.Errorf("syncing the store of group %d: %w", g.id, err)
	}
	return nil
}
