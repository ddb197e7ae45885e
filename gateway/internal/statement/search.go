package statement

import (
	"context"
	"time"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/base/usage"
	"skein/internal/base/walltime"
)

// This file runs the statements that the gateway sends itself.

// Search is the compiler.Searcher. The query is listed while it runs, but has no entry in the history.
func (e *Executor) Search(ctx context.Context, env txn.Env, text string, f func(context.Context, txn.Env, string) error) error {
	id := cluster.NewID()
	if env.Running() { // The query belongs to a running statement that is being bound again.
		return f(ctx, env, id)
	}
	return runListed(ctx, e, env, tracking{}, id, text, f)
}

// RunScheduled is Search for a scheduled refresh. The stored history records it, with its usage, for the caller.
func (e *Executor) RunScheduled(ctx context.Context, env txn.Env, text string, f func(context.Context, txn.Env, string) error) error {
	began, who := time.Now(), e.cluster.Signer.Caller(ctx)
	s := coordinator.EndedStatement{ID: cluster.NewID(), Kind: "ddl", Text: text, Code: "00000", Writes: true, Meter: new(usage.Meter)}
	s.Meter.Tick()
	err := runListed(ctx, e, env, tracking{meter: s.Meter}, s.ID, text, f)
	s.Meter.Stop()
	s.User, s.UserID, s.Started, s.Took = who.User, who.UserID, walltime.Of(began), time.Since(began)
	if err != nil {
		// The message may quote rows that only a new owner may read.
		s.Code, s.Error = reportedCode(err), "the refresh has failed: see skein.materialized_views"
	}
	e.history.Record(s)
	return err
}

func runListed(ctx context.Context, e *Executor, env txn.Env, how tracking, id, text string, f func(context.Context, txn.Env, string) error) error {
	in, err := e.sessions.Session(ctx)
	if err != nil {
		return err
	}
	return withState(e, env.State).inSession(ctx, env.Tx, in, how, id, "query", text, func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
		return f(ctx, e.env(tx), id)
	})
}
