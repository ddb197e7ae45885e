package statement

import (
	"context"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
)

// Search is the compiler.Searcher. The query is listed while it runs, but has no entry in the history.
func (e *Executor) Search(ctx context.Context, tx *txn.Transaction, text string, f func(context.Context, *txn.Transaction, string) error) error {
	id := cluster.NewID()
	if coordinator.InStatement(ctx) { // A running statement is bound again.
		return f(ctx, tx, id)
	}
	in, err := e.sessions.Session(ctx)
	if err != nil {
		return err
	}
	return e.inSession(ctx, tx, in, tracking{}, id, "query", text, func(ctx context.Context, tx *txn.Transaction) error { return f(ctx, tx, id) })
}
