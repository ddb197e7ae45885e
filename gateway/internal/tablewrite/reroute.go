package tablewrite

import (
	"context"
	"errors"

	"skein/gateway/internal/retry"
)

// rerouting retries send on the table's current tablets for as long as it fails because of a split or merge. It returns
// the error if rerouting cannot help: the table was also altered, or the write deletes rows, whose ids belong to the
// old tablets. Rows that are already streaming keep their tablets, which cannot be split or merged until the
// transaction ends.
func (w *Writer) rerouting(ctx context.Context, send func() error) error {
	return retry.Keeping.Do(ctx, w.cluster.Pause(w.opts.State, nil), func(a retry.Attempt) (bool, error) {
		if a.Cause != nil {
			if !w.streaming() { // A sealed tablet refuses the rows without looking for an outcome.
				if err := w.confirmAbort(ctx, a.Cause); err != nil {
					return false, err
				}
			}
			mayContinue := w.streaming() || w.restart()
			if !mayContinue || !w.follow(w.cluster.Current()) {
				return false, a.Cause
			}
		}
		err := w.claim(ctx)
		if err == nil {
			err = send()
		}
		return err != nil && retry.NeedsReplan(err) && w.deleted == 0, err
	})
}

// confirmAbort must succeed before a restart, because another sending of a named write may have committed its id. cause
// is why the write restarts. The result is nil if the transaction cannot commit any more, and otherwise the error to report.
func (w *Writer) confirmAbort(ctx context.Context, cause error) error {
	if !w.txn.mayHaveCommitted() {
		return nil
	}
	// The cause may be a lost worker, whose tablets answer only after an election.
	return retry.Keeping.Do(ctx, w.cluster.Backoff, func(retry.Attempt) (again bool, _ error) {
		if err := w.txn.settle(w.describe(), cause); w.txn.mayHaveCommitted() {
			return !errors.Is(err, errAttemptCommitted), err
		}
		return false, nil
	})
}

// mayRestart reports false if a named write has used its second id already, or if other writers share the id.
func (w *Writer) mayRestart() bool {
	return w.role != groupMember && (w.txn.named == nil || w.txn.id != w.nextID())
}

func (w *Writer) nextID() string {
	if w.txn.named != nil {
		return w.txn.named.transactions(w.table, w.txn.named.Attempt)[1]
	}
	return w.newID()
}

// restart aborts the transaction and continues under a new id. It does nothing and reports false unless mayRestart holds.
func (w *Writer) restart() bool {
	if !w.mayRestart() {
		return false
	}
	kept := w.kept
	w.kept = rowCopy{} // Abort would drop it.
	w.Abort()
	w.kept = kept
	w.txn.id, w.parts, w.run = w.nextID(), make([]*writePart, len(w.parts)), keylessRun{}
	if _, ok := w.path.(*onePhase); ok { // What is known about its attempts belongs to the old id.
		w.path = nil
	}
	return true
}
