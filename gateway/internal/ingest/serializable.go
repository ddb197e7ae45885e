package ingest

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
)

// ingestChecked calls ingestWidening. If the session is serializable, and the table's policies or defaults may read rows, it
// does so in a transaction, whose commit checks those reads.
func (l *Loader) ingestChecked(ctx context.Context, env txn.Env, target *ingestTarget, from Reader) (rows int64, _ error) {
	if env.Tx != nil || target.created || !env.IsSerializable() {
		return l.ingestWidening(ctx, env, target, from)
	}
	in, err := l.sessions.Scope(ctx, env)
	if err != nil {
		return 0, err
	}
	check, err := l.policies(ctx, env, in, in.Access(l.cluster.Current()), target)
	if err != nil {
		return 0, err
	}
	mayQuery := func(c catalog.Column) bool { return c.Calls.IsLive() }
	if !check.HasQuery() && !slices.ContainsFunc(target.table.Columns, mayQuery) {
		return l.ingestWidening(ctx, env, target, from)
	}
	err = l.txns.ImplicitAsSession(ctx, env.State, false, func(ctx context.Context, env txn.Env) (err error) {
		rows, err = l.ingestWidening(ctx, env, target, from)
		return err
	})
	if err != nil {
		return 0, err
	}
	return rows, nil
}
