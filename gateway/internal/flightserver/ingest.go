package flightserver

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/gateway/internal/ingest"
	"skein/sqlstate"
)

// DoPutCommandStatementIngest loads record batches into a table.
func (s *statementService) DoPutCommandStatementIngest(ctx context.Context, cmd flightsql.StatementIngest, r flight.MessageReader) (int64, error) {
	tx, err := s.engine.Transaction(ctx, string(cmd.GetTransactionId()))
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	modes := cmd.GetTableDefinitionOptions()
	request := ingest.Request{
		Catalog: cmd.GetCatalog(), Schema: cmd.GetSchema(), Table: cmd.GetTable(), Temporary: cmd.GetTemporary(),
		IfExists: ingest.IfExists(modes.GetIfExists()), IfMissing: ingest.IfMissing(modes.GetIfNotExist()), Options: cmd.GetOptions(),
	}
	rows, err := s.engine.KeepingNotices(ctx, nil, func(ctx context.Context) (int64, error) {
		return s.engine.Ingest(ctx, tx, request, r)
	})
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	return rows, nil
}

// plainPut appends rows sent to a descriptor path to an existing table.
func (s *statementService) plainPut(stream flight.FlightService_DoPutServer, d *flight.FlightDescriptor) error {
	ctx := stream.Context()
	schema, name, err := tableOfPath(d.GetPath())
	if err != nil {
		return fail(ctx, s.engine, err)
	}
	r, err := flight.NewRecordReader(stream, ipc.WithDelayReadSchema(true))
	if err != nil {
		return fail(ctx, s.engine, sqlstate.New(sqlstate.ProtocolViolation, "the stream of rows cannot be read: %w", err))
	}
	defer r.Release()
	rows, err := s.engine.KeepingNotices(ctx, nil, func(ctx context.Context) (int64, error) {
		return s.engine.Append(ctx, schema, name, r)
	})
	if err != nil {
		return fail(ctx, s.engine, err)
	}
	return stream.Send(&flight.PutResult{AppMetadata: fmt.Appendf(nil, `{"rows":%d}`, rows)})
}
