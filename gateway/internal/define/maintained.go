package define

import (
	"context"
	"errors"

	"skein/catalog"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/matview"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Maintains reports whether a statement creates a maintained view, or refreshes one with data. WITH NO DATA replaces the
// view's table, as for any materialized view.
func Maintains(b *bind.CreateTableAs) bool {
	return b.Create.Table.Maintained() && !(b.Create.Replace && b.NoData)
}

// maintainView runs a statement for which maintains holds. Its count is that of the view's rows.
func (e *Executor) maintainView(ctx context.Context, env txn.Env, r dml.Request) (done dml.Result, err error) {
	attempts := 0
	err = e.untilLocked(ctx, env, func() (again bool, err error) {
		if attempts++; attempts > 1 && r.Analysis == nil { // An analyzed statement cannot be bound again.
			r.Statement, err = e.compiler.BindUnderLocks(ctx, env, r.Statement)
			if err != nil {
				return false, err
			}
		}
		b := r.Statement.Bound.Statement.(*bind.CreateTableAs)
		if !Maintains(b) {
			done, err = e.createAndFill(ctx, env, r)
			return false, err
		}
		var old *catalog.Table
		if b.Create.Replace {
			if old, err = e.refreshedView(ctx, env, b); err != nil {
				return retry.NeedsReplan(err), err
			}
		}
		if old != nil && !old.View.Unpopulated {
			checkpoint, err := e.views.RefreshMeasured(ctx, env, old.ID, r.Analysis)
			done.Rows = checkpoint.Rows
			return errors.Is(err, matview.ErrViewChanged), err
		}
		err = e.atomically(ctx, env, func(ctx context.Context, env txn.Env) (err error) {
			done.Rows, err = e.createMaintained(ctx, env, r, old)
			return err
		})
		if b.Create.IfNotExists && sqlstate.CodeOf(err) == sqlstate.DuplicateTable {
			done, err = dml.Result{}, nil
		}
		return retry.NeedsReplan(err) || env.Tx == nil && retry.CanRerun(err), err
	})
	if err != nil {
		return dml.Result{}, err
	}
	return done, nil
}

// refreshedView returns the view that a REFRESH names, if the caller owns it.
func (e *Executor) refreshedView(ctx context.Context, env txn.Env, b *bind.CreateTableAs) (*catalog.Table, error) {
	view, ok := e.txns.Catalog(env.Tx).TableNamed(b.Create.Table.Schema, b.Create.Table.Name)
	if !ok || !view.Maintained() {
		return nil, coordinator.Redefined(b.Create.Table)
	}
	return view, e.sessions.Check(ctx, env, func(a metastore.Access) error { return a.OwnTable(view) })
}

// createMaintained gives a transaction an empty view, and refreshes that. It replaces old, an unpopulated view, unless that is nil.
func (e *Executor) createMaintained(ctx context.Context, env txn.Env, r dml.Request, old *catalog.Table) (rows int64, err error) {
	if old != nil { // A concurrent REFRESH must not replace the view again once it has readers.
		if err := e.ddl.ExclusivelyToDrop(ctx, env, []*catalog.Table{old}, false, func() error { return nil }); err != nil {
			return 0, err
		}
	}
	b := r.Statement.Bound.Statement.(*bind.CreateTableAs)
	var id catalog.TableID
	create := *b.Create
	create.Table = e.views.WithPeriodForm(r.Statement)
	err = e.createHidden(ctx, env, &create, func(t *catalog.Table) (err error) {
		if id = t.ID; b.Tablets > 1 {
			_, err = e.dml.AddTablets(ctx, t, b.Tablets)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	if view := e.txns.Catalog(env.Tx).Relation(id); view != nil && old == nil {
		if err = e.views.Check(ctx, env, view); err == nil {
			err = e.views.CheckFreeze(ctx, env, view, catalog.Freeze{})
		}
	}
	if err != nil || b.NoData {
		return 0, err
	}
	checkpoint, err := e.views.RefreshMeasured(ctx, env, id, r.Analysis)
	return checkpoint.Rows, err
}

// gateMaintained refuses the refresh options of a view while their gate is closed.
func (e *Executor) gateMaintained(t *catalog.Table) error {
	switch {
	case t.HasEpochPeriods():
		return e.cluster.RequireGate(compat.EpochPeriods, "a freeze_column that is a number")
	case t.IsRollup():
		return e.cluster.RequireGate(compat.DashboardViews, "the option freeze_after")
	case t.KeepsOnlyZone():
		return e.cluster.RequireGate(compat.DashboardViews, "refresh_time_zone without an incremental or scheduled refresh")
	case t.View != nil && t.View.SourcesRetyped:
		return e.cluster.RequireGate(compat.DashboardViews, "a materialized view that follows a changed column type")
	case !t.Maintained():
		return nil
	}
	return e.cluster.RequireGate(compat.MaintainedViews, "an incremental or scheduled refresh")
}
