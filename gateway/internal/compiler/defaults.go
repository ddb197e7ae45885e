package compiler

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
)

// Default binds the default of a column of t for the caller's session. It serves the writes that are planned while they run:
// ingests, referential actions and ADD COLUMN.
func (c *Compiler) Default(ctx context.Context, state stmtstate.State, tx *txn.Transaction, t *catalog.Table, column *catalog.Column) (planner.Expr, error) {
	in, err := c.sessions.CachedScope(ctx, tx)
	if err != nil {
		return nil, err
	}
	reads := &sources{text: column.Default, tx: tx, statement: state, lakes: new(fileset.Lakes)}
	return bind.WriterDefault(state.Context(ctx), in.Session, c.catalog(in, reads), t, column)
}
