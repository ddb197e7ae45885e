package engine

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/ingest"
	"skein/gateway/internal/txn"
	"skein/internal/base/sqllex"
	"skein/planner"
)

// Ingest loads record batches into a table, as one statement, and returns the rows stored. A table that
// it creates or replaces becomes visible with the rows, or not at all.
func (e *Engine) Ingest(ctx context.Context, tx *txn.Transaction, r ingest.Request, from ingest.Reader) (int64, error) {
	return e.executor.Ingest(ctx, tx, "INGEST INTO "+r.Table, func(ctx context.Context, env txn.Env) (int64, error) {
		return e.loader.Load(ctx, env, r, from)
	})
}

// Append is Ingest for a table that exists, without options. An empty schema stands for the search path.
func (e *Engine) Append(ctx context.Context, schema, table string, from ingest.Reader) (int64, error) {
	return e.executor.Ingest(ctx, nil, "INGEST INTO "+QuotedName(schema, table), func(ctx context.Context, env txn.Env) (int64, error) {
		return e.loader.Append(ctx, env, schema, table, from)
	})
}

// CopyIn runs a COPY FROM STDIN in the caller's transaction, and returns the rows stored. It calls open
// when the table is ready for them.
func (e *Engine) CopyIn(ctx context.Context, st *compiler.Statement, args [][]*planner.Literal, open dml.OpenRows) (int64, error) {
	return e.executor.CopyIn(ctx, st, args, open)
}

// QuotedName returns a table's name as SQL writes it. The schema may be empty.
func QuotedName(schema, table string) string {
	if schema == "" {
		return sqllex.QuoteIfNeeded(table)
	}
	return sqllex.QuoteIfNeeded(schema) + "." + sqllex.QuoteIfNeeded(table)
}
