package tablewrite

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/batchsize"
	"skein/internal/base/compat"
	"skein/internal/base/writepath"
	"skein/internal/proto/lockmove"
	"skein/sqlstate"
)

// inlineBytes bounds the rows of one table that travel with the requests to prepare on some tablets. An upload costs less
// for each byte, and more for each tablet.
func inlineBytes(tablets int) int { return min(max(tablets, 2), 8) * (128 << 10) }

// inlinePrepare is the path of a write that needs no upload, because its rows travel with the requests to prepare.
type inlinePrepare struct {
	*smallWrite
	encoded map[*writePart][]byte
}

// mayInline reports whether requests to prepare can carry a small write.
func (w *Writer) mayInline(small *smallWrite) bool {
	// Such a request cannot wait for a lock. A write with a Snapshot runs its statement again instead, and a load uploads its rows.
	neverWaits := w.Snapshot != 0 && w.txn.named == nil
	keepsValueLocks := w.HoldsLocks && w.locksKeys() // Its upload would wait with them, and could cause a deadlock.
	mayUpload := w.isLoad() && !keepsValueLocks && w.mayRestart() && w.snap.Meta.Compatibility.Open(compat.BatchedWrites)
	preparesOwnRows := w.role != subtransaction && !w.absorbs()
	if !(neverWaits || mayUpload) || !preparesOwnRows || !w.fitsRequests(small, inlineBytes(len(small.receivers))) {
		return false
	}
	// During a split or merge, the write would wait for the seal while its other participants are prepared.
	reshaping := func(p *writePart) bool {
		_, busy := w.cluster.Current().Meta.JobOf(p.tablet)
		return busy
	}
	return w.state != recommitting && !slices.ContainsFunc(small.parts, reshaping)
}

// isLoad reports whether the write only brings rows, and has read none, like a COPY or an ingest.
func (w *Writer) isLoad() bool { return w.Snapshot == 0 && w.deleted == 0 }

// fitsRequests reports whether a small write is worth encoding for requests that take some bytes of rows.
func (w *Writer) fitsRequests(small *smallWrite, bytes int) bool {
	return small.rows.Len+w.deleted <= batchsize.InlineRows && batchutil.VectorBytes(small.rows.Cols) <= int64(bytes)
}

// encodeInline returns the inlinePrepare of a small write, if it may have one and its encoded rows fit.
func (w *Writer) encodeInline(small *smallWrite) (_ inlinePrepare, fits bool) {
	if !w.mayInline(small) {
		return inlinePrepare{}, false
	}
	encoded, room := make(map[*writePart][]byte, len(small.receivers)), inlineBytes(len(small.receivers))
	for _, p := range small.receivers {
		own := small.rows
		if len(small.receivers) > 1 {
			own = &columnar.Batch{Cols: own.Cols, Len: own.Len, Sel: p.sel}
		}
		encoded[p] = flightproto.EncodeRows(own, room)
		if encoded[p] == nil {
			return inlinePrepare{}, false
		}
		room -= len(encoded[p])
	}
	return inlinePrepare{small, encoded}, true
}

func (inlinePrepare) name() writepath.Name { return writepath.InlinePrepare }

// send only gives each part what its request to prepare will carry.
func (in inlinePrepare) send(ctx context.Context, w *Writer) error {
	parts, encoded := in.parts, in.encoded
	for _, p := range parts {
		if _, err := w.place(ctx, p.tablet); err != nil {
			return err
		}
	}
	for _, p := range parts {
		header := w.header()
		header.DeletedRows = p.deletes.Set().ToArray()
		p.inline, p.begun = &twophase.InlineWrite{Header: header, Rows: encoded[p]}, true
		p.result = &pb.WriteResult{Segments: uint32(min(len(encoded[p]), 1)), Deletes: uint32(min(len(header.GetDeletedRows()), 1))}
	}
	return nil
}

// restartWithUploads readies an inline write for a second commit, which uploads the rows. That one can reroute them after
// a split or merge, and can wait for a load's locks or write slot. It reports false if a second commit cannot help.
func (w *Writer) restartWithUploads(failure error) bool {
	in, inlined := w.path.(inlinePrepare)
	if !inlined || w.deleted > 0 || !twophase.MustAbort(failure) || w.txn.mayHaveCommitted() {
		return false
	}
	mayHaveMetLock := w.isLoad() && sqlstate.CodeOf(failure) == sqlstate.SerializationFailure
	foundNoSlot := w.isLoad() && flightproto.ReasonOf(failure) == flightproto.Reservation
	if !mayHaveMetLock && !foundNoSlot && !retry.NeedsReplan(failure) {
		return false
	}
	// The next attempt must not find its own keys prepared.
	if aborted := w.cfg.Commits.Abort(w.snap, w.txn.staged(in.parts)); !aborted && w.txn.named != nil {
		return false
	}
	first := w.txn.id
	w.state, w.committed = recommitting, nil
	if !w.restart() {
		return false
	}
	if w.HoldsLocks {
		w.txn.id = lockmove.CommitID(first, 2)
	}
	return true
}
