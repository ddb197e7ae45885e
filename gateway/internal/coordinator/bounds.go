package coordinator

import (
	"context"
	"errors"
	"maps"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/planner"
)

// A plan is made and cached before its timestamp is known. It therefore skips tablets by all published bounds, and is
// checked once it has a timestamp. If some bounds do not hold there, the query gets a plan of its own without them.

// locator returns the tablets and bounds with which a job is planned.
func (j *Job) locator(snap *cluster.Snapshot) cluster.Bounded {
	return cluster.Bounded{Snapshot: snap, Unusable: j.unusableBounds, Unbounded: j.unbounded}
}

// unusableBoundsError has the tablets whose bounds have kept a plan from starting.
type unusableBoundsError map[catalog.TabletID]bool

func (unusableBoundsError) Error() string {
	return "the plan relies on bounds that do not hold at its timestamp"
}

// runPlan is runTemplate, which it repeats at the same timestamp without the bounds that do not hold there.
func (c *Coordinator) runPlan(ctx context.Context, env txn.Env, id string, j *Job, to Sink, view *txn.View, snap *cluster.Snapshot) error {
	if to.Validation != nil { // It also sees rows above its timestamp, for which no bounds hold.
		j = new(*j)
		j.unbounded, j.Templates = true, nil
	}
	for { // Each round gives up at least one more of the snapshot's bounds.
		err := c.runTemplate(ctx, env, id, j, to, view, snap)
		unusable, again := errors.AsType[unusableBoundsError](err)
		if !again {
			return err
		}
		maps.Copy(unusable, j.unusableBounds)
		j = new(*j)
		j.unusableBounds = unusable
		if set := j.Templates; set != nil {
			j.Templates = &Templates{version: snap.Version(), public: set.public, switches: set.switches}
		}
	}
}

// checkBounds returns an unusableBoundsError unless the bounds that a job was planned with hold for a view.
func (c *Coordinator) checkBounds(ctx context.Context, env txn.Env, j *Job, view *txn.View, snap *cluster.Snapshot) error {
	if len(snap.Meta.Bounds) == 0 {
		return nil
	}
	read := cluster.BoundedRead{Planned: j.locator(snap), At: view.Snapshot}
	read.Scans = planner.BoundedScans(nil, j.Root, read.Planned)
	if len(read.Scans) == 0 {
		return nil
	}
	read.Written = make(map[catalog.TabletID]bool, len(view.Uncommitted))
	for _, u := range view.Uncommitted {
		if onlyDeletes := len(u.GetSubtransactions())+len(u.GetBuffered()) == 0 && u.GetSnapshot() == 0; !onlyDeletes {
			read.Written[catalog.TabletID(u.GetTabletId())] = true
		}
	}
	unusable, err := c.cluster.UnusableBounds(ctx, env.State, read)
	if len(unusable) > 0 {
		return unusableBoundsError(unusable)
	}
	return err
}
