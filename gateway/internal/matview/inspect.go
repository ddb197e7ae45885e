package matview

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sqlstate"
)

// Dependencies says what can change the result of a view's query.
type Dependencies struct {
	// Sources are the stored tables that it reads, each once.
	Sources []catalog.TableID
	// Digest identifies the bound query. It is "" if the result also depends on something else, such as files or the clock.
	Digest string
	// Pace is how often the rollups above the view need a refresh of it, even if no source changes. It is 0 without any.
	Pace time.Duration
}

// Inspect binds the query of a maintained view, with the gateway's current metadata.
func (r *Refresher) Inspect(ctx context.Context, view *catalog.Table) (Dependencies, error) {
	st, err := r.cfg.Compiler.BindMaintained(ctx, txn.Env{}, view, false)
	if err != nil {
		return Dependencies{}, err
	}
	d := dependenciesOf(view, st)
	d.Pace = paceOf(r.cfg.Cluster.Current().Meta, view)
	return d, nil
}

func dependenciesOf(view *catalog.Table, st *compiler.Statement) (d Dependencies) {
	query := sourceOf(st.Bound.Statement)
	varies := st.ReadsFiles() || st.FoldsCatalog() || !st.Bound.Timeless() || planner.IsVolatileNode(query)
	for _, t := range coordinator.ScannedTables(query, nil) {
		if t.System || t.AsOf != 0 {
			varies = true
		} else if !slices.Contains(d.Sources, t.ID) {
			d.Sources = append(d.Sources, t.ID)
		}
	}
	if !varies {
		d.Digest = digestOf(query, view.View.Refresh.Zone)
	}
	return d
}

// RefreshIdle is Refresh for a view that is probably current. If it is, only its checkpoint advances, even if the view is
// not incremental.
func (r *Refresher) RefreshIdle(ctx context.Context, state stmtstate.State, view catalog.TableID) (Checkpoint, error) {
	return (&Refresher{Retype: r.Retype, cfg: r.cfg, idle: true}).Refresh(ctx, txn.Env{State: state}, view)
}

// skipIfUnchanged is the step choose for a view that has no incremental plan.
func (p *pipeline) skipIfUnchanged(ctx context.Context) error {
	if !p.idle || p.recheck || p.next.Digest == "" || p.next.Digest != p.last.Digest || p.last.At == 0 || p.last.At >= p.next.At {
		return nil
	}
	_, total, err := p.count(ctx, coordinator.ScannedTables(p.source, nil), func(t *catalog.Table) *catalog.Table { return t.At(p.next.At).ChangesSince(p.last.At) })
	switch {
	case sqlstate.CodeOf(err) == sqlstate.ObjectNotInState: // The history is gone.
		return nil
	case err == nil && total == 0:
		p.next.Mode = ModeUnchanged
	}
	return err
}
