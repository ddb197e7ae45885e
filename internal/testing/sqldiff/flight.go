package sqldiff

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/internal/testing/compare"
)

// Session is a session on a Skein server, as an Engine and a Preparer. A query fails without a
// SQLSTATE if its result has a NULL in a field that is declared not nullable.
type Session struct{ client *flightsql.Client }

// Dial connects to host:port.
func Dial(ctx context.Context, address string) (*Session, error) {
	c, err := flightsql.NewClient(address, nil, []flight.ClientMiddleware{flight.NewClientCookieMiddleware()},
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return nil, err
	}
	s := &Session{c}
	if _, err := s.Query(ctx, "SELECT 1"); err != nil { // The first reply brings the cookie.
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Close ends the connection.
func (s *Session) Close() error { return s.client.Close() }

// Exec implements Engine.
func (s *Session) Exec(ctx context.Context, sql string) error {
	_, err := s.client.ExecuteUpdate(ctx, sql)
	return err
}

// Query implements Engine.
func (s *Session) Query(ctx context.Context, sql string) (compare.Rows, error) {
	info, err := s.client.Execute(ctx, sql)
	if err != nil {
		return nil, err
	}
	return s.fetch(ctx, info)
}

// QueryPrepared implements Preparer.
func (s *Session) QueryPrepared(ctx context.Context, sql string, values []any) (rows compare.Rows, err error) {
	stmt, err := s.client.Prepare(ctx, sql)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stmt.Close(context.WithoutCancel(ctx))) }()
	if _, err := s.runPrepared(ctx, stmt, values, true); err != nil && (ctx.Err() != nil || errors.Is(err, errNull)) {
		return nil, err
	}
	return s.runPrepared(ctx, stmt, values, false)
}

func (s *Session) runPrepared(ctx context.Context, stmt *flightsql.PreparedStatement, values []any, nulls bool) (compare.Rows, error) {
	fields := make([]arrow.Field, len(values))
	for i, v := range values {
		fields[i] = arrow.Field{Name: fmt.Sprint(i + 1), Type: arrow.BinaryTypes.String, Nullable: true}
		if _, ok := v.(int64); ok {
			fields[i].Type = arrow.PrimitiveTypes.Int64
		}
	}
	builder := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	defer builder.Release()
	for i, v := range values {
		switch b := builder.Field(i).(type) {
		case *array.Int64Builder:
			b.AppendValues([]int64{v.(int64)}, []bool{!nulls})
		case *array.StringBuilder:
			b.AppendValues([]string{v.(string)}, []bool{!nulls})
		}
	}
	record := builder.NewRecordBatch()
	defer record.Release()
	stmt.SetParameters(record)
	info, err := stmt.Execute(ctx)
	if err != nil {
		return nil, err
	}
	return s.fetch(ctx, info)
}

func (s *Session) fetch(ctx context.Context, info *flight.FlightInfo) (rows compare.Rows, err error) {
	announced, err := flight.DeserializeSchema(info.Schema, memory.DefaultAllocator)
	if err != nil {
		return nil, err
	}
	for _, endpoint := range info.Endpoint {
		reader, err := s.client.DoGet(ctx, endpoint.Ticket)
		if err != nil {
			return nil, err
		}
		defer reader.Release()
		for reader.Next() {
			b := reader.RecordBatch()
			more, err := compare.FromArrow([]arrow.RecordBatch{b})
			if err := cmp.Or(err, checkNulls(announced, b), checkNulls(b.Schema(), b)); err != nil {
				return nil, err
			}
			rows = append(rows, more...)
		}
		if err := reader.Err(); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

var errNull = errors.New("a field that is declared not nullable has a NULL")

// checkNulls holds a batch to the nullability that a schema declares.
func checkNulls(declared *arrow.Schema, b arrow.RecordBatch) error {
	for i, f := range declared.Fields() {
		if !f.Nullable && b.Column(i).NullN() > 0 {
			return fmt.Errorf("%w: %s", errNull, f.Name)
		}
	}
	return nil
}
