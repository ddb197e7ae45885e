package consensus

import (
	"context"
	"maps"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore/membership"
)

// longestResumePause bounds the backoff between restarts of a replica that keeps running out of space. The backoff
// begins at one election timeout and doubles.
const longestResumePause = 30 * time.Second

// resumption records the last restart of a replica that had run out of space.
type resumption struct {
	at    time.Time
	pause time.Duration
}

// resumer restarts the replicas that ran out of disk space, once there is space again. It only unloads them. The
// reconciler then starts them as after a process restart, so they continue from their last applied entry. One goroutine
// uses it.
type resumer struct {
	replicas  *replicaSet
	space     *diskSpace
	election  time.Duration
	unload    func(context.Context, *replica) error
	reconcile func()

	last map[catalog.TabletID]resumption
}

func newResumer(h *Host, reconcile func()) *resumer {
	return &resumer{
		replicas: h.replicas, space: h.space, election: h.cfg.Election, unload: h.unload, reconcile: reconcile,
		last: map[catalog.TabletID]resumption{},
	}
}

func (s *resumer) run(ctx context.Context) {
	for syncutil.Sleep(ctx, s.election/2) {
		s.pass(ctx)
	}
}

func (s *resumer) pass(ctx context.Context) {
	maps.DeleteFunc(s.last, func(_ catalog.TabletID, r resumption) bool { return time.Since(r.at) > 2*longestResumePause })
	for _, r := range s.replicas.all() {
		before := s.last[r.tabletID]
		if !r.outOfSpace() || !syncutil.IsClosed(r.closed) || time.Since(before.at) < before.pause || !s.mayResume(r) {
			continue
		}
		s.last[r.tabletID] = resumption{time.Now(), min(max(2*before.pause, s.election), longestResumePause)}
		if err := s.unload(ctx, r); err != nil {
			r.log.Warn("resuming a replica failed, will retry", "error", err)
			continue
		}
		r.log.Info("restarting a replica: there is disk space again")
		s.reconcile()
	}
}

// mayResume reports whether there is space for a stopped replica. On a node that is still low on space, the replica
// would soon stop again, so it resumes there only if its group may need it for a quorum.
func (s *resumer) mayResume(r *replica) bool {
	const someEntries = 4 << 20 // On a full disk, the reserve must cover this much.
	snapshot := min(r.snapshotSpace.Load(), membership.CopySpace(s.space.reportedBytes(r.tabletID)))
	if s.space.volume.CheckSpaceFor(snapshot) != nil && (snapshot > 0 || !s.space.volume.MayOverdraw(someEntries)) {
		return false
	}
	return !s.space.own().Low || s.space.mayBeNeeded(r)
}
