package flightserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/statement"
	"skein/planner"
	"skein/sqlstate"
)

// queryTicket is what a ticket may hold that no FlightInfo gave out: a query, as JSON
// or, without parameters, as its bare text. One call has the answer then, where Flight
// SQL takes two, or three with parameters. The statement is kept by its text like a
// prepared one.
type queryTicket struct {
	Query string `json:"query"`
	// Parameters are numbers, texts, booleans and nulls, by position. A text stands for
	// a value of any type, as SQL writes it.
	Parameters []any `json:"parameters"`
}

// readQueryTicket reads a ticket that is neither a Flight SQL message nor a worker's.
func readQueryTicket(ticket []byte) (*queryTicket, error) {
	ticket = bytes.TrimSpace(ticket)
	if len(ticket) == 0 || !utf8.Valid(ticket) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the ticket is not one of Skein's").
			WithHint("ask GetFlightInfo for it, with SQL text as the descriptor's command or a table's name as its path, or put a query's text in the ticket")
	}
	if ticket[0] != '{' {
		return &queryTicket{Query: string(ticket)}, nil
	}
	q := &queryTicket{}
	d := json.NewDecoder(bytes.NewReader(ticket))
	d.UseNumber()
	d.DisallowUnknownFields()
	err := d.Decode(q)
	if err == nil {
		if _, end := d.Token(); !errors.Is(end, io.EOF) {
			err = errors.New("something follows it")
		}
	}
	if err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the ticket's JSON is not a query: %w", err).
			WithHint(`write {"query": "SELECT name FROM birds WHERE id = $1", "parameters": [7]}`)
	}
	return q, nil
}

// getQuery answers a ticket that holds a query.
func (s *Service) getQuery(ticket []byte, stream flight.FlightService_DoGetServer) error {
	ctx := stream.Context()
	q, err := s.sql.planTicket(ctx, ticket)
	if err != nil {
		return s.sql.fail(ctx, err)
	}
	return s.send(q, stream)
}

func (s *sqlService) planTicket(ctx context.Context, ticket []byte) (*statement.Query, error) {
	asked, err := readQueryTicket(ticket)
	if err != nil {
		return nil, err
	}
	stmt, err := s.cfg.Compiler.Compile(ctx, asked.Query)
	if err != nil {
		return nil, err
	}
	if !stmt.IsQuery || stmt.Target != nil {
		// A client may repeat what it takes for a read.
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a ticket can only hold a query").
			WithHint("send other statements to GetFlightInfo, as the command of a descriptor")
	}
	args, err := ticketLiterals(ctx, stmt, asked.Parameters)
	if err != nil {
		return nil, err
	}
	return s.cfg.Executor.Plan(ctx, stmt, [][]*planner.Literal{args})
}

// ticketLiterals are JSON's values for the statement's parameters.
func ticketLiterals(ctx context.Context, st *compiler.Statement, values []any) ([]*planner.Literal, error) {
	types := st.Params()
	if len(values) != len(types) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "the statement takes %d parameters, the ticket has %d", len(types), len(values))
	}
	literals := make([]*planner.Literal, len(values))
	for i, value := range values {
		if literals[i] = plainLiteral(value, types[i]); literals[i] == nil {
			return convertedLiterals(ctx, st, values)
		}
	}
	return literals, nil
}

// plainLiteral is a value of a type that JSON has, nil if it must be converted.
func plainLiteral(value any, dt arrow.DataType) *planner.Literal {
	switch value := value.(type) {
	case nil:
		return &planner.Literal{DataType: dt}
	case bool:
		if dt.ID() == arrow.BOOL {
			return &planner.Literal{DataType: dt, Value: value}
		}
	case string:
		if dt.ID() == arrow.STRING && !strings.Contains(value, "\x00") {
			return &planner.Literal{DataType: dt, Value: value}
		}
	case json.Number:
		n, err := strconv.ParseInt(value.String(), 10, 64)
		if err == nil && (dt.ID() == arrow.INT64 || dt.ID() == arrow.INT32 && n == int64(int32(n))) {
			return &planner.Literal{DataType: dt, Value: n}
		}
		f, err := value.Float64()
		if err == nil && dt.ID() == arrow.FLOAT64 && !math.IsInf(f, 0) {
			return &planner.Literal{DataType: dt, Value: f}
		}
	}
	return nil
}

// convertedLiterals converts values as a client's texts are.
func convertedLiterals(ctx context.Context, st *compiler.Statement, values []any) ([]*planner.Literal, error) {
	fields := make([]arrow.Field, len(values))
	columns := make([]arrow.Array, len(values))
	for i, value := range values {
		b := array.NewStringBuilder(memory.DefaultAllocator)
		switch value := value.(type) {
		case nil:
			b.AppendNull()
		case string:
			b.Append(value)
		case bool, json.Number:
			b.Append(fmt.Sprint(value))
		default:
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "parameter $%d is a list or an object", i+1).
				WithHint("parameters in a ticket are numbers, texts, booleans and nulls")
		}
		fields[i] = arrow.Field{Name: fmt.Sprintf("$%d", i+1), Type: arrow.BinaryTypes.String, Nullable: true}
		columns[i] = b.NewArray()
	}
	schema := arrow.NewSchema(fields, nil)
	reader, err := newParameterReader(ctx, st.Params(), schema, st.Scope.Zone)
	if err != nil {
		return nil, err
	}
	rows, err := reader.rows(array.NewRecordBatch(schema, columns, 1))
	if err != nil {
		return nil, err
	}
	return rows[0], nil
}

// isQueryTicket reports whether a ticket is certainly text. Flight SQL's messages begin
// with a line feed, as a text may, and those of workers with a backspace.
func isQueryTicket(ticket []byte) bool { return len(ticket) > 0 && ticket[0] >= ' ' }
