package tablewrite

import (
	"context"
	"fmt"

	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
)

// sendSmall sends a write whole, anew to the tablets that there are when those it
// was routed to were split or merged. If an attempt without an answer has committed it,
// sendSmall returns that timestamp.
func (w *Writer) sendSmall(ctx context.Context) (committedAt uint64, err error) {
	for attempt := 1; ; attempt++ {
		since := w.cluster.Now()
		err := w.sendHeld(ctx, since)
		if err == nil {
			return 0, nil
		}
		if committedAt, err = w.settle(ctx, since, err); err == nil {
			return committedAt, nil
		}
		if attempt == retry.MaxAttempts || w.reroute(ctx, attempt, err) != nil {
			return 0, err
		}
	}
}

// settle ends a small write that failed. When the failure leaves open whether
// the one participant committed by itself, its word decides: asking it to abort
// answers what it did.
func (w *Writer) settle(ctx context.Context, since uint64, failure error) (committedAt uint64, _ error) {
	if w.autoCommit && w.opts.Repeatable {
		for _, p := range w.parts {
			if p != nil {
				p.close()
			}
		}
		return 0, failure
	}
	if !w.autoCommit || (ctx.Err() == nil && !w.unheard && flightproto.ReasonOf(failure) != flightproto.Unavailable) {
		w.Abort()
		return 0, failure
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	for _, p := range w.parts {
		if p == nil {
			continue
		}
		p.close()
		resp, _, err := w.cfg.Commits.Step(ctx, w.snap, &pb.TransactRequest{
			Step: pb.TransactRequest_ABORT, TransactionId: w.txn, TabletId: uint64(p.tablet), Since: since,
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

// sendHeld sends a small write whole, again on other replicas if need be. All attempts
// carry the timestamp since, by which the tablet tells whether it would remember an earlier one.
func (w *Writer) sendHeld(ctx context.Context, since uint64) error {
	for attempt := 1; ; attempt++ {
		err := w.sendHeldOnce(ctx, since)
		if err == nil || ctx.Err() != nil || attempt == retry.MaxAttempts || !retry.IsTransient(err) {
			return retry.Cause(ctx, err)
		}
		if retry.NeedsReplan(err) {
			return err // the table's layout is part of this writer
		}
		w.unheard = w.unheard || (w.autoCommit && flightproto.ReasonOf(err) == flightproto.Unavailable)
		for _, p := range w.parts {
			if p != nil {
				p.close()
			}
		}
		if err := w.cluster.Backoff(ctx, attempt, err); err != nil {
			return err
		}
		w.snap = w.cluster.Current()
	}
}

func (w *Writer) sendHeldOnce(ctx context.Context, since uint64) error {
	rows, err := batchutil.Concat(w.held)
	if err != nil {
		return fmt.Errorf("gathering the rows of a write: %w", err)
	}
	var whole *writePart // gets all rows, where they are not routed by key
	switch {
	case rows.Len == 0:
	case w.table.Keyless():
		if w.run.part == nil { // a repetition must reach the same tablet
			w.startRun(ctx, true)
		}
		whole = w.run.part
	case len(w.table.Tablets) == 1:
		whole = w.part(0)
	default:
		if err := w.route(rows); err != nil {
			return err
		}
	}
	count := 0
	for _, p := range w.parts {
		if p != nil {
			count++
		}
	}
	w.autoCommit = count == 1 && !w.grouped && w.pending.Empty()
	for _, p := range w.parts {
		if p == nil {
			continue
		}
		header := w.header(p, w.autoCommit)
		header.DeletedRows, header.Since = p.deletes.ToArray(), since
		if err := w.open(ctx, p, header); err != nil {
			return err
		}
		if p != whole && len(p.sel) == 0 {
			continue // it only deletes
		}
		part := rows
		if p != whole {
			part = &columnar.Batch{Cols: rows.Cols, Len: rows.Len, Sel: p.sel}
		}
		if err := w.sendTo(p, part); err != nil {
			return err
		}
	}
	return w.finishStreams(ctx)
}
