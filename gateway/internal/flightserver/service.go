package flightserver

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	flightpb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"skein/flightproto"
	"skein/gateway/internal/callheader"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/feed"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/session"
	"skein/internal/base/signon"
	"skein/internal/files/icebergrest"
	"skein/sqlstate"
)

// Config configures a Service.
type Config struct {
	Engine      *engine.Engine           // runs statements
	Feeds       *feed.Service            // streams the changes of tables
	Cluster     *cluster.Client          // provides the metadata and the signing keys
	Sessions    *sessionctx.Manager      // exchanges session tokens
	Coordinator *coordinator.Coordinator // cancels the queries of tickets, reports progress and renews direct endpoints
	Registry    *coordinator.Registry    // lists the running statements
	Background  *sync.WaitGroup          // tracks polled queries
	Catalogs    *icebergrest.Catalogs    // are listed after the database; nil for none
	Logger      *slog.Logger             // logs the catalogs that cannot be listed

	Version       string        // reported to clients
	SignOn        signon.Info   // reported to clients
	MaxStatements int           // bounds polled queries
	MaxHandles    int           // bounds unfetched queries, and cached prepared statements
	MaxPrepared   int           // bounds the cached prepared statements of one client
	HandleTTL     time.Duration // how long an unused handle is kept
	QueryMemory   int64         // bounds the decoded size of an uploaded message
}

// Service is the gateway's Flight service. It passes Flight SQL messages to the
// flightsql adapter. It reads any other descriptor command as SQL text and a
// descriptor path as a table name, so plain Flight clients work too.
type Service struct {
	flight.FlightServer // the flightsql adapter over sqlService
	sql                 *sqlService
	cfg                 Config
}

// New returns a Service.
func New(cfg Config) *Service {
	handlers := newSQLService(&cfg)
	return &Service{FlightServer: flightsql.NewFlightServer(handlers), sql: handlers, cfg: cfg}
}

// Register adds the Service to a gRPC server.
func (s *Service) Register(server grpc.ServiceRegistrar) {
	flightpb.RegisterFlightServiceServer(callheader.Registrar(server), s)
}

// ReleaseSession frees the state of a session that has ended. Its self-contained
// handles stay valid.
func (s *Service) ReleaseSession(ended *session.Session) {
	s.sql.preparedService.prepared.takeOwned(ended.ID)
	s.sql.planned.dropOwned(ended.ID)
}

// commandIsFlightSQL reports whether a descriptor command or ticket is a
// packed Flight SQL message.
func commandIsFlightSQL(cmd []byte) bool {
	var packed anypb.Any
	if proto.Unmarshal(cmd, &packed) != nil {
		return false
	}
	_, err := packed.UnmarshalNew()
	return err == nil
}

func commandIsIngest(cmd []byte) bool {
	var packed anypb.Any
	return proto.Unmarshal(cmd, &packed) == nil && packed.MessageIs(&flightpb.CommandStatementIngest{})
}

// preparedQuery is in the type of the command that executes a prepared statement.
var preparedQuery = []byte("CommandPreparedStatementQuery")

// statementText returns the SQL that a plain Flight descriptor stands for.
func (s *Service) statementText(d *flight.FlightDescriptor) (string, error) {
	switch {
	case d.GetType() == flight.DescriptorPATH:
		schema, name, err := tableOfPath(d.GetPath())
		if err != nil {
			return "", err
		}
		return "SELECT * FROM " + engine.QuotedName(schema, name), nil
	case len(d.GetCmd()) == 0:
		return "", sqlstate.New(sqlstate.ProtocolViolation, "the flight descriptor has neither a command nor a path").
			WithHint("Put SQL text in the command or a table name in the path.")
	case !utf8.Valid(d.GetCmd()):
		return "", sqlstate.New(sqlstate.ProtocolViolation, "the descriptor's command is neither a Flight SQL message nor UTF-8 SQL text")
	}
	return string(d.GetCmd()), nil
}

// GetFlightInfo plans a query, or runs a statement that has no result set.
func (s *Service) GetFlightInfo(ctx context.Context, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	if d.GetType() == flight.DescriptorCMD && commandIsFlightSQL(d.GetCmd()) {
		if !bytes.Contains(d.GetCmd(), preparedQuery) { // its client was offered a token when it prepared the query
			s.cfg.Sessions.OfferToken(ctx)
		}
		info, err := s.FlightServer.GetFlightInfo(ctx, d)
		return info, withSQLState(err)
	}
	s.cfg.Sessions.OfferToken(ctx)
	text, err := s.statementText(d)
	if err != nil {
		return nil, flightproto.ToStatus(err)
	}
	return s.sql.textInfo(ctx, nil, text, d)
}

// PollFlightInfo starts a query and does not wait for its end.
func (s *Service) PollFlightInfo(ctx context.Context, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	s.cfg.Sessions.NoteConnection(ctx)
	if d.GetType() == flight.DescriptorCMD {
		if bytes.HasPrefix(d.GetCmd(), retryPrefix) {
			return s.sql.PollFlightInfo(ctx, d)
		}
		if commandIsFlightSQL(d.GetCmd()) {
			info, err := s.FlightServer.PollFlightInfo(ctx, d)
			return info, withSQLState(err)
		}
	}
	text, err := s.statementText(d)
	if err != nil {
		return nil, flightproto.ToStatus(err)
	}
	return s.sql.pollText(ctx, nil, text, d)
}

// GetSchema returns the schema of a statement's result without running it.
func (s *Service) GetSchema(ctx context.Context, d *flight.FlightDescriptor) (*flight.SchemaResult, error) {
	if d.GetType() == flight.DescriptorCMD && commandIsFlightSQL(d.GetCmd()) {
		schema, err := s.FlightServer.GetSchema(ctx, d)
		return schema, withSQLState(err)
	}
	text, err := s.statementText(d)
	if err != nil {
		return nil, flightproto.ToStatus(err)
	}
	return s.sql.textSchema(ctx, nil, text)
}

// getListing answers a ticket that is not a statement's.
func (s *Service) getListing(t *flight.Ticket, stream flight.FlightService_DoGetServer) error {
	switch {
	case commandIsFlightSQL(t.GetTicket()):
		return withSQLState(s.FlightServer.DoGet(t, stream))
	case coordinator.ParseDirectTicket(t) != nil:
		return flightproto.ToStatus(sqlstate.New(sqlstate.ProtocolViolation, "the ticket is for a worker, not for a gateway").
			WithHint("Send the ticket to the location of its endpoint, or SET skein.direct_endpoints = off."))
	}
	return s.getQuery(t.GetTicket(), stream)
}

// withSQLState adds a SQLSTATE to those errors of the flightsql adapter that lack one: unsupported calls and malformed
// messages.
func withSQLState(err error) error {
	st, ok := status.FromError(err)
	if !ok || len(st.Details()) > 0 || (st.Code() != codes.Unimplemented && st.Code() != codes.InvalidArgument) {
		return err
	}
	return flightproto.ToStatus(flightproto.FromStatus(err))
}

// DoPut receives the rows of an ingest or the parameters of a statement. Rows
// sent to a path are appended to that table, which must exist.
func (s *Service) DoPut(stream flight.FlightService_DoPutServer) error {
	first, err := stream.Recv()
	if errors.Is(err, io.EOF) {
		// Drivers that send the schema with the first batch send nothing at all
		// for an ingest of no batches, so there is not even a table's name here.
		return flightproto.ToStatus(sqlstate.New(sqlstate.ProtocolViolation,
			"the stream of rows ended before its first message, so neither a table nor columns are known").
			WithHint("To ingest no rows, send one empty record batch."))
	}
	if err != nil {
		return err
	}
	check := flightproto.NewDataCheck(s.cfg.QueryMemory)
	if err := check.Check(first); err != nil {
		return flightproto.ToStatus(err)
	}
	put := &checkedPut{FlightService_DoPutServer: stream, from: stream, first: first, check: check}
	d := first.GetFlightDescriptor()
	toPath := d.GetType() == flight.DescriptorPATH && len(d.GetPath()) > 0
	if toPath || commandIsIngest(d.GetCmd()) {
		put.from = &flightproto.LendingReceiver{Stream: stream} // An ingest retains no batch, so the receive buffers can be reused.
	}
	if toPath {
		return s.sql.plainPut(put, d)
	}
	if handle, ok := boundQuery(d.GetCmd()); ok {
		return s.sql.bindQuery(handle, put)
	}
	if d == nil || !commandIsFlightSQL(d.GetCmd()) {
		return flightproto.ToStatus(sqlstate.New(sqlstate.ProtocolViolation,
			"the first message of a DoPut carries no descriptor that Skein knows").
			WithHint("Send a Flight SQL command, or a path that names a table."))
	}
	return withSQLState(s.FlightServer.DoPut(put))
}

// checkedPut returns the first message, which has already been read, and validates all that follow.
type checkedPut struct {
	flight.FlightService_DoPutServer
	from  flight.DataStreamReader
	first *flight.FlightData // nil once it was handed out
	check *flightproto.DataCheck
}

func (r *checkedPut) Recv() (*flight.FlightData, error) {
	if r.first != nil {
		data := r.first
		r.first = nil
		return data, nil
	}
	data, err := r.from.Recv()
	if err != nil {
		return nil, err
	}
	if err := r.check.Check(data); err != nil {
		return nil, flightproto.ToStatus(err)
	}
	return data, nil
}

// DoExchange is not part of Flight SQL.
func (s *Service) DoExchange(flight.FlightService_DoExchangeServer) error {
	return flightproto.ToStatus(sqlstate.New(sqlstate.FeatureNotSupported, "DoExchange is not supported").
		WithHint("Use DoGet to read and DoPut to write."))
}

// tableOfPath reads the table a descriptor path names, with an empty schema for
// a name without one.
func tableOfPath(path []string) (schema, name string, err error) {
	if len(path) == 3 && path[0] == catalogName {
		path = path[1:]
	}
	switch len(path) {
	case 1:
		return "", path[0], nil
	case 2:
		return path[0], path[1], nil
	}
	return "", "", sqlstate.New(sqlstate.ProtocolViolation, "a descriptor path must be [table], [schema, table] or [skein, schema, table], not %q", path)
}
