package tablewrite

import (
	"context"
	"fmt"

	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/retry"
)

// smallWrite is one attempt of a write that the Writer holds whole.
type smallWrite struct {
	rows      *columnar.Batch
	receivers []*writePart // the parts that get rows, as route has returned them
	parts     []*writePart // those, and the parts that only delete or absorb
	since     uint64       // see sendHeld
}

// sendSmall sends a small write, and reroutes it if its tablets were split or merged. After an error, the transaction
// has ended.
func (w *Writer) sendSmall(ctx context.Context) error {
	return w.rerouting(ctx, func() error {
		err := w.sendHeld(ctx, w.cluster.Clock.Now())
		if err == nil {
			return nil
		}
		if p, ok := w.path.(*onePhase); ok {
			return p.resolve(ctx, w, err)
		}
		w.Abort()
		return err
	})
}

// sendHeld sends a buffered write, and retries it on other replicas. All attempts carry the timestamp since, from which
// the tablet determines whether it may have evicted the outcome of an earlier attempt.
func (w *Writer) sendHeld(ctx context.Context, since uint64) error {
	return retry.Usual.Do(ctx, w.cluster.Pause(w.opts.State, nil), func(a retry.Attempt) (bool, error) {
		if a.Cause != nil {
			w.snap = w.cluster.Current()
		}
		small, err := w.routeHeld(ctx, since)
		if err != nil {
			return false, retry.Cause(ctx, err)
		}
		w.path = w.choose(ctx, small)
		err = w.path.send(ctx, w)
		if err == nil || ctx.Err() != nil || a.Last || !retry.IsTransient(err) {
			return false, retry.Cause(ctx, err)
		}
		if retry.NeedsReplan(err) {
			return false, err // The caller must reroute.
		}
		w.uploads.close()
		// A hung worker aborts the subtransaction when it resumes, and the parent may still be open then. So take a new
		// id.
		if w.isSubtransaction() && flightproto.ReasonOf(err) == flightproto.Unavailable {
			w.restart()
		}
		return true, err
	})
}

// routeHeld assigns the held rows to their tablets.
func (w *Writer) routeHeld(ctx context.Context, since uint64) (*smallWrite, error) {
	rows, err := batchutil.Concat(w.held)
	if err != nil {
		return nil, fmt.Errorf("gathering the rows of a write: %w", err)
	}
	var receivers []*writePart
	switch {
	case rows.Len == 0:
	case w.table.Keyless():
		if w.run.part == nil { // A retry must reach the same tablet.
			w.startRun(ctx, true)
			if err := w.excludeSkipped(); err != nil {
				return nil, err
			}
		}
		receivers = []*writePart{w.run.part}
	default:
		if receivers, err = w.route(rows); err != nil {
			return nil, err
		}
	}
	return &smallWrite{rows: rows, receivers: receivers, parts: w.partsWith(func(*writePart) bool { return true }), since: since}, nil
}

// upload sends the rows and the deletes in one upload per worker, and waits for the results.
func (s *smallWrite) upload(ctx context.Context, w *Writer) error {
	if err := w.uploads.open(ctx, w, s.parts, s.completeHeader); err != nil {
		return err
	}
	if err := w.uploads.send(s.receivers, s.rows); err != nil {
		return err
	}
	return w.uploads.finish()
}

// completeHeader is a headerFunc.
func (s *smallWrite) completeHeader(header *pb.WriteHeader, sent []*writePart) {
	header.Since, header.SeveralTablets = s.since, len(s.parts) > 1
	if !header.GetSeveralTablets() {
		header.DeletedRows = sent[0].deletes.Set().ToArray()
		return
	}
	for _, p := range sent { // A part without rows is named only here.
		deletes := &pb.WriteHeader_TabletDeletes{TabletId: uint64(p.tablet), Rows: p.deletes.Set().ToArray()}
		header.TabletDeletes = append(header.TabletDeletes, deletes)
	}
}
