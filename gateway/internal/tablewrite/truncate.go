package tablewrite

import (
	"context"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/parallel"
	"skein/sqlstate"
)

// Truncate deletes all rows of a table in one transaction.
func (c *Client) Truncate(ctx context.Context, t *catalog.Table) error {
	w, err := c.Begin(t, Options{})
	if err != nil {
		return err
	}
	commit := &twophase.Commit{ID: w.txn.id, Snapshot: w.snap, Since: w.cluster.Clock.Now()}
	if t.Keyless() { // Tablets can be added to a keyless table without any existing tablet refusing the commit.
		commit.BeforeCommit = func(ctx context.Context) error {
			now, err := w.cluster.LatestTable(ctx, t)
			if err == nil && now.Layout != t.Layout {
				err = cluster.TabletsChanged(t)
			}
			return err
		}
	}
	w.txn.startHeartbeat(ctx)
	defer w.txn.heartbeat.Stop()
	err = parallel.Each(len(t.Tablets), twophase.Parallelism, func(i int) (err error) {
		p := w.part(i)
		p.result = &pb.WriteResult{}
		p.addr, err = w.cluster.Workers().Place(w.snap, p.tablet)
		if err == nil {
			_, _, err = w.cfg.Commits.Step(ctx, w.snap, &pb.TransactRequest{
				Step: pb.TransactRequest_TRUNCATE, TransactionId: w.txn.id, TabletId: uint64(p.tablet),
			})
		}
		return err
	})
	if err != nil {
		w.Abort()
		return err
	}
	if err := commitStaged(ctx, w.cfg, commit, w); err != nil {
		return err
	}
	// A single tablet is not prepared, so a write may have added tablets and
	// committed since the check. The caller then truncates those too.
	if len(t.Tablets) == 1 && commit.BeforeCommit != nil {
		if err := commit.BeforeCommit(ctx); retry.NeedsReplan(err) {
			return err
		} else if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable {
			return sqlstate.New(sqlstate.UnknownTxnOutcome, "table %s was truncated, but it is not known whether it has gained tablets meanwhile", t.QualifiedName()).
				WithHint("Run the statement again.")
		}
	}
	return nil
}
