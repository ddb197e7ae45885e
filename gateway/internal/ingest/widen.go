package ingest

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/txn"
	"skein/internal/exec/shapefit"
	"skein/sqlstate"
)

// ingestWidening calls ingestRows until the values fit their columns. It also starts over if another write has widened one.
func (l *Loader) ingestWidening(ctx context.Context, env txn.Env, target *ingestTarget, from Reader) (int64, error) {
	r := &replayed{Reader: from}
	defer r.close()
	for {
		rewind := sequence.Mark(ctx)
		rows, err := l.ingestRows(ctx, env, target, r)
		if err == nil || r.log == nil || target.inDoubt || retry.IsPartial(err) {
			return rows, err
		}
		if shapefit.IsMisfit(err) {
			err = l.dml.WidenFor(ctx, env, err, target.table)
		} else if target.write == nil && env.Tx == nil {
			err = l.awaitRewrite(ctx, env, target.table, err)
		}
		if err != nil {
			return 0, err
		}
		rewind()
		if target.write != nil { // It names the tablets of the table before the rewrite.
			return 0, sqlstate.New(sqlstate.SerializationFailure, "a column of table %s was widened for the write, and nothing was stored", target.table.QualifiedName()).
				WithHint("Read the ids of its tablets again and repeat the write under another id.")
		}
		if err := r.log.Rewind(); err != nil {
			return 0, err
		}
		wide, ok := l.txns.Catalog(env.Tx).TableNamed(target.table.Schema, target.table.Name)
		if !ok {
			return 0, cluster.TabletsChanged(target.table)
		}
		target.table = wide
	}
}

// awaitRewrite handles the failure of a write outside a transaction. If a rewrite of the table has caused it, it returns nil once that rewrite has
// committed. Otherwise it returns the failure.
func (l *Loader) awaitRewrite(ctx context.Context, env txn.Env, t *catalog.Table, failure error) error {
	if !retry.CanRerun(l.cluster.ReportDropped(ctx, failure, t)) {
		return failure
	}
	for {
		snap, err := l.cluster.Fresh(ctx)
		if err != nil {
			return failure
		}
		now, ok := snap.Latest(t)
		switch {
		case ok && now.ID != t.ID:
			return nil
		case !ok || now.Lock == nil:
			return failure
		}
		if err := l.txns.Pause(env)(ctx, 0, cluster.Locked(now)); err != nil {
			return err
		}
	}
}
