package flightserver

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/endian"
	"github.com/apache/arrow-go/v18/arrow/flight"
	flightpb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/cluster"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// maxParameterRows bounds the sets of parameters bound to one statement.
const maxParameterRows = 100_000

// withSQLTypes names the SQL type in the metadata of each parameter that is JSON, or that
// the statement only stores. Arrow's string type alone may also stand for any type.
func withSQLTypes(parameters *arrow.Schema, use func(int) bind.ParamUse) *arrow.Schema {
	fields := parameters.Fields()
	for i, f := range fields {
		if use(i) == bind.ParamAssigned || coltype.HasJSON(f.Type) {
			fields[i].Metadata = arrow.NewMetadata([]string{"skein.type"}, []string{catalog.TypeName(f.Type)})
		}
	}
	return arrow.NewSchema(fields, nil)
}

// boundQuery returns the handle of the prepared query to which a descriptor's command binds parameters. It reports
// false for other commands.
func boundQuery(command []byte) (handle []byte, ok bool) {
	packed := &anypb.Any{}
	query := &flightpb.CommandPreparedStatementQuery{}
	if proto.Unmarshal(command, packed) != nil || !packed.MessageIs(query) || proto.Unmarshal(packed.GetValue(), query) != nil {
		return nil, false
	}
	return query.GetPreparedStatementHandle(), true
}

// bindQuery binds the parameters of a stream to a prepared query. It answers with a new
// handle, which holds them.
func (s *preparedService) bindQuery(handle []byte, stream flight.FlightService_DoPutServer) error {
	ctx := stream.Context()
	h, p, err := s.openPrepared(ctx, handle)
	if err != nil {
		return fail(ctx, s.engine, err)
	}
	bound, err := p.receive(stream)
	if err != nil {
		return fail(ctx, s.engine, err)
	}
	if bound.size > 0 {
		bound.id = cluster.NewID()
	}
	p.mu.Lock()
	p.bound = bound
	p.mu.Unlock()
	s.keepPrepared(ctx, h.id, p, bound.size)
	h.binding, h.arguments = bound.id, nil
	if len(h.Text)+bound.size <= maxInline {
		h.arguments = bound.encoded
	}
	answer, err := proto.Marshal(&flightpb.DoPutPreparedStatementResult{PreparedStatementHandle: s.signer.sign(ctx, forPrepared, h.encode())})
	if err != nil {
		return fmt.Errorf("encoding the handle of a prepared statement: %w", err)
	}
	return stream.Send(&flight.PutResult{AppMetadata: answer})
}

// receive reads and records a stream of parameters, which may be empty.
func (p *preparedStatement) receive(stream flight.DataStreamReader) (b binding, err error) {
	stream = &recorded{from: stream, to: &b.recording}
	first, err := stream.Recv()
	if errors.Is(err, io.EOF) {
		return b, nil
	}
	if err != nil {
		return b, brokenParameters(err)
	}
	args, err := p.decode(first, stream)
	b.args = args
	return b, err
}

// recorded is a stream that records its messages. It skips those without Arrow data.
type recorded struct {
	from flight.DataStreamReader
	to   *recording
}

// Recv implements flight.DataStreamReader.
func (r *recorded) Recv() (*flight.FlightData, error) {
	for {
		m, err := r.from.Recv()
		if err != nil {
			return nil, err
		}
		if len(m.GetDataHeader()) > 0 {
			_ = r.to.Send(m) // Parameters that are too large to record stay on this gateway.
			return m, nil
		}
	}
}

// decode reads the parameters of a stream whose first message has been read. If their schema equals the previous
// stream's, as it does for a repeated statement, no IPC reader is needed.
func (p *preparedStatement) decode(first *flight.FlightData, stream flight.DataStreamReader) (args arrowconv.Arguments, err error) {
	if schema := p.knownSchema(first); schema != nil {
		other, err := readFixed(schema, stream, &args)
		if err != nil || other == nil {
			return args, err
		}
		stream = &replayed{DataStreamReader: stream, message: other}
	}
	records, err := flight.NewRecordReader(&replayed{DataStreamReader: stream, message: first})
	if err != nil {
		return args, brokenParameters(err)
	}
	defer records.Release()
	if args, err = readArguments(records, args); err != nil {
		return args, err
	}
	if len(first.GetDataBody()) == 0 && records.Schema().Endianness() == endian.NativeEndian {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.header, p.sent = bytes.Clone(first.GetDataHeader()), records.Schema()
	}
	return args, nil
}

// knownSchema returns the schema of a stream that begins like the last one, else nil.
func (p *preparedStatement) knownSchema(first *flight.FlightData) *arrow.Schema {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(first.GetDataBody()) > 0 || !bytes.Equal(p.header, first.GetDataHeader()) {
		return nil
	}
	return p.sent
}

// readArguments appends record batches to args. They have one column per parameter.
func readArguments(r flight.MessageReader, args arrowconv.Arguments) (arrowconv.Arguments, error) {
	for r.Next() {
		if err := appendArguments(&args, r.RecordBatch()); err != nil {
			return args, err
		}
	}
	if err := r.Err(); err != nil {
		return args, brokenParameters(err)
	}
	return args, appendNoRows(&args, r.Schema())
}

// appendNoRows makes a stream that has a schema and no batch count as a batch without rows.
func appendNoRows(args *arrowconv.Arguments, schema *arrow.Schema) error {
	if args.Columns != nil || schema == nil {
		return nil
	}
	columns := make([]arrow.Array, schema.NumFields())
	for i := range columns {
		columns[i] = array.MakeArrayOfNull(memory.DefaultAllocator, schema.Field(i).Type, 0)
	}
	return args.Append(array.NewRecordBatch(schema, columns, 0))
}

func appendArguments(args *arrowconv.Arguments, rec arrow.RecordBatch) error {
	if int64(args.Sets)+rec.NumRows() > maxParameterRows {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "more than %d sets of parameters were bound", maxParameterRows).
			WithHint("Use bulk ingest for that many rows.")
	}
	return args.Append(rec)
}

func brokenParameters(err error) error {
	return fmt.Errorf("reading parameters: %w", sqlstate.New(sqlstate.ProtocolViolation, "the parameter stream is broken: %w", err))
}

// replayed is a stream that first returns a message that has already been read from it.
type replayed struct {
	flight.DataStreamReader
	message *flight.FlightData
}

// Recv implements flight.DataStreamReader.
func (r *replayed) Recv() (*flight.FlightData, error) {
	if m := r.message; m != nil {
		r.message = nil
		return m, nil
	}
	return r.DataStreamReader.Recv()
}

// readFixed appends the parameters of messages with a known schema. It stops at the end of the stream, or at a message
// that needs an IPC reader, which it returns.
func readFixed(schema *arrow.Schema, stream flight.DataStreamReader, args *arrowconv.Arguments) (other *flight.FlightData, err error) {
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil, appendNoRows(args, schema)
		}
		if err != nil {
			return nil, brokenParameters(err)
		}
		record := flightproto.FixedRecord(schema, m)
		if record == nil {
			return m, nil
		}
		err = appendArguments(args, record)
		record.Release()
		if err != nil {
			return nil, err
		}
	}
}
