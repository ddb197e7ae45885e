package gateway

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// decisionTimeout bounds how long a commit that may have been decided is
// pursued after the client's context ended: the answer must be right even if
// nobody waits for it any more.
const decisionTimeout = 30 * time.Second

// decide commits a staged transaction. With several participants it prepares
// all of them, takes a commit timestamp above every clock seen, and commits
// the primary: that is the commit point. Participants that do not hear of the
// decision ask the primary themselves, so failing to tell them is no error. They
// are told to abort only where the primary has refused: while its outcome is not
// known they wait for it.
func (w *tableWriter) decide(ctx context.Context, parts []*writePart) error {
	primary := parts[0]
	if len(parts) > 1 {
		w.keep(ctx)
		defer w.alive.end()
		if err := w.prepare(ctx, parts); err != nil {
			w.Abort()
			return causeOf(ctx, err)
		}
	}
	err := ctx.Err()
	if err == nil && w.beforeCommit != nil {
		err = w.beforeCommit(ctx)
	}
	if err != nil {
		w.Abort()
		return causeOf(ctx, err)
	}
	// From here on the outcome is the primary's to say.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), decisionTimeout)
	defer cancel()
	ts := w.gw.clock.Now()
	resp, err := w.gw.transact(ctx, w.snap, w.commitRequest(primary, ts))
	if err != nil {
		if errors.As(err, new(unanswered)) || ctx.Err() != nil {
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
	ts = resp.GetCommitTimestamp()
	w.gw.observe(ts)
	w.count(resp.GetChanges())
	w.alive.end() // who asks is to hear the outcome
	w.tellOthers(ctx, parts[1:], ts)
	return nil
}

func (w *tableWriter) commitRequest(p *writePart, ts uint64) *pb.TransactRequest {
	return &pb.TransactRequest{
		Step: pb.TransactRequest_COMMIT, TransactionId: w.txn, TabletId: uint64(p.tablet),
		Segments: p.result.GetSegments(), Deletes: p.staged(), CommitTimestamp: ts,
	}
}

func (w *tableWriter) prepare(ctx context.Context, parts []*writePart) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, p := range parts {
		group.Go(func() error {
			resp, err := w.gw.transact(ctx, w.snap, &pb.TransactRequest{
				Step: pb.TransactRequest_PREPARE, TransactionId: w.txn, TabletId: uint64(p.tablet),
				Segments: p.result.GetSegments(), Deletes: p.staged(), PrimaryTabletId: uint64(parts[0].tablet),
			})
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
	return group.Wait()
}

// tellOthers commits the secondary participants before the client is told, so
// that its next read need not wait for them.
func (w *tableWriter) tellOthers(ctx context.Context, parts []*writePart, ts uint64) {
	changes := make([]*pb.Changes, len(parts))
	group, ctx := errgroup.WithContext(ctx)
	for i, p := range parts {
		group.Go(func() error {
			resp, err := w.gw.transact(ctx, w.snap, w.commitRequest(p, ts))
			if err != nil {
				w.gw.log.Warn("a participant did not hear of a commit and will ask for it",
					"txn", w.txn, "tablet", p.tablet, "err", err)
			}
			changes[i] = resp.GetChanges()
			return nil
		})
	}
	_ = group.Wait() // never fails: see above
	for _, c := range changes {
		w.count(c)
	}
}

// unanswered is the error of a step that may have been taken: a worker did not
// answer, and all that those said who were asked later is why they cannot tell.
type unanswered struct{ error }

func (e unanswered) Unwrap() error { return e.error }

// transact sends one transaction step to a replica of a tablet, going through
// the replicas until one answers. Steps of a transaction on a tablet that was
// split or merged meanwhile go to what took its place, which knows the outcome;
// only those that change what the tablet holds are told.
func (g *Server) transact(ctx context.Context, snap *snapshot, req *pb.TransactRequest) (*pb.TransactResponse, error) {
	tablet := catalog.TabletID(req.GetTabletId())
	var last, err error
	lost := false
	if req.Authorization, err = g.sign(ctx, req.GetTransactionId()); err != nil {
		return nil, err
	}
	begins := req.GetStep() == pb.TransactRequest_BEGIN || req.GetStep() == pb.TransactRequest_TRUNCATE
	for attempt := 1; attempt <= maxAttempts; attempt++ {
		if now := snap.meta.Follow(tablet); len(now) > 0 && !begins {
			tablet = now[0]
			req.TabletId = uint64(tablet)
		}
		resp, addr, err := g.transactOnce(ctx, snap, tablet, req)
		if err == nil {
			g.observe(resp.GetClock())
			return resp, nil
		}
		last = fmt.Errorf("transaction step %s on tablet %d at worker %s: %w", req.GetStep(), tablet, addr, err)
		lost = lost || flightproto.ReasonOf(err) == flightproto.Unavailable
		// Where one may have taken the step, the refusal of another to take it says nothing.
		again := g.mayRetry(err) || lost && !decides(err)
		if ctx.Err() != nil || !again || (begins && unplanned(err)) {
			break
		}
		if err := g.directory.recover(ctx, attempt, err); err != nil {
			break
		}
		snap = g.directory.Current()
	}
	if lost && (g.mayRetry(last) || !decides(last)) {
		return nil, unanswered{last}
	}
	return nil, last
}

// decides reports whether an error is what became of a transaction: it violated a
// constraint or was aborted. Others say why a worker did not take a step.
func decides(err error) bool {
	code := string(sqlstate.CodeOf(err))
	return strings.HasPrefix(code, "23") || strings.HasPrefix(code, "40")
}

func (g *Server) transactOnce(ctx context.Context, snap *snapshot, tablet catalog.TabletID, req *pb.TransactRequest) (*pb.TransactResponse, string, error) {
	addr, err := g.workers.place(snap, tablet)
	if err != nil {
		return nil, "", err
	}
	conn, err := g.workers.conn(addr)
	if err != nil {
		return nil, addr, err
	}
	asking, cancel := patience(ctx, req.GetStep())
	defer cancel()
	resp, err := conn.Transact(asking, req)
	if err != nil && asking.Err() != nil && ctx.Err() == nil {
		err = flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s has not answered in time", addr))
	}
	if err != nil {
		g.workers.failed(addr, err)
	}
	return resp, addr, err
}

// patience bounds one attempt of a step that decides or asks for an outcome to a third of
// the time that is left, so that others can be asked when a worker hangs; asking again is
// harmless if it was only slow. Other steps last as long as there is something to check.
func patience(ctx context.Context, step pb.TransactRequest_Step) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		switch step {
		case pb.TransactRequest_COMMIT, pb.TransactRequest_ABORT, pb.TransactRequest_END:
			return context.WithTimeout(ctx, time.Until(deadline)/3)
		}
	}
	return context.WithCancel(ctx)
}
