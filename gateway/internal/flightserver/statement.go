package flightserver

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/txn"
)

// statementService serves the calls that bring their statement with them: SQL text, or an ingest.
type statementService struct {
	engine  *engine.Engine
	results *results
}

// GetFlightInfoStatement plans a query. Any other statement runs within this call, so that the call returns its error,
// and it takes effect even if the client never fetches.
func (s *statementService) GetFlightInfoStatement(ctx context.Context, cmd flightsql.StatementQuery, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	return s.textInfo(ctx, cmd.GetTransactionId(), cmd.GetQuery(), d)
}

// textInfo is GetFlightInfo for SQL text.
func (s *statementService) textInfo(ctx context.Context, transaction []byte, text string, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	tx, stmt, err := compile(ctx, s.engine, transaction, text)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	info, err := s.results.execute(ctx, tx, source{stmt: stmt}, nil, d)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return info, nil
}

// compile returns the transaction that a command names, or nil, and the command's statement.
func compile(ctx context.Context, e *engine.Engine, transaction []byte, text string) (*txn.Transaction, *compiler.Statement, error) {
	tx, err := e.Transaction(ctx, string(transaction))
	if err != nil {
		return nil, nil, err
	}
	stmt, err := e.Compile(ctx, tx, text)
	return tx, stmt, err
}

// GetSchemaStatement returns the schema of a statement's result.
func (s *statementService) GetSchemaStatement(ctx context.Context, cmd flightsql.StatementQuery, _ *flight.FlightDescriptor) (*flight.SchemaResult, error) {
	return s.textSchema(ctx, cmd.GetTransactionId(), cmd.GetQuery())
}

// textSchema is GetSchema for SQL text.
func (s *statementService) textSchema(ctx context.Context, transaction []byte, text string) (*flight.SchemaResult, error) {
	_, stmt, err := compile(ctx, s.engine, transaction, text)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return schemaResult(ctx, s.engine, stmt)
}

// schemaResult answers GetSchema, which must not run anything.
func schemaResult(ctx context.Context, e *engine.Engine, stmt *compiler.Statement) (*flight.SchemaResult, error) {
	schema, err := engine.ResultSchema(stmt)
	if err != nil {
		return nil, fail(ctx, e, err)
	}
	return &flight.SchemaResult{Schema: schema.Info}, nil
}

// DoPutCommandStatementUpdate runs a statement for its effect.
func (s *statementService) DoPutCommandStatementUpdate(ctx context.Context, cmd flightsql.StatementUpdate) (int64, error) {
	tx, stmt, err := compile(ctx, s.engine, cmd.GetTransactionId(), cmd.GetQuery())
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	rows, err := s.engine.KeepingNotices(ctx, nil, func(ctx context.Context) (int64, error) {
		return s.engine.Update(ctx, tx, stmt, nil)
	})
	if err != nil {
		return 0, fail(ctx, s.engine, err)
	}
	return rows, nil
}
