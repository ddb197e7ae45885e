package tablewrite

import (
	"context"
	"slices"
	"sync"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
)

// handover moves the uploads of a write off a worker that stops. That worker stages the rows that it has, and new
// uploads continue the same transaction, so no row is sent twice.
type handover struct {
	enabled bool
	// staged has the results of the finished uploads, by tablet. It is nil before the first handover.
	staged []*pb.WriteResult
	// sending is held while a batch is sent, and guards upload.leaving.
	sending sync.Mutex
}

// open opens the uploads of streamed rows. A worker accepts a movable upload before it gets rows, so a refusal loses none.
func (h *handover) open(ctx context.Context, w *Writer, parts []*writePart) error {
	if !h.enabled {
		return w.uploads.open(ctx, w, parts, sentOnce)
	}
	return retry.Keeping.Do(ctx, w.cluster.Backoff, func(a retry.Attempt) (bool, error) {
		if a.Cause != nil {
			w.snap = w.cluster.Current()
		}
		parts = slices.DeleteFunc(parts, func(p *writePart) bool { return p.upload != nil })
		err := w.uploads.open(ctx, w, parts, func(header *pb.WriteHeader, _ []*writePart) {
			header.SentOnce, header.Movable, header.Staged = true, true, h.staged
		})
		reason := flightproto.ReasonOf(err)
		return reason == flightproto.Unavailable || reason == flightproto.Reservation && h.staged != nil, err
	})
}

// watch waits until a worker has accepted an upload. It then ends the upload as soon as the worker begins to stop,
// because the client may send nothing until the worker is gone.
func (h *handover) watch(u *upload) error {
	u.stream.SetRepeatable(true) // It has no rows yet.
	watch, err := u.stream.AwaitAccepted()
	if err != nil {
		return err
	}
	leave := func() {
		h.sending.Lock()
		u.leaving = true
		h.sending.Unlock()
		_, _ = u.end() // upload.finish gets the same result.
	}
	background := u.writer.cfg.Background
	background.Go(func() { watch(func() { background.Go(leave) }) })
	return nil
}

// complete finishes all uploads if one is leaving its worker. Any upload may get the tablets of that one, and only a new
// header can say what they have staged. The caller holds sending.
func (h *handover) complete(w *Writer) error {
	if !slices.ContainsFunc(w.uploads, func(u *upload) bool { return u.leaving }) {
		return nil
	}
	if err := w.uploads.finish(); err != nil {
		return err
	}
	w.uploads.close()
	h.staged = []*pb.WriteResult{}
	for _, p := range w.stagedParts() {
		h.staged = append(h.staged, &pb.WriteResult{TabletId: uint64(p.tablet), Rows: p.result.GetRows(), Segments: p.result.GetSegments()})
	}
	w.snap, w.run.rows = w.cluster.Current(), 0
	w.cfg.Logger.Info("a write has left a worker that stops", "table", w.table.QualifiedName(), "txn", w.txn.id)
	return nil
}
