package compiler

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
)

// BindMaintained is bind.Refresh in the scope of a maintained view, with the gateway's current metadata.
func (c *Compiler) BindMaintained(ctx context.Context, state stmtstate.State, tx *txn.Transaction, view *catalog.Table, noData bool) (*Statement, error) {
	in := sessionctx.ViewScope(tx, view)
	st := &Statement{Scope: in, version: c.cluster.Current().Version(), reads: sources{tx: tx, statement: state, lakes: new(fileset.Lakes)}}
	var err error
	if st.Bound, err = bind.Refresh(state.Context(ctx), in.Session, c.catalog(in, &st.reads), view, noData); err != nil {
		return nil, err
	}
	st.reads.bound = true
	return st, nil
}

// FoldsSession reports whether the binder has turned a setting, or a list of objects, into a constant.
func (st *Statement) FoldsSession() bool { return st.reads.settings || st.reads.directory }
