package flightserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/feed"
	"skein/gateway/internal/statement"
	"skein/planner"
	"skein/sqlstate"
)

// queryTicket is a ticket that the client builds itself, without GetFlightInfo. It holds a query as JSON, or as bare
// text if there are no parameters. The result then takes one call, where Flight SQL takes two, or three with
// parameters. The statement is cached by its text like a prepared one.
type queryTicket struct {
	Query string `json:"query"`
	// Parameters are numbers, strings, booleans and nulls, by position. Like an SQL string literal, a string can be a
	// value of any type.
	Parameters []any `json:"parameters"`
	// Follow asks for the changes of a table, instead of a query.
	Follow *feed.Request `json:"follow"`
}

// readQueryTicket reads a ticket that is neither a Flight SQL message nor a worker's.
func readQueryTicket(ticket []byte) (*queryTicket, error) {
	ticket = bytes.TrimSpace(ticket)
	if len(ticket) == 0 || !utf8.Valid(ticket) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the ticket is not one of Skein's").
			WithHint("Get a ticket from GetFlightInfo, with SQL text as the descriptor's command or a table's name as its path. Or put a query's text in the ticket.")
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
			err = errors.New("there is more text after the JSON object")
		} else if q.Follow != nil && (q.Query != "" || q.Parameters != nil) {
			err = errors.New(`"follow" takes no query and no parameters`)
		}
	}
	if err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the ticket's JSON is not a query: %w", err).
			WithHint(`Write {"query": "SELECT name FROM birds WHERE id = $1", "parameters": [7]}.`)
	}
	return q, nil
}

// getQuery answers a ticket that holds a query.
func (s *Service) getQuery(ticket []byte, stream flight.FlightService_DoGetServer) error {
	ctx := stream.Context()
	asked, err := readQueryTicket(ticket)
	if err != nil {
		return fail(ctx, s.cfg.Engine, err)
	}
	if asked.Follow != nil {
		return fail(ctx, s.cfg.Engine, s.cfg.Feeds.Follow(ctx, *asked.Follow, stream))
	}
	q, err := s.sql.planTicket(ctx, asked)
	if err == nil && q.HasEffect() { // The client may stop reading after the schema.
		err = s.cfg.Engine.Complete(ctx, nil, q, func(done *statement.Query) error { q = done; return nil })
	}
	if err != nil {
		return fail(ctx, s.cfg.Engine, err)
	}
	return fail(ctx, s.cfg.Engine, s.sql.results.send(q.ID, q, stream))
}

// checkTicketStatement refuses a statement that changes something.
func checkTicketStatement(stmt *compiler.Statement) error {
	if !stmt.IsQuery || stmt.Target != nil {
		// A client may retry a DoGet, because it assumes that a read is idempotent.
		return sqlstate.New(sqlstate.FeatureNotSupported, "a ticket can only hold a query").
			WithHint("Send other statements to GetFlightInfo, as the command of a descriptor.")
	}
	return nil
}

func (s *statementService) planTicket(ctx context.Context, asked *queryTicket) (*statement.Query, error) {
	stmt, args, err := s.engine.BindText(ctx, asked.Query, asked)
	if err != nil {
		return nil, err
	}
	if stmt.Script != nil && len(asked.Parameters) == 0 {
		return s.engine.PlanScript(ctx, stmt.Script, checkTicketStatement)
	}
	if err := checkTicketStatement(stmt); err != nil {
		return nil, err
	}
	return s.engine.Plan(s.engine.WithKeptNotices(ctx), nil, stmt, args)
}

// Literals implements engine.Values.
func (q *queryTicket) Literals(types []arrow.DataType) ([]*planner.Literal, error) {
	if len(q.Parameters) != len(types) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "the statement takes %d parameters, the ticket has %d", len(types), len(q.Parameters))
	}
	literals := make([]*planner.Literal, len(types))
	for i, value := range q.Parameters {
		literals[i] = plainLiteral(value, types[i])
	}
	return literals, nil
}

// plainLiteral returns the literal of a JSON value that already has the type dt. It returns nil if the value needs a
// cast.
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

// Arguments implements engine.Values.
func (q *queryTicket) Arguments(implied []arrow.DataType) (*arrowconv.Arguments, error) {
	values := q.Parameters
	if implied == nil {
		implied = slices.Repeat([]arrow.DataType{catalog.Text}, len(values))
	}
	fields := make([]arrow.Field, len(values))
	columns := make([]arrow.Array, len(values))
	for i, value := range values {
		dt := catalog.Text
		switch value := value.(type) {
		case nil:
			dt = arrow.Null
		case string:
		case bool:
			if implied[i].ID() == arrow.STRING {
				dt = catalog.Boolean
			}
		case json.Number:
			// Other types, such as DATE and REAL, parse the number's text.
			if id := implied[i].ID(); id == arrow.STRING || arrow.IsInteger(id) || arrow.IsDecimal(id) {
				dt = numberType(value)
			}
		default:
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "parameter $%d is a list or an object", i+1).
				WithHint("Parameters in a ticket must be numbers, strings, booleans or nulls.")
		}
		b := array.NewBuilder(memory.DefaultAllocator, dt)
		if value == nil {
			b.AppendNull()
		} else if texts, ok := b.(*array.StringBuilder); ok {
			texts.Append(fmt.Sprint(value))
		} else if err := b.AppendValueFromString(fmt.Sprint(value)); err != nil {
			return nil, sqlstate.New(sqlstate.NumericOutOfRange, "parameter $%d: %v is out of range", i+1, value)
		}
		fields[i], columns[i] = arrow.Field{Type: dt, Nullable: true}, b.NewArray()
	}
	args := &arrowconv.Arguments{}
	return args, args.Append(array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, 1))
}

// numberType returns BIGINT or the DECIMAL that holds a number, else DOUBLE PRECISION.
func numberType(n json.Number) arrow.DataType {
	if _, err := n.Int64(); err == nil {
		return catalog.BigInt
	}
	whole, fraction, _ := strings.Cut(strings.TrimLeft(n.String(), "-0"), ".")
	digits := len(whole) + len(fraction)
	if digits > catalog.MaxDecimalPrecision || strings.ContainsAny(n.String(), "eE") {
		return catalog.Double
	}
	return catalog.Decimal(digits, len(fraction))
}

// isQueryTicket reports whether a ticket is certainly text. Flight SQL's messages begin
// with a line feed, as a text may, and those of workers with a backspace.
func isQueryTicket(ticket []byte) bool { return len(ticket) > 0 && ticket[0] >= ' ' }
