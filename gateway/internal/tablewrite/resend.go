package tablewrite

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/retry"
)

// rowCopy has all rows that a write has streamed, up to maxReplayBytes. Its zero value keeps nothing.
type rowCopy struct {
	budget   *exec.Budget
	needed   bool // the caller cannot produce the rows again
	complete bool // no row was streamed without a copy
	batches  []*columnar.Batch
	bytes    int64
	resends  int
}

// add copies rows that are about to be streamed. It drops all copies if they do not fit.
func (c *rowCopy) add(b *columnar.Batch) {
	if !c.complete {
		return
	}
	bytes := batchutil.RowWidth(b.Cols...) * int64(b.Rows())
	if c.bytes+bytes > maxReplayBytes || c.budget.Reserve("write", bytes) != nil {
		c.drop()
		return
	}
	c.batches, c.bytes = append(c.batches, b.Clone()), c.bytes+bytes
}

func (c *rowCopy) drop() {
	if c.bytes > 0 {
		c.budget.Release(c.bytes)
	}
	*c = rowCopy{needed: c.needed}
}

// KeepRows keeps a copy of the streamed rows, so that the write survives the loss of a worker even though its caller
// cannot produce the rows again. Call it before the first Write. The write must not delete rows.
func (w *Writer) KeepRows() {
	w.kept.budget, w.kept.needed = w.cfg.Copies, true
	w.kept.complete = slices.ContainsFunc(w.table.Tablets, func(t catalog.Tablet) bool { return len(t.Replicas) > 1 })
}

// repeatable reports whether the upload's rows could go through another worker. If not, it waits for a withdrawn one.
func (u *upload) repeatable() bool {
	w := u.writer
	return w.table.Replicas > 1 && (!u.sentOnce || !w.kept.needed || w.kept.complete)
}

// resend handles an error of the uploads. If their worker is lost, it streams all rows again in a new
// transaction, because the worker has staged an unknown part of them. It returns the error that remains.
func (w *Writer) resend(ctx context.Context, err error) error {
	for retry.IsInterrupted(err) && w.kept.complete && w.kept.resends < retry.MaxRestarts && ctx.Err() == nil {
		w.kept.resends++
		if w.cluster.Pause(w.opts.State, nil)(ctx, w.kept.resends, err) != nil || !w.restart() {
			break
		}
		w.cfg.Logger.Info("a write has lost a worker, its rows are sent again", "table", w.table.QualifiedName(), "err", err)
		w.follow(w.cluster.Current()) // If the table was altered, sending fails.
		for _, b := range w.kept.batches {
			if err = w.send(ctx, b); err != nil {
				break
			}
		}
	}
	return err
}
