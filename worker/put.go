package worker

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
)

// DoPut receives the rows of one transaction for one tablet and answers with
// one WriteResult.
//
// A stream takes nothing that others need, and does not hold up the worker's end,
// before its header has come and shown that it may write.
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
	result, err := s.writes.receive(ctx, first, stream)
	if err != nil {
		return flightproto.ToStatus(surfaced(ctx, err))
	}
	raw, err := flightproto.Encode(result, flightproto.MaxMessageBytes)
	if err != nil {
		return flightproto.ToStatus(err)
	}
	return stream.Send(&flight.PutResult{AppMetadata: raw})
}

// receive reads the stream to its end and stages or commits its rows. If it
// fails the transaction is aborted on this tablet.
func (s *writeService) receive(ctx context.Context, first *flight.FlightData, stream flight.DataStreamReader) (*pb.WriteResult, error) {
	header, err := s.header(ctx, first)
	if err != nil {
		return nil, err
	}
	release, err := s.admit()
	if err != nil {
		return nil, err
	}
	defer release()
	table, err := s.writable(ctx, header)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w := newWrite(ctx, cancel, s, header, table)
	schema := table.ArrowSchema()
	if header.GetDeletes() {
		schema = rowIDSchema()
	}
	var patch *patchWrite
	if len(header.GetChangedColumns()) > 0 {
		if patch, err = w.patching(); err != nil {
			return nil, err
		}
		defer patch.release()
		schema = patch.schema
	}
	sentOnce := sync.OnceValue(w.sentOnce)
	incoming := s.read(ctx, &replay{first: first, rest: stream}, schema)
	for {
		select {
		case in := <-incoming:
			if in.err == nil && in.batch == nil && patch != nil {
				in.err = patch.end()
			}
			if in.err == nil && in.batch == nil {
				return w.finish()
			}
			switch {
			case in.err != nil:
			case patch != nil:
				in.err = patch.add(in.batch)
			case header.GetDeletes():
				in.err = w.addDeletes(in.batch)
			default:
				if in.err = w.add(in.batch); in.err == nil && w.bytes >= s.pendingShare() && sentOnce() {
					in.err = w.flush()
				}
			}
			if in.err != nil {
				return nil, w.fail(in.err)
			}
		case <-w.ctx.Done(): // staging failed, or the stream is gone
			return nil, w.fail(w.cause())
		}
	}
}

// admit counts one more open write, or refuses it.
func (s *writeService) admit() (release func(), err error) {
	select {
	case s.streams <- struct{}{}:
		return func() { <-s.streams }, nil
	default:
		return nil, flightproto.WithReason(flightproto.Reservation,
			sqlstate.New(sqlstate.TooManyRequests, "worker has %d writes open, which is its limit", s.cfg.maxWrites).
				WithHint("Retry when others have finished."))
	}
}

// pendingShare is how many bytes a stream may gather for its next segment. One
// stream gets an eighth of WriteBytes at most, and all streams together half.
func (s *writeService) pendingShare() int64 {
	const least = 1 << 20
	return max(s.cfg.writeBytes/int64(max(2*len(s.streams), 8)), least)
}

// sentOnce reports whether the transaction started with Begin, which the tablet
// records as a list of deletes. The gateway may send other writes again through
// another worker, so their segments must end at the same rows on every worker.
func (w *write) sentOnce() bool {
	tablet, ok := w.service.node.Tablet(w.tablet)
	return ok && len(w.header.GetDeletedRows()) == 0 && slices.ContainsFunc(tablet.Staged(), func(t storage.StagedTxn) bool {
		return t.Txn == w.header.GetTransactionId() && t.Deletes > 0
	})
}

// incoming is one batch of a stream, its end (neither), or its failure.
type incoming struct {
	batch *columnar.Batch
	err   error
}

// read receives batches in a goroutine, so that a failure elsewhere need not
// wait for a client that is slow to send; it ends with ctx or when the RPC,
// whose stream it reads, returns.
func (s *writeService) read(ctx context.Context, from flight.DataStreamReader, schema *arrow.Schema) <-chan incoming {
	out := make(chan incoming)
	s.tasks.Go(func() {
		reader := flightproto.NewUploadReader(from, flightproto.PhysicalSchema(schema))
		defer reader.Close()
		for {
			batch, err := reader.Next()
			select {
			case out <- incoming{batch: batch, err: err}:
			case <-ctx.Done():
				return
			}
			if batch == nil || err != nil {
				return
			}
		}
	})
	return out
}

// header reads the header of a write that is authorized.
func (s *writeService) header(ctx context.Context, first *flight.FlightData) (*pb.WriteHeader, error) {
	header := &pb.WriteHeader{}
	if err := s.auth.decode(ctx, first.GetFlightDescriptor().GetCmd(), header); err != nil {
		return nil, err
	}
	if header.GetTransactionId() == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a write needs a transaction id")
	}
	if err := s.auth.authorizeWrite(ctx, header); err != nil {
		return nil, err
	}
	// A stamp far in the future would make the tablet doubt every write once it is evicted.
	// One nearby is not observed, because that would lengthen the commit wait.
	if consensus.TimeOf(header.GetSince()).Sub(s.node.Clock().Wall()) > consensus.DefaultMaxAhead {
		return header, s.observe(header.GetSince())
	}
	return header, nil
}

// writable finds the table of a header.
func (s *writeService) writable(ctx context.Context, header *pb.WriteHeader) (*catalog.Table, error) {
	if err := s.replicas.awaitMetadata(ctx, header.GetMetadataVersion()); err != nil {
		return nil, err
	}
	table, err := s.replicas.table(catalog.TableID(header.GetTableId()))
	if err != nil {
		return nil, err
	}
	tablet, ok := table.Tablet(catalog.TabletID(header.GetTabletId()))
	if !ok {
		return nil, flightproto.TabletReplaced(table, catalog.TabletID(header.GetTabletId()))
	}
	if v := header.GetTableVersion(); v != 0 && v != table.Version {
		return nil, staleTable(table, v)
	}
	if err := s.replicas.current(ctx, table, tablet); err != nil {
		return nil, err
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
