package procedure

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
)

const (
	// finalizeTimeout limits the wait for the workers to acknowledge a finalized upgrade.
	finalizeTimeout = 30 * time.Second
	finalizePoll    = 20 * time.Millisecond
)

// callFinalizeUpgrade returns 1 when the new version is active, and 0 if there is no upgrade.
func (e *Executor) callFinalizeUpgrade(ctx context.Context) (int64, error) {
	if err := e.cluster.Refresh(ctx, false); err != nil {
		return 0, err
	}
	for {
		before := e.cluster.Current().Meta.Compatibility
		finalized, err := e.finalizeNextVersion(ctx, before)
		if err != nil || finalized == 0 || before.Announced() == compat.Version {
			return finalized, err
		}
		// The upgrade has skipped a release. The intermediate version is active now, and the next one must be finalized
		// too.
		if err := e.awaitAnnouncements(ctx); err != nil {
			return 0, err
		}
	}
}

// awaitAnnouncements waits until all nodes have announced a version above the active one, or until the timeout ends.
// The next finalization then names those that have not.
func (e *Executor) awaitAnnouncements(ctx context.Context) error {
	for began := time.Now(); ; retry.Sleep(ctx, finalizePoll) {
		if err := e.cluster.Refresh(ctx, false); err != nil { // The gateways change without a new metadata version.
			return err
		}
		meta := e.cluster.Current().Meta
		active := meta.Compatibility.Active
		behind := slices.ContainsFunc(meta.InUse(), func(n metastore.NodeInfo) bool { return n.Compatibility <= active }) ||
			slices.ContainsFunc(meta.Gateways, func(g metastore.GatewayInfo) bool { return g.Compatibility <= active && !g.Gone(walltime.Now()) })
		if !behind || time.Since(began) > finalizeTimeout {
			return nil
		}
	}
}

// finalizeNextVersion activates the version that the nodes have announced. It returns 0 if that is the active one.
func (e *Executor) finalizeNextVersion(ctx context.Context, before compat.Cluster) (int64, error) {
	// The record of a worker that is down may be out of date, and the finalization would wait for it.
	if away := e.cluster.Monitor.AwaitAnswers(ctx); away != nil && before.Active == before.Required {
		return 0, sqlstate.New(sqlstate.ObjectNotInState, "an upgrade cannot be finalized while workers %v do not answer", away).
			WithHint("Start them with the new release, or remove them from the cluster.")
	}
	if err := e.cluster.Apply(ctx, metastore.FinalizeUpgrade{}); err != nil {
		return 0, err
	}
	for began := time.Now(); ctx.Err() == nil; retry.Sleep(ctx, finalizePoll) {
		meta := e.cluster.Current().Meta
		switch now := meta.Compatibility; {
		case now.Required == before.Active:
			return 0, nil
		case now.Active == now.Required:
			return 1, nil
		case time.Since(began) > finalizeTimeout:
			var awaited []catalog.NodeID
			for _, n := range meta.AwaitedByUpgrade() {
				awaited = append(awaited, n.ID)
			}
			return 0, sqlstate.New(sqlstate.ObjectNotInState, "the upgrade to version %d cannot be undone any more, but it still waits for workers %v", now.Required, awaited).
				WithHint("Start them with the new release, or remove them from the cluster. The version then becomes active by itself.")
		}
	}
	return 0, retry.Cause(ctx, ctx.Err())
}
