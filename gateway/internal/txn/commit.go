package txn

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

// decide commits a staged transaction. With several participants or with constraints to check, it prepares
// and validates it, takes a commit timestamp above every clock seen, and commits
// the primary: that is the commit point. Participants that do not hear of the
// decision ask the primary themselves, so failing to tell them is no error. They
// are told to abort only where the primary has refused: while its outcome is not
// known they wait for it.
func (w *Writer) decide(ctx context.Context, parts []*writePart) error {
	primary, prepares := parts[0], len(parts) > 1 || w.validates()
	if prepares {
		w.startHeartbeat(ctx)
		defer w.heartbeat.end()
		if err := w.prepare(ctx, parts, primary.tablet); err != nil {
			w.Abort()
			return retry.Cause(ctx, err)
		}
	}
	err := ctx.Err()
	if err == nil && w.beforeCommit != nil {
		err = w.beforeCommit(ctx)
	}
	if err != nil {
		w.Abort()
		return retry.Cause(ctx, err)
	}
	// From here on the outcome is the primary's to say.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	ts := w.cluster.Now()
	request := w.commitRequest(primary, ts)
	if !prepares {
		request.Subtransactions = primary.absorbs
	}
	resp, addr, err := w.manager.transactAt(ctx, w.snap, request)
	if err != nil {
		if retry.IsAmbiguous(err) || ctx.Err() != nil {
			return w.unknownOutcome(err)
		}
		w.Abort()
		return err
	}
	if resp.GetOutcome() != pb.TransactResponse_COMMITTED {
		w.Abort()
		return sqlstate.New(sqlstate.SerializationFailure, "the write was aborted before it could commit").
			WithHint("retry the statement")
	}
	ts, primary.committedAt = resp.GetCommitTimestamp(), addr
	w.cluster.Observe(ts)
	w.count(resp.GetChanges())
	w.heartbeat.end() // who asks is to hear the outcome
	w.tellOthers(ctx, parts[1:], ts)
	w.cluster.AwaitVisible(ctx, ts)
	return nil
}

func (w *Writer) commitRequest(p *writePart, ts uint64) *pb.TransactRequest {
	return &pb.TransactRequest{
		Step: pb.TransactRequest_COMMIT, TransactionId: w.txn, TabletId: uint64(p.tablet),
		Segments: p.segments(), Deletes: p.staged(), CommitTimestamp: ts, WriteEpoch: p.epoch,
	}
}

func (w *Writer) prepare(ctx context.Context, parts []*writePart, primary catalog.TabletID) error {
	// A conflict on any tablet takes precedence over a duplicate key, which it may have caused.
	duplicates := make([]error, len(parts))
	group, preparing := errgroup.WithContext(ctx)
	for i, p := range parts {
		group.Go(func() error {
			resp, err := w.manager.transact(preparing, w.snap, &pb.TransactRequest{
				Step: pb.TransactRequest_PREPARE, TransactionId: w.txn, TabletId: uint64(p.tablet),
				Segments: p.segments(), Deletes: p.staged(), PrimaryTabletId: uint64(primary),
				WriteEpoch: p.epoch, Subtransactions: p.absorbs,
			})
			if sqlstate.CodeOf(err) == sqlstate.UniqueViolation {
				duplicates[i] = err
				return nil
			}
			if err != nil {
				return err
			}
			if resp.GetOutcome() != pb.TransactResponse_PREPARED {
				return sqlstate.New(sqlstate.SerializationFailure, "the write was aborted on tablet %d before it was prepared", p.tablet).
					WithHint("retry the statement")
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if err := cmp.Or(duplicates...); err != nil {
		return err
	}
	return w.validate(ctx)
}

// tellOthers commits the secondary participants before the client is told, so
// that its next read need not wait for them.
func (w *Writer) tellOthers(ctx context.Context, parts []*writePart, ts uint64) {
	changes := make([]*pb.Changes, len(parts))
	group, ctx := errgroup.WithContext(ctx)
	for i, p := range parts {
		group.Go(func() error {
			resp, addr, err := w.manager.transactAt(ctx, w.snap, w.commitRequest(p, ts))
			if err != nil {
				w.manager.log.Warn("a participant did not hear of a commit and will ask for it",
					"txn", w.txn, "tablet", p.tablet, "err", err)
			}
			changes[i], p.committedAt = resp.GetChanges(), addr
			return nil
		})
	}
	_ = group.Wait() // never fails: see above
	for _, c := range changes {
		w.count(c)
	}
}
