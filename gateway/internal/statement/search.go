package statement

import (
	"context"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
)

// Search is the compiler.Searcher. The query is listed while it runs, but has no entry in the history.
func (e *Executor) Search(ctx context.Context, state stmtstate.State, tx *txn.Transaction, text string, f func(context.Context, stmtstate.State, *txn.Transaction, string) error) error {
	id := cluster.NewID()
	if state.Running() { // The query belongs to a running statement that is being bound again.
		return f(ctx, state, tx, id)
	}
	in, err := e.sessions.Session(ctx)
	if err != nil {
		return err
	}
	return withState(e, state).inSession(ctx, tx, in, tracking{}, id, "query", text, func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
		return f(ctx, e.state, tx, id)
	})
}
