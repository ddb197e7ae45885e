package tablewrite

import (
	"context"
	"fmt"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
)

// sendSmall sends a buffered write, and reroutes it if its tablets were split or merged. If an unanswered attempt turns
// out to have committed, sendSmall returns the commit timestamp.
func (w *Writer) sendSmall(ctx context.Context) (committedAt uint64, err error) {
	err = w.rerouting(ctx, func() error {
		since := w.cluster.Clock.Now()
		err := w.sendHeld(ctx, since)
		if committedAt = 0; err != nil {
			committedAt, err = w.resolveFailure(ctx, since, err)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	return committedAt, nil
}

// resolveFailure ends a small write that has failed.
//
// If the write was a one-phase commit and the failure is ambiguous, resolveFailure sends Abort to the tablet and uses
// the reply. The log orders that Abort against the commit: either the tablet reports the commit, or the commit can
// never apply. Without a reply the result is 40003. Returning the original error instead would invite a retry that
// stores the rows twice. That is harmless for a Repeatable write, which therefore fails at once.
func (w *Writer) resolveFailure(ctx context.Context, since uint64, failure error) (committedAt uint64, _ error) {
	if w.autoCommit && w.opts.Repeatable {
		w.uploads.close()
		return 0, failure
	}
	if !w.autoCommit || (ctx.Err() == nil && !w.unanswered && flightproto.ReasonOf(failure) != flightproto.Unavailable) {
		w.Abort()
		return 0, failure
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	w.uploads.close()
	for _, p := range w.parts {
		if p == nil {
			continue
		}
		resp, _, err := w.cfg.Commits.Step(ctx, w.snap, &pb.TransactRequest{
			Step: pb.TransactRequest_ABORT, TransactionId: w.txn.id, TabletId: uint64(p.tablet), Since: since,
		})
		switch {
		case err != nil:
			return 0, twophase.UnknownOutcome(w.describe(), failure)
		case resp.GetOutcome() == pb.TransactResponse_COMMITTED:
			w.committed = []*twophase.Participant{{Tablet: p.tablet, Changes: resp.GetChanges()}}
			return resp.GetCommitTimestamp(), nil
		}
	}
	return 0, failure
}

// sendHeld sends a buffered write, and retries it on other replicas. All attempts carry the timestamp since, from which
// the tablet determines whether it may have evicted the outcome of an earlier attempt.
func (w *Writer) sendHeld(ctx context.Context, since uint64) error {
	return retry.Usual.Do(ctx, w.cluster.Pause(w.opts.State, nil), func(a retry.Attempt) (bool, error) {
		if a.Cause != nil {
			w.snap = w.cluster.Current()
		}
		err := w.sendHeldOnce(ctx, since)
		if err == nil || ctx.Err() != nil || a.Last || !retry.IsTransient(err) {
			return false, retry.Cause(ctx, err)
		}
		if retry.NeedsReplan(err) {
			return false, err // The caller must reroute.
		}
		w.unanswered = w.unanswered || (w.autoCommit && flightproto.ReasonOf(err) == flightproto.Unavailable)
		w.uploads.close()
		// A hung worker aborts the subtransaction when it resumes, and the parent may still be open then. So take a new
		// id.
		if w.isSubtransaction() && flightproto.ReasonOf(err) == flightproto.Unavailable {
			w.restart()
		}
		return true, err
	})
}

func (w *Writer) sendHeldOnce(ctx context.Context, since uint64) error {
	rows, err := batchutil.Concat(w.held)
	if err != nil {
		return fmt.Errorf("gathering the rows of a write: %w", err)
	}
	var receivers []*writePart
	switch {
	case rows.Len == 0:
	case w.table.Keyless():
		if w.run.part == nil { // A retry must reach the same tablet.
			w.startRun(ctx, true)
		}
		receivers = []*writePart{w.run.part}
	default:
		if receivers, err = w.route(rows); err != nil {
			return err
		}
	}
	parts := w.partsWith(func(*writePart) bool { return true })
	w.autoCommit = len(parts) == 1 && !w.grouped && w.pending.Empty() && cluster.FenceOf(ctx) == nil
	if mayInline(w, rows) {
		if done, err := inline(ctx, w, parts, receivers, rows); done {
			return err
		}
	}
	err = w.uploads.open(ctx, w, parts, func(header *pb.WriteHeader, sent []*writePart) {
		header.AutoCommit, header.Since = w.autoCommit, since
		if header.SeveralTablets = header.GetSeveralTablets() && len(parts) > 1; !header.GetSeveralTablets() {
			header.DeletedRows = sent[0].deletes.Set().ToArray()
			return
		}
		for _, p := range sent { // A part without rows is named only here.
			header.TabletDeletes = append(header.TabletDeletes, &pb.WriteHeader_TabletDeletes{TabletId: uint64(p.tablet), Rows: p.deletes.Set().ToArray()})
		}
	})
	if err == nil {
		err = w.uploads.send(receivers, rows)
	}
	if err != nil {
		return err
	}
	return w.uploads.finish()
}
