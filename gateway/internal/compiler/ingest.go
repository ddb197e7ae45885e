package compiler

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
)

// IngestCheck binds the policies for the rows that an ingest adds to a table. The result is nil if all rows pass.
func (c *Compiler) IngestCheck(ctx context.Context, state stmtstate.State, tx *txn.Transaction, in *sessionctx.Scope, t *catalog.Table) (*bind.RowCheck, error) {
	return bind.IngestCheck(state.Context(ctx), in.Session, c.catalog(in, &sources{tx: tx, statement: state}), t)
}
