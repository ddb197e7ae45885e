package worker

import (
	"context"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
)

// prepareInline runs a Prepare whose request carries the tablet's rows and deletes. It makes the checks of an upload, but
// never waits for a lock: other participants may be prepared already, and would keep their readers waiting.
func (s *writeService) prepareInline(ctx context.Context, request *pb.TransactRequest, step storage.Command) (storage.Result, error) {
	header, id := request.GetWrite(), catalog.TabletID(request.GetTabletId())
	prepare, ok := step.(storage.Prepare)
	if !ok || header.GetTransactionId() != prepare.Txn || header.GetSnapshot() == 0 || len(request.GetSubtransactions()) > 0 {
		return storage.Result{}, sqlstate.New(sqlstate.ProtocolViolation, "transaction %s: this %s cannot carry a write", request.GetTransactionId(), request.GetStep())
	}
	find := s.writableAt
	if s.locks.IsOpen(id, prepare.Txn) { // Its statements have waited for the earlier writers of its rows.
		find = s.hostedTable
	}
	table, err := find(ctx, header, header.GetMetadataVersion(), id)
	if err != nil {
		return storage.Result{}, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w := s.startWrite(ctx, cancel, header, table, id)
	defer w.close()
	command := storage.InlinePrepare{Prepare: prepare, OnConflict: conflictMode(header), Rows: w.deleted, Snapshot: header.GetSnapshot()}
	if command.Segment, err = w.takeInline(request.GetRows()); err != nil {
		return storage.Result{}, w.fail(err)
	}
	if err := s.fenceRetired(ctx, id); err != nil {
		return storage.Result{}, markAmbiguous(err)
	}
	result, err := w.replicate(ctx, command)
	if err != nil {
		return result, markAmbiguous(err)
	}
	return result, nil
}

// takeInline locks the rows to delete, and turns some encoded rows into a segment. It returns what onlySegment does, or nil
// if there are no rows.
func (w *write) takeInline(encoded []byte) ([]byte, error) {
	if err := w.lockRows(w.deleted); err != nil || len(encoded) == 0 {
		return nil, err
	}
	rows, err := flightproto.DecodeTableRows(encoded, w.table)
	if err == nil {
		err = w.awaitKeyLocks(rows, 0, rows.Len)
	}
	if err != nil {
		return nil, err
	}
	w.pending = append(w.pending, rows)
	return w.onlySegment()
}
