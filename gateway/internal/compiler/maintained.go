package compiler

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
	"skein/sqlstate"
)

// BindMaintained is bind.Refresh in the scope of a maintained view, with the gateway's current metadata.
func (c *Compiler) BindMaintained(ctx context.Context, env txn.Env, view *catalog.Table, noData bool) (*Statement, error) {
	in := sessionctx.ViewScope(env.Tx, view)
	st := &Statement{Scope: in, version: c.cluster.Current().Version(), reads: sources{env: env, lakes: new(fileset.Lakes)}}
	var err error
	st.Bound, err = bind.Refresh(env.Context(ctx), in.Session, c.catalog(in, &st.reads), view, noData)
	if st.reads.settings || st.reads.setConfig { // The rows would depend on the session that has refreshed last.
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "an incremental or scheduled view cannot use current_setting or set_config").
			WithDetail("The call is in the query of %s, or in a view, function or policy beneath it.", view.QualifiedName()).
			WithHint("Write the value into the query, or give the view an owner to whom the policy does not apply.")
	}
	if err != nil {
		return nil, err
	}
	st.reads.bound = true
	return st, nil
}

// FoldsCatalog reports whether the binder has turned a list of objects, or their sizes, into a constant.
func (st *Statement) FoldsCatalog() bool { return st.reads.directory }

// PlanWidening is bind.PlanWidening in the caller's scope.
func (c *Compiler) PlanWidening(ctx context.Context, env txn.Env, view *catalog.Table, wanted []catalog.Column) (*bind.AlterPlan, error) {
	in, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	return bind.PlanWidening(env.Context(ctx), c.catalog(in.ForStoredSQL(), &sources{env: env}), view, wanted)
}

// PlanWiderColumn is bind.PlanWiderColumn in the caller's scope.
func (c *Compiler) PlanWiderColumn(ctx context.Context, env txn.Env, t *catalog.Table, wide catalog.Column) (*bind.AlterPlan, error) {
	in, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	return bind.PlanWiderColumn(env.Context(ctx), c.catalog(in.ForStoredSQL(), &sources{env: env}), t, wide)
}
