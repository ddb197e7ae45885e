package tablewrite

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// KeepRows lets a write outlast a worker even though its caller cannot produce the rows again. The write leaves a worker
// that stops, and keeps a copy of its rows in case one is lost. Call it before the first Write. The write must not delete rows.
func (w *Writer) KeepRows() {
	w.kept.budget, w.kept.space, w.kept.needed = w.cfg.Copies, w.cfg.copySpace, true
	w.kept.complete = slices.ContainsFunc(w.table.Tablets, func(t catalog.Tablet) bool { return len(t.Replicas) > 1 })
	w.handover.enabled = w.kept.complete && w.snap.Meta.Compatibility.Open(compat.MovableUploads)
}

// repeatable reports whether the upload's rows could go through another worker. If not, it waits for a withdrawn one.
func (u *upload) repeatable() bool {
	w := u.writer
	return w.table.Replicas > 1 && (!u.sentOnce || !w.kept.needed || w.kept.complete)
}

// renewStreamed renews the transaction of a streamed write. A worker that was lost may have aborted it, before any send
// has noticed the loss.
func (w *Writer) renewStreamed(ctx context.Context) error {
	err := w.txn.renew(ctx)
	if err != nil && sqlstate.CodeOf(err) == sqlstate.SerializationFailure {
		for _, u := range w.uploads {
			if lost := u.finish(); retry.IsInterrupted(lost) {
				return w.resend(ctx, lost)
			}
		}
	}
	return err
}

// resend handles an error of the uploads. If their worker is lost, it streams all rows again in a new
// transaction, because the worker has staged an unknown part of them. It returns the error that remains.
func (w *Writer) resend(ctx context.Context, err error) error {
	most := max(retry.MaxRestarts, len(w.snap.Meta.Nodes)) // A rolling restart can interrupt the write once for each worker.
	for retry.IsInterrupted(err) && w.kept.complete && w.kept.resends < most && ctx.Err() == nil {
		w.kept.resends++
		if w.cluster.Pause(w.opts.State, nil)(ctx, min(w.kept.resends, retry.MaxRestarts), err) != nil || !w.mayRestart() {
			break
		}
		if err := w.confirmAbort(ctx, err); err != nil {
			return err
		}
		w.restart()
		w.cfg.Logger.Info("a write has lost a worker, its rows are sent again", "table", w.table.QualifiedName(), "err", err)
		w.follow(w.cluster.Current()) // If the table was altered, sending fails.
		err = w.kept.each(func(b *columnar.Batch) error { return w.send(ctx, b) })
	}
	return err
}
