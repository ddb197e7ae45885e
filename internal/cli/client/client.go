package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/flightproto"
	"skein/internal/base/errtext"
	"skein/internal/base/notice"
)

// windowBytes is the HTTP/2 flow control window: large enough that a stream
// of batches never waits for a window update on a local network.
const windowBytes = 8 << 20

// Client talks to one Flight SQL server. It may be used from several
// goroutines.
type Client struct {
	sql      *flightsql.Client
	addr     string
	signedOn bool
	served   atomic.Bool // the server has accepted a statement of Run
	watchdog *watchdog   // or nil

	mu     sync.Mutex
	others map[string]*Client // to workers, by URI
}

// Dial prepares a connection to addr as nobody: see DialAs.
func Dial(addr string) (*Client, error) { return DialAs(addr, Access{}) }

// DialAs prepares a connection to addr, which is host:port with an optional
// grpc:// or grpc+tcp:// in front, or grpc+tls:// with TLS. It does not wait for
// the server.
func DialAs(addr string, access Access) (*Client, error) {
	target, encrypted, err := parseAddress(addr, access)
	if err != nil {
		return nil, err
	}
	transport, err := access.transport(target, encrypted)
	if err != nil {
		return nil, err
	}
	middleware, err := access.middleware()
	if err != nil {
		return nil, err
	}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(transport),
		grpc.WithDefaultCallOptions(
			grpc.MaxCallRecvMsgSize(math.MaxInt32), grpc.MaxCallSendMsgSize(math.MaxInt32)),
		grpc.WithInitialWindowSize(windowBytes),
		grpc.WithInitialConnWindowSize(windowBytes),
		grpc.WithWriteBufferSize(256 << 10), // An ingest makes an eighth of the default's system calls.
	}
	if strings.HasPrefix(addr, UnixScheme) {
		options = append(options, grpc.WithPerRPCCredentials(workingDirectory{}))
	}
	var w *watchdog
	if access.PingTimeout > 0 {
		w = &watchdog{timeout: access.PingTimeout}
		options = append(options, grpc.WithChainStreamInterceptor(w.intercept))
	}
	c, err := flightsql.NewClient(target, nil, append(Cookies(), middleware...), options...)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", target, err)
	}
	dialed := &Client{sql: c, addr: target, signedOn: access.Bearer != nil, watchdog: w}
	if w != nil {
		w.start(dialed)
	}
	return dialed, nil
}

// Result is what one statement gave: rows, or a count of changed rows. Use it
// from one goroutine and Close it.
type Result struct {
	schema   *arrow.Schema
	affected int64
	notices  []string
	streams  []*flight.FlightEndpoint
	current  *flight.Reader
	client   *Client
	cancel   context.CancelFunc
	ctx      context.Context
}

// closeTimeout bounds the call that closes a prepared statement.
const closeTimeout = 5 * time.Second

// Run executes one statement, whatever its kind. Rows are read as Next is
// called; cancelling ctx ends the statement on the server.
func (c *Client) Run(ctx context.Context, statement string) (*Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	r, err := c.run(ctx, statement)
	if err != nil {
		cancel()
		return nil, c.explain(err)
	}
	r.client, r.ctx, r.cancel = c, ctx, cancel
	return r, nil
}

func (c *Client) run(ctx context.Context, statement string) (*Result, error) {
	prepared, err := c.sql.Prepare(ctx, statement)
	if err != nil {
		return nil, err
	}
	c.served.Store(true)
	defer func() {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		_ = prepared.Close(closing) // the server expires handles anyway
	}()
	schema := prepared.DatasetSchema()
	update, told := prepared.IsUpdate()
	update = update || !told && (schema == nil || schema.NumFields() == 0)
	// Only the reply to a query can hold notices. The key marks a statement that may have some.
	if parameters := prepared.ParameterSchema(); update && (parameters == nil || parameters.Metadata().FindKey(notice.Key) < 0) {
		n, err := prepared.ExecuteUpdate(ctx)
		return &Result{affected: n}, err
	}
	info, err := prepared.Execute(ctx)
	if err != nil {
		return nil, err
	}
	r := &Result{affected: info.TotalRecords}
	if schema == nil || len(info.Schema) > 0 {
		// Earlier statements of the request, or files, may have changed it.
		if schema, err = flight.DeserializeSchema(info.Schema, memory.DefaultAllocator); err != nil {
			return nil, err
		}
	}
	r.notices = notice.Of(schema)
	if !update {
		r.schema, r.streams = arrow.NewSchema(schema.Fields(), nil), info.Endpoint
	}
	return r, nil
}

// Query is Run for a statement that is known to return rows. It saves the two calls of a prepared statement.
func (c *Client) Query(ctx context.Context, query string) (*Result, error) {
	info, err := c.sql.Execute(ctx, query)
	if err != nil {
		return nil, c.explain(err)
	}
	schema, err := flight.DeserializeSchema(info.Schema, memory.DefaultAllocator)
	if err != nil {
		return nil, err
	}
	r := &Result{client: c, schema: arrow.NewSchema(schema.Fields(), nil), notices: notice.Of(schema), affected: info.TotalRecords, streams: info.Endpoint}
	r.ctx, r.cancel = context.WithCancel(ctx)
	return r, nil
}

// Notices are the server's remarks on the statement. They are safe to print. Some arrive only with the rows.
func (r *Result) Notices() []string { return r.notices }

// Schema is the schema of the rows, nil where the statement has none.
func (r *Result) Schema() *arrow.Schema { return r.schema }

// Affected is the number of rows changed, -1 where it is not known.
func (r *Result) Affected() int64 { return r.affected }

// Next returns the next batch of rows, nil at the end. The batch is valid
// until the next call.
func (r *Result) Next() (arrow.RecordBatch, error) {
	for {
		if r.current == nil {
			if len(r.streams) == 0 {
				return nil, nil
			}
			reader, err := r.client.fetch(r.ctx, r.streams[0])
			if err != nil {
				return nil, r.client.explain(err)
			}
			r.streams, r.current = r.streams[1:], reader
			r.notices = notice.Merge(r.notices, reader.Schema())
		}
		if r.current.Next() {
			return r.current.RecordBatch(), nil
		}
		if err := r.current.Err(); err != nil {
			return nil, r.client.explain(err)
		}
		r.current.Release()
		r.current = nil
	}
}

// Close ends the statement, rows unread or not.
func (r *Result) Close() {
	r.cancel()
	if r.current != nil {
		r.current.Release()
		r.current = nil
	}
	r.streams = nil
}

// Exec runs a statement and drops its rows; it returns the rows changed.
func (c *Client) Exec(ctx context.Context, statement string) (int64, error) {
	r, err := c.Run(ctx, statement)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for {
		batch, err := r.Next()
		if err != nil {
			return 0, err
		}
		if batch == nil {
			return r.affected, nil
		}
	}
}

// Action runs a Flight action that has no body, and returns its one result.
func (c *Client) Action(ctx context.Context, name string) ([]byte, error) {
	return c.ActionWith(ctx, name, nil)
}

// ActionWith is Action with a body.
func (c *Client) ActionWith(ctx context.Context, name string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.sql.Client.DoAction(ctx, &flight.Action{Type: name, Body: body})
	if err != nil {
		return nil, c.explain(err)
	}
	result, err := stream.Recv()
	if err != nil {
		return nil, c.explain(err)
	}
	return result.GetBody(), nil
}

// TableSchema returns the Arrow schema of a table, and false where the server
// has no such table.
func (c *Client) TableSchema(ctx context.Context, table Table) (*arrow.Schema, bool, error) {
	// As a LIKE pattern a name matches itself and perhaps more: findSchema
	// looks for the exact one. Only a backslash would not match itself.
	options := &flightsql.GetTablesOpts{IncludeSchema: true}
	if !strings.Contains(table.Name, `\`) {
		options.TableNameFilterPattern = &table.Name
	}
	info, err := c.sql.GetTables(ctx, options)
	if err != nil {
		return nil, false, c.explain(err)
	}
	for _, endpoint := range info.Endpoint {
		schema, err := c.findSchema(ctx, endpoint.Ticket, table)
		if schema != nil || err != nil {
			return schema, schema != nil, err
		}
	}
	return nil, false, nil
}

func (c *Client) findSchema(ctx context.Context, ticket *flight.Ticket, table Table) (*arrow.Schema, error) {
	ctx, cancel := context.WithCancel(ctx) // It ends a stream that is not read to its end.
	defer cancel()
	reader, err := c.sql.DoGet(ctx, ticket)
	if err != nil {
		return nil, c.explain(err)
	}
	defer reader.Release()
	for reader.Next() {
		batch := reader.RecordBatch()
		names, ok := column[*array.String](batch, "table_name")
		parents, ok2 := column[*array.String](batch, "db_schema_name")
		schemas, ok3 := column[*array.Binary](batch, "table_schema")
		if !ok || !ok2 || !ok3 {
			return nil, errors.New("the server's list of tables lacks table_name, db_schema_name or table_schema")
		}
		for i := range int(batch.NumRows()) {
			if names.Value(i) == table.Name && (table.Schema == "" || parents.Value(i) == table.Schema) {
				return flightproto.ReadSchema(schemas.Value(i))
			}
		}
	}
	if err := reader.Err(); err != nil {
		return nil, c.explain(err)
	}
	return nil, nil
}

// PrimaryKey returns the key columns of a table in order, or nil.
func (c *Client) PrimaryKey(ctx context.Context, table Table) (key []string, _ error) {
	ref := flightsql.TableRef{Table: table.Name}
	if table.Schema != "" {
		ref.DBSchema = &table.Schema
	}
	info, err := c.sql.GetPrimaryKeys(ctx, ref)
	if err != nil {
		return nil, c.explain(err)
	}
	r := &Result{streams: info.Endpoint, client: c}
	r.ctx, r.cancel = context.WithCancel(ctx)
	defer r.Close()
	for {
		batch, err := r.Next()
		if batch == nil {
			return key, err
		}
		names, ok := column[*array.String](batch, "column_name")
		if !ok {
			return nil, errors.New("the server's list of keys lacks column_name")
		}
		for i := range names.Len() {
			key = append(key, strings.Clone(names.Value(i)))
		}
	}
}

func column[A arrow.Array](batch arrow.RecordBatch, name string) (A, bool) {
	var none A
	indices := batch.Schema().FieldIndices(name)
	if len(indices) != 1 {
		return none, false
	}
	a, ok := batch.Column(indices[0]).(A)
	return a, ok
}

// UnreachableError reports that the server does not answer, or that the connection broke during a call.
type UnreachableError struct {
	Addr string
	// Refused says that the connection was refused.
	Refused bool
	Err     error
}

// Error says what to do where nothing answers.
func (e *UnreachableError) Error() string {
	if e.Refused && errtext.IsClosedBeforePreface(e.Err) {
		return fmt.Sprintf("the server at %s has closed the connection; if it uses TLS, give --tls-ca or a grpc+tls:// address (%v)", e.Addr, e.Err)
	}
	if e.Refused && strings.HasPrefix(e.Addr, "unix:") {
		return fmt.Sprintf("the database's server has ended; open the database again (%v)", e.Err)
	}
	if e.Refused {
		return fmt.Sprintf("no Flight SQL server answers at %s; start one with `skein dev` or give --addr (%v)", e.Addr, e.Err)
	}
	return e.Err.Error()
}

// Unwrap returns the transport's error.
func (e *UnreachableError) Unwrap() error { return e.Err }

// cancelledError is the message of a cancelled call. It wraps context.Canceled without showing that error's text.
type cancelledError string

func (e cancelledError) Error() string { return "cancelled: " + string(e) }
func (cancelledError) Unwrap() error   { return context.Canceled }

// explain turns a gRPC status into the error that a person should read, with
// the server's *sqlstate.Error in its chain where it sent one.
func (c *Client) explain(err error) error {
	if err != nil && c.watchdog != nil && c.watchdog.expired.Load() {
		return &UnreachableError{Addr: c.addr, Err: fmt.Errorf("the server at %s has not answered for %s", c.addr, c.watchdog.timeout)}
	}
	s, ok := status.FromError(err)
	if !ok {
		return err
	}
	// arrow-go wraps the status in its own text, so restore the server's error from the status itself.
	restored := flightproto.FromStatus(s.Err())
	switch {
	case s.Code() == codes.Unavailable && len(s.Details()) == 0:
		return &UnreachableError{Addr: c.addr, Refused: errtext.IsFailedConnect(s.Message()), Err: errors.New(s.Message())}
	case s.Code() == codes.Canceled:
		return cancelledError(s.Message())
	case len(s.Details()) == 0:
		return errors.New(s.Message())
	}
	return restored
}
