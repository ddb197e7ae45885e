package viewschedule

import (
	"context"
	"fmt"
	"strings"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/auth"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/matview"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/sqllex"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

const (
	inspectionTimeout = 10 * time.Second
	// maxErrorText bounds the characters of an error that are kept.
	maxErrorText = 1000
)

// task is an inspection of a view, which brings its facts up to date. It may refresh the view first.
type task struct {
	view            *view
	refreshes, slow bool
	idle            bool      // No report has shown a change.
	since           time.Time // when it began to wait, and then when it started

	// The task's goroutine works on these copies.
	table *catalog.Table
	facts
	failure system.RefreshFailure
	wrote   uint64
}

func (s *Scheduler) run(ctx context.Context, t *task) {
	ctx = cluster.WithCaller(ctx, ownerOf(s.cfg.Cluster.Current().Meta, t.table))
	if t.refreshes {
		s.refresh(ctx, t)
	}
	if ctx.Err() != nil { // The view has left the queue, or the queue has ended.
		return
	}
	s.inspect(ctx, t)
	s.mu.Lock()
	defer s.mu.Unlock()
	t.view.finish(t, time.Now())
}

func ownerOf(meta *metastore.MetaSnapshot, view *catalog.Table) auth.Identity {
	name := view.ACL.OwnerName()
	user, _ := meta.User(name)
	id := auth.Identity{User: privilege.Shown(name), UserID: user.ID, Superuser: user.Superuser || name == privilege.System}
	if id.Superuser {
		id.Roles = []string{flightproto.RoleSuperuser}
	}
	return id
}

func (s *Scheduler) refresh(ctx context.Context, t *task) {
	clock, name := s.cfg.Cluster.Clock, t.table.QualifiedName()
	started := walltime.Local(clock.Present())
	text := "REFRESH MATERIALIZED VIEW " + sqllex.QuoteName(t.table.Schema) + "." + sqllex.QuoteName(t.table.Name) + " /* scheduled */"
	var done matview.Checkpoint
	asStatement := s.cfg.AsRecorded
	neverIdle := t.query.Digest == "" && !t.unbound // Such a view may read the history, and would then feed itself.
	if t.idle || neverIdle {
		asStatement = s.cfg.AsStatement
	}
	err := asStatement(ctx, txn.Env{}, text, func(ctx context.Context, env txn.Env, _ string) (err error) {
		if t.idle {
			done, err = s.cfg.Views.RefreshIdle(ctx, env.State, t.table.ID)
		} else {
			done, err = s.cfg.Views.Refresh(ctx, env.In(nil), t.table.ID)
		}
		return s.cfg.Sessions.Redact(ctx, nil, err, constraint.Written{Table: t.table})
	})
	meta := s.cfg.Cluster.Current().Meta
	latest := metastore.VisibleTable(meta, t.table.ID)
	switch {
	case err == nil:
		if t.failure.Count > 0 {
			s.cfg.Logger.Info("a scheduled refresh has succeeded again", "view", name, "failures", t.failure.Count)
		}
		// A new state table leaves t.state outdated, so the inspection reads the checkpoint from it.
		t.checkpoint, t.read, t.failure = done, clock.Now(), system.RefreshFailure{}
		if done.Wrote {
			t.wrote = t.read
		}
		s.refreshes.WithLabelValues(string(done.Mode)).Inc()
	// After a change of the owner, the error may quote rows that only one of the two may read.
	case ctx.Err() == nil && latest != nil && isScheduled(latest) && latest.ACL.OwnerName() == t.table.ACL.OwnerName():
		t.failure = system.RefreshFailure{
			Count: t.failure.Count + 1, Started: started, Owner: t.table.ACL.OwnerName(),
			Code: sqlstate.CodeOf(err), Text: strings.ToValidUTF8(fmt.Sprintf("%.*s", maxErrorText, err.Error()), "?"),
		}
		s.refreshes.WithLabelValues(resultFailed).Inc()
		s.cfg.Logger.Warn("a scheduled refresh has failed; skein.materialized_views has the error", "view", name, "sqlstate", t.failure.Code, "failures", t.failure.Count)
	}
}

// inspect leaves a view that it cannot inspect in need of a refresh, which then reports the error.
func (s *Scheduler) inspect(ctx context.Context, t *task) {
	ctx, cancel := context.WithTimeout(ctx, inspectionTimeout)
	defer cancel()
	now, snap := time.Now(), s.cfg.Cluster.Current()
	table := metastore.VisibleTable(snap.Meta, t.table.ID)
	if table == nil || !isScheduled(table) {
		return
	}
	if t.version != snap.Version() || t.unbound {
		query, err := s.cfg.Views.Inspect(ctx, table)
		t.unbound = err != nil
		if t.unbound {
			s.cfg.Logger.Debug("the query of a scheduled view cannot be bound", "view", table.QualifiedName(), "sqlstate", sqlstate.CodeOf(err))
		}
		t.query, t.version, t.bound = query, snap.Version(), now
	}
	if !t.checkpointOutdated(snap, table.ID) {
		return
	}
	read := s.cfg.Cluster.Clock.Now()
	found, err := s.cfg.Views.Checkpoints(ctx, txn.Env{}, 0, []*catalog.Table{table})
	if err != nil {
		s.cfg.Logger.Debug("the checkpoint of a scheduled view cannot be read", "view", table.QualifiedName(), "err", err)
		t.checkpoint.At = 0
		return
	}
	t.checkpoint, t.read, t.state = found[table.ID], read, 0
	if state := metastore.StateTable(snap.Meta, table.ID); state != nil {
		t.state = state.ID
	}
}
