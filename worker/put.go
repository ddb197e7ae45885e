package worker

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/fairshare"
	"skein/sqlstate"
)

// DoPut receives the rows of one transaction for some tablets of a table, and answers with one WriteResult.
//
// A stream takes no write slot until its header has arrived and is authorized. A stream without a header does not delay
// the worker's shutdown.
func (s *Server) DoPut(stream flight.FlightService_DoPutServer) error {
	if err := s.callers.admit(stream.Context(), nil); err != nil {
		return flightproto.ToStatus(err)
	}
	first, err := stream.Recv()
	if err != nil {
		return flightproto.ToStatus(fmt.Errorf("receiving the header of a write: %w", err))
	}
	leave, err := s.enterNew()
	if err != nil {
		return flightproto.ToStatus(err)
	}
	defer leave()
	ctx, cancel := s.bound(stream.Context())
	defer cancel()
	result, err := s.writes.receive(ctx, first, stream, s.closing)
	if err != nil {
		return flightproto.ToStatus(withCause(ctx, err))
	}
	raw, err := flightproto.Encode(result, flightproto.MaxMessageBytes)
	if err != nil {
		return flightproto.ToStatus(err)
	}
	return stream.Send(&flight.PutResult{AppMetadata: raw})
}

// receive reads the stream to its end and stages or commits its rows. If it
// fails, the transaction is aborted on the tablets that have not got all their rows. stopping is closed when the worker drains.
func (s *writeService) receive(ctx context.Context, first *flight.FlightData, stream flight.FlightService_DoPutServer,
	stopping <-chan struct{}) (*pb.WriteResult, error) {
	header, user, err := s.header(ctx, first)
	if err != nil {
		return nil, err
	}
	release, err := s.admit(user)
	if err != nil {
		return nil, err
	}
	defer release()
	meter := s.uploadMeters.begin(header.GetTransactionId())
	defer s.uploadMeters.end(header.GetTransactionId(), meter)
	ctx, cancel := context.WithCancelCause(meter.Attach(s.asTask(ctx, user)))
	defer cancel(nil)
	u := &upload{
		service: s, header: header, user: user, ctx: ctx, cancel: cancel, byTablet: map[catalog.TabletID]*uploadPart{},
		staging: make(chan struct{}, uploadParallelism), failed: make(chan error, 1),
	}
	defer u.release()
	if err = u.start(); err == nil && header.GetMovable() {
		u.stopping, u.signal = stopping, func() error { return stream.Send(&flight.PutResult{}) }
		err = u.signal()
	}
	if err == nil {
		err = u.receive(&replay{first: first, rest: stream})
	}
	if err != nil {
		return nil, u.fail(err, u.parts)
	}
	result, err := u.finish()
	if err != nil {
		return nil, err
	}
	result.Usage = usageReport(s.node, meter.Totals(), true)
	return result, nil
}

// header decodes and authorizes the header of a write. It also returns the user who writes.
func (s *writeService) header(ctx context.Context, first *flight.FlightData) (*pb.WriteHeader, fairshare.User, error) {
	header := &pb.WriteHeader{}
	if err := s.auth.decode(ctx, first.GetFlightDescriptor().GetCmd(), header); err != nil {
		return nil, fairshare.User{}, err
	}
	if header.GetTransactionId() == "" {
		return nil, fairshare.User{}, sqlstate.New(sqlstate.ProtocolViolation, "a write needs a transaction id")
	}
	user, err := s.auth.authorizeWrite(ctx, header)
	if err != nil {
		return nil, user, err
	}
	return header, user, s.checkSince(header)
}

// checkSince moves the clock past the start of a write. The write then commits above all that was acknowledged before,
// although this worker chooses its timestamp.
func (s *writeService) checkSince(header *pb.WriteHeader) error { return s.observe(header.GetSince()) }

// writable finds the table of a header for one tablet.
func (s *writeService) writable(ctx context.Context, header *pb.WriteHeader) (*catalog.Table, error) {
	return s.writableAt(ctx, header, header.GetMetadataVersion(), catalog.TabletID(header.GetTabletId()))
}

// writableAt is hostedTable for a write, which must come after its table's definition, and after the commits that are
// already acknowledged.
func (s *writeService) writableAt(ctx context.Context, header *pb.WriteHeader, version uint64, tablets ...catalog.TabletID) (*catalog.Table, error) {
	table, err := s.hostedTable(ctx, header, version, tablets...)
	if err != nil {
		return nil, err
	}
	s.followDefinition(table)
	return table, s.resolver.awaitAcknowledged(ctx, tablets...)
}

// followDefinition moves the clock past the commit of a table's definition.
func (s *writeService) followDefinition(table *catalog.Table) {
	if !table.Draft {
		s.advance(s.floor.For(s.node.Metadata(), table.ID, s.node.Clock().Now))
	}
}

// hostedTable finds the table of a header in metadata of at least some version, and checks that
// this worker has replicas of some of its tablets.
func (s *writeService) hostedTable(ctx context.Context, header *pb.WriteHeader, version uint64, tablets ...catalog.TabletID) (*catalog.Table, error) {
	if err := s.replicas.awaitMetadata(ctx, version); err != nil {
		return nil, err
	}
	table, err := s.replicas.table(catalog.TableID(header.GetTableId()))
	if err != nil {
		return nil, err
	}
	placed := make([]*catalog.Tablet, len(tablets))
	for i, id := range tablets {
		var ok bool
		placed[i], ok = table.Tablet(id)
		if !ok {
			return nil, flightproto.TabletReplaced(table, id)
		}
	}
	if v := header.GetTableVersion(); v != 0 && v != table.Version {
		return nil, staleTable(table, v)
	}
	for _, tablet := range placed {
		if err := s.replicas.current(ctx, table, tablet); err != nil {
			return nil, err
		}
	}
	return flightproto.DecodeDraft(header.GetDraft(), table)
}

// replay is a stream whose first message was read before.
type replay struct {
	first *flight.FlightData
	rest  flight.DataStreamReader
}

// Recv returns the first message, then the rest.
func (r *replay) Recv() (*flight.FlightData, error) {
	if first := r.first; first != nil {
		r.first = nil
		return first, nil
	}
	return r.rest.Recv()
}
