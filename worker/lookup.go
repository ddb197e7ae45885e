package worker

import (
	"context"
	"fmt"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/usage"
	"skein/internal/types/rowid"
	"skein/storage"
)

// LookUp implements flightproto.LocalLookups.
func (s *Server) LookUp(ctx context.Context, ticket *pb.Ticket) (response *pb.LookupResponse, err error) {
	leave, err := s.enterNew()
	if err != nil {
		return nil, err
	}
	defer leave()
	ctx, cancel := s.bound(ctx)
	defer cancel()
	err = exec.Guard("looking up a row", func() (err error) { // Nothing else recovers a panic in a session's goroutine.
		response, err = s.lookUp(ctx, ticket)
		return err
	})
	return response, withCause(ctx, err)
}

// lookUp reads one row by its primary key, without a plan, and locks it if the request says so.
func (s *Server) lookUp(ctx context.Context, ticket *pb.Ticket) (*pb.LookupResponse, error) {
	request := ticket.GetLookup()
	if err := s.auth.authorizeLookup(ctx, request, ticket.GetAuthorization()); err != nil {
		return nil, err
	}
	s.fragments.readCount.Add(1)
	id := catalog.TabletID(request.GetTabletId())
	table, err := s.writes.hostedTable(ctx, &pb.WriteHeader{TableId: request.GetTableId(), TableVersion: request.GetTableVersion()}, ticket.GetMetadataVersion(), id)
	if err != nil {
		return nil, err
	}
	if tablet, hosted := s.cfg.Node.Tablet(id); hosted {
		if _, able := tablet.(transactionalTablet); !able { // The interface Tablet promises only scans.
			return &pb.LookupResponse{NeedsPlan: true}, nil
		}
	}
	meter := new(usage.Meter)
	row, err := s.fragments.readRow(ctx, table, id, request, meter)
	if err != nil {
		return nil, fmt.Errorf("reading tablet %d of table %s: %w", id, table.QualifiedName(), toWireError(err))
	}
	response := &pb.LookupResponse{Usage: usageReport(s.cfg.Node, meter.Totals(), true)}
	if row != nil {
		response.RowId, response.Row = row.ID, flightproto.EncodeRows(&columnar.Batch{Cols: row.Columns, Len: 1}, flightproto.MaxLookupBytes)
		if response.GetRow() == nil {
			return &pb.LookupResponse{NeedsPlan: true}, nil
		}
		if request.GetLock() != nil && row.ID < rowid.Uncommitted {
			response.Lock, err = s.writes.lockFound(ctx, request.GetLock(), table, row.ID)
		}
	}
	response.Clock = s.cfg.Node.Clock().Now()
	return response, err
}

// readRow reads at a snapshot, with the guarantees of pin. It returns nil if no row has the key.
func (s *fragmentService) readRow(ctx context.Context, table *catalog.Table, id catalog.TabletID, request *pb.LookupRequest,
	meter *usage.Meter) (row *storage.Row, err error) {
	var own *storage.Uncommitted
	if u := request.GetUncommitted(); u != nil {
		if own, err = decodeUncommitted(u); err != nil {
			return nil, err
		}
	}
	if err := s.observe(request.GetSnapshot()); err != nil {
		return nil, err
	}
	tablet, err := s.transactionalTablet(id)
	if err != nil {
		return nil, err
	}
	if err := s.awaitReadable(ctx, id, tablet.(Tablet), request.GetSnapshot(), own); err != nil {
		return nil, err
	}
	options := storage.ScanOptions{Table: table, Columns: make([]int, len(request.GetColumns())), DefaultOf: defaultsOf(ctx, table), Meter: meter}
	for i, c := range request.GetColumns() {
		options.Columns[i] = int(c)
	}
	err = s.whenReadable(ctx, table, id, func() error {
		return whenStaged(ctx, func() (err error) {
			meter.Tick()
			defer meter.Stop()
			row, err = tablet.LookUp(request.GetSnapshot(), own, request.GetKey(), options)
			return err
		})
	})
	if err != nil {
		return nil, s.replicas.damaged(id, tablet, err)
	}
	if now := tablet.Table(); now.Version > table.Version { // Compaction may have removed a dropped column meanwhile.
		return nil, staleTable(now, table.Version)
	}
	if stored, ok := tablet.(realTablet); ok {
		err = awaitVisible(ctx, s.node.Clock(), min(request.GetSnapshot(), stored.LastTimestamp()))
	}
	return row, err
}
