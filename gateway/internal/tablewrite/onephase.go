package tablewrite

import (
	"context"
	"fmt"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/compat"
	"skein/internal/base/writepath"
)

// onePhase is the path of a small write that commits with the log entry that carries its rows.
type onePhase struct {
	*smallWrite
	permit cluster.Permit
	// unanswered is set if an attempt got no reply, and so may have committed.
	unanswered bool
}

// mayCommitAtOnce reports whether nothing must happen between staging a small write and committing it.
func (w *Writer) mayCommitAtOnce(ctx context.Context, small *smallWrite) bool {
	onlyParticipant := len(small.parts) == 1 && w.role == standalone
	checkedAfterPrepare := !w.pending.Empty() || cluster.FenceOf(ctx) != nil
	return onlyParticipant && !checkedAfterPrepare && !writepath.InlinePrepare.Forced()
}

// newOnePhase returns the path of an attempt, which inherits what is known about the earlier ones.
func newOnePhase(small *smallWrite, earlier path) *onePhase {
	if p, ok := earlier.(*onePhase); ok {
		return &onePhase{small, p.permit, p.unanswered}
	}
	return &onePhase{smallWrite: small}
}

func (*onePhase) name() writepath.Name { return writepath.OnePhase }

func (p *onePhase) send(ctx context.Context, w *Writer) (err error) {
	if rows, fits := p.encode(w); fits {
		err = p.request(ctx, w, rows)
	} else {
		err = p.upload(ctx, w)
	}
	p.unanswered = p.unanswered || flightproto.ReasonOf(err) == flightproto.Unavailable
	return err
}

// onePhaseBytes bounds the rows in a request to commit. More are worth a stream, which costs less for each byte.
const onePhaseBytes = 64 << 10

// encode returns the rows for a request, if the write needs no upload.
func (p *onePhase) encode(w *Writer) (rows []byte, fits bool) {
	if !w.snap.Meta.Compatibility.Open(compat.BatchedWrites) || !w.fitsRequests(p.smallWrite, onePhaseBytes) {
		return nil, false
	}
	if p.rows.Len == 0 {
		return nil, true
	}
	rows = flightproto.EncodeRows(p.rows, onePhaseBytes)
	return rows, rows != nil
}

// request sends the write in one call. Like an upload, the call may wait for locks, so it has no timeout of its own.
func (p *onePhase) request(ctx context.Context, w *Writer, rows []byte) error {
	part := p.parts[0]
	addr, err := w.place(ctx, part.tablet)
	if err != nil {
		return err
	}
	conn, err := w.cluster.Workers().Conn(addr)
	if err != nil {
		return err
	}
	step := &pb.TransactRequest{
		Step: pb.TransactRequest_COMMIT, TransactionId: w.txn.id, TabletId: uint64(part.tablet), Write: w.header(), Rows: rows,
	}
	p.completeHeader(step.Write, p.parts)
	step.Authorization, err = w.txn.sign(ctx)
	if err != nil {
		return err
	}
	if err := p.authorize(ctx, w, step.Write); err != nil {
		return err
	}
	part.addr = addr
	resp, err := conn.TransactIn(ctx, w.snap.Meta.Compatibility, step)
	if err != nil {
		w.cluster.Workers().ReportError(addr, err)
		return fmt.Errorf("writing to table %s on worker %s: %w", w.table.QualifiedName(), addr, err)
	}
	w.cluster.Clock.Observe(resp.GetClock())
	part.result = &pb.WriteResult{CommitTimestamp: resp.GetCommitTimestamp(), Changes: resp.GetChanges()}
	return nil
}

// authorize turns a write into a commit. It must follow all waits, so that the commit is within the permit.
func (p *onePhase) authorize(ctx context.Context, w *Writer, header *pb.WriteHeader) error {
	permit, err := w.cluster.Lease.PermitWrite(ctx, w.bound)
	if err != nil {
		return err // An earlier attempt keeps its permit.
	}
	p.permit, header.AutoCommit = permit, true
	return nil
}

// resolve ends a write whose attempts have failed. It returns nil if one of them turns out to have committed.
//
// If the failure is ambiguous, resolve sends Abort to the tablet and uses the reply. The log orders that Abort against
// the commit: either the tablet reports the commit, or the commit can never apply. Without a reply the result is 40003.
// Returning the original error instead would invite a retry that stores the rows twice. That is harmless for a
// Repeatable write, which therefore fails at once.
func (p *onePhase) resolve(ctx context.Context, w *Writer, failure error) error {
	w.uploads.close()
	if w.opts.Repeatable {
		return failure
	}
	if ambiguous := p.unanswered || ctx.Err() != nil; !ambiguous {
		w.Abort()
		return failure
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	part := p.parts[0]
	resp, _, err := w.cfg.Commits.Step(ctx, w.snap, &pb.TransactRequest{
		Step: pb.TransactRequest_ABORT, TransactionId: w.txn.id, TabletId: uint64(part.tablet), Since: p.since,
	})
	switch {
	case err != nil:
		return twophase.UnknownOutcome(w.describe(), failure)
	case resp.GetOutcome() != pb.TransactResponse_COMMITTED:
		return failure
	}
	part.addr = "" // It is not known which worker has committed, and so has released its locks.
	part.result = &pb.WriteResult{CommitTimestamp: resp.GetCommitTimestamp(), Changes: resp.GetChanges()}
	return nil
}

// acknowledge completes a write that its only tablet has committed already.
func (w *Writer) acknowledge(ctx context.Context, part *writePart) error {
	if c := part.result.GetChanges(); w.txn.named != nil && c.GetInserted()+c.GetReplaced()+c.GetIgnored() == 0 {
		return errAttemptCommitted // The tablet has the outcome from a split, and another one has the counts.
	}
	w.committed = []*twophase.Participant{{Tablet: part.tablet, Worker: part.addr, Changes: part.result.GetChanges()}}
	w.noteGrowth()
	var permit cluster.Permit
	if p, ok := w.path.(*onePhase); ok {
		permit = p.permit
	}
	return w.cluster.Lease.Acknowledge(ctx, permit, part.result.GetCommitTimestamp())
}
