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
	if !ok || header.GetTransactionId() != prepare.Txn || len(request.GetSubtransactions()) > 0 {
		return storage.Result{}, sqlstate.New(sqlstate.ProtocolViolation, "transaction %s: this %s cannot carry a write", request.GetTransactionId(), request.GetStep())
	}
	table, err := s.preparable(ctx, header, id)
	if err != nil {
		return storage.Result{}, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w := s.startWrite(ctx, cancel, smallWrites, header, table, id)
	defer w.close()
	w.noWait = true
	command := storage.InlinePrepare{Prepare: prepare, OnConflict: conflictMode(header), Rows: w.deleted, Snapshot: header.GetSnapshot()}
	command.Segment, err = w.takeInline(request.GetRows())
	if err != nil {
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

// preparesLoad reports whether a request carries the rows of a COPY or an ingest, which count toward MaxWrites like an upload.
func preparesLoad(request *pb.TransactRequest) bool {
	return request.GetStep() == pb.TransactRequest_PREPARE && request.GetWrite() != nil && request.GetWrite().GetSnapshot() == 0
}

// preparable is writableAt for an inline prepare. It spares the waits that the write does not need.
func (s *writeService) preparable(ctx context.Context, header *pb.WriteHeader, id catalog.TabletID) (*catalog.Table, error) {
	table, err := s.hostedTable(ctx, header, header.GetMetadataVersion(), id)
	if err != nil {
		return nil, err
	}
	load := header.GetSnapshot() == 0
	if !load && s.locks.IsOpen(id, header.GetTransactionId()) { // Its statements have waited for the earlier writers of its rows.
		return table, nil
	}
	s.followDefinition(table)
	// The prepare of a load can share a log entry with the commits that are under way. If it meets one of their keys, it
	// fails with 40001, and the gateway uploads the rows, which waits. Rows without a key must keep the order of their commits.
	if load && len(table.PrimaryKey) > 0 {
		s.resolver.resolveInherited(ctx, id)
		return table, nil
	}
	return table, s.resolver.awaitAcknowledged(ctx, id)
}

// takeInline locks the rows to delete, and turns some encoded rows into a segment. It returns what onlySegment does, or nil
// if there are no rows.
func (w *write) takeInline(encoded []byte) ([]byte, error) {
	if err := w.lockRows(w.deleted); err != nil || len(encoded) == 0 {
		return nil, err
	}
	if err := w.addEncoded(encoded); err != nil {
		return nil, err
	}
	if err := w.claimListed(); err != nil {
		return nil, err
	}
	return w.onlySegment()
}

// addEncoded buffers the rows of a request, if it has any. They are all rows of the write.
func (w *write) addEncoded(encoded []byte) error {
	if len(encoded) == 0 {
		return nil
	}
	rows, err := flightproto.DecodeTableRows(encoded, w.table)
	if err == nil {
		err = w.awaitHeldKeys(rows, 0, rows.Len)
	}
	if err != nil {
		return err
	}
	w.pending, w.rows = append(w.pending, rows), rows.Len
	return nil
}
