package worker

import (
	"context"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// commitInline runs a one-phase commit whose request carries the tablet's rows and deletes. It is an upload with AutoCommit,
// less the cost of a stream.
func (s *writeService) commitInline(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	header, id := request.GetWrite(), catalog.TabletID(request.GetTabletId())
	if txn := request.GetTransactionId(); txn == "" || header.GetTransactionId() != txn {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "transaction %q: the commit carries a write of %q", txn, header.GetTransactionId())
	}
	if err := s.checkSince(header); err != nil {
		return nil, err
	}
	release, err := s.admit(smallWrites)
	if err != nil {
		return nil, err
	}
	defer release()
	table, err := s.writableAt(ctx, header, header.GetMetadataVersion(), id)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w := s.startWrite(ctx, cancel, smallWrites, header, table, id)
	if err := w.addEncoded(request.GetRows()); err != nil {
		return nil, w.fail(err)
	}
	result, err := w.finish()
	if err != nil {
		return nil, err
	}
	return &pb.TransactResponse{
		Outcome: pb.TransactResponse_COMMITTED, CommitTimestamp: result.GetCommitTimestamp(), Clock: result.GetClock(),
		Changes: result.GetChanges(),
	}, nil
}
