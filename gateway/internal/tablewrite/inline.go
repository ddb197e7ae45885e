package tablewrite

import (
	"context"

	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/twophase"
	"skein/internal/base/batchsize"
)

// inlineBytes bounds the rows of one table that travel with the requests to prepare.
const inlineBytes = 256 << 10

// mayInline reports whether a buffered write needs no upload, because its rows can travel with the requests to prepare.
// Such a request cannot wait for a lock. A write with a Snapshot never does, since its statement runs again instead.
func mayInline(w *Writer, rows *columnar.Batch) bool {
	return w.Snapshot != 0 && !w.autoCommit && !w.inlined && !w.isSubtransaction() && !w.absorbs() && w.patch == nil && w.txn.named == nil &&
		rows.Len+w.deleted <= batchsize.InlineRows && batchutil.VectorBytes(rows.Cols) <= inlineBytes
}

// inline gives each part what its request to prepare will carry. receivers are the parts that route has returned.
// It reports false, and changes nothing, if the encoded rows are too large, or a tablet is being split or merged. The
// write would then wait for the seal while its other participants are prepared.
func inline(ctx context.Context, w *Writer, parts, receivers []*writePart, rows *columnar.Batch) (bool, error) {
	for _, p := range parts {
		if _, busy := w.cluster.Current().Meta.JobOf(p.tablet); busy {
			return false, nil
		}
	}
	encoded, room := make(map[*writePart][]byte, len(receivers)), inlineBytes
	for _, p := range receivers {
		own := rows
		if len(receivers) > 1 {
			own = &columnar.Batch{Cols: rows.Cols, Len: rows.Len, Sel: p.sel}
		}
		if encoded[p] = flightproto.EncodeRows(own, room); encoded[p] == nil {
			return false, nil
		}
		room -= len(encoded[p])
	}
	for _, p := range parts {
		if _, err := w.place(ctx, p.tablet); err != nil {
			return true, err
		}
	}
	for _, p := range parts {
		header := w.header()
		header.DeletedRows = p.deletes.Set().ToArray()
		p.inline, p.begun = &twophase.InlineWrite{Header: header, Rows: encoded[p]}, true
		p.result = &pb.WriteResult{Segments: uint32(min(len(encoded[p]), 1)), Deletes: uint32(min(len(header.GetDeletedRows()), 1))}
	}
	w.inlined = true
	return true, nil
}

// restartWithUploads readies an inline write whose tablets were split or merged for a second Commit. That one uploads the
// rows, and so can reroute them. It reports false if there can be none.
func restartWithUploads(w *Writer) bool {
	parts := w.partsWith(func(p *writePart) bool { return p.inline != nil })
	if len(parts) == 0 || w.deleted > 0 {
		return false
	}
	w.cfg.Commits.Abort(w.snap, w.txn.staged(parts)) // The next attempt must not find its own keys prepared.
	w.committed = nil
	return w.restart()
}
