package txn

import (
	"context"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
)

// Truncate deletes all rows of a table in one transaction.
func (m *Manager) Truncate(ctx context.Context, t *catalog.Table) error {
	w, err := m.Begin(t)
	if err != nil {
		return err
	}
	if t.Keyless() { // no tablet reports that others were added beside it
		w.beforeCommit = func(ctx context.Context) error {
			now, err := m.cluster.LatestTable(ctx, t)
			if err == nil && now.Layout != t.Layout {
				err = tabletsChanged(t)
			}
			return err
		}
	}
	w.startHeartbeat(ctx)
	defer w.heartbeat.end()
	for i := range t.Tablets {
		p := w.part(i)
		p.result = &pb.WriteResult{}
		if p.addr, err = m.cluster.Workers().Place(w.snap, p.tablet); err == nil {
			_, err = m.transact(ctx, w.snap, &pb.TransactRequest{
				Step: pb.TransactRequest_TRUNCATE, TransactionId: w.txn, TabletId: uint64(p.tablet),
			})
		}
		if err != nil {
			w.Abort()
			return err
		}
	}
	parts := w.participants()
	if err := w.decide(ctx, parts); err != nil {
		return err
	}
	// A single tablet is not prepared, so a write may have added tablets and
	// committed since the check. The caller then truncates those too.
	if len(parts) == 1 && w.beforeCommit != nil {
		if err := w.beforeCommit(ctx); retry.NeedsReplan(err) {
			return err
		}
	}
	return nil
}
