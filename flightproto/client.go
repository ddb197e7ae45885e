package flightproto

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"skein/columnar"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/base/rawconn"
	"skein/planner"
	"skein/sqlstate"
)

// Transport settings shared by both ends of an internal connection.
const (
	maxGRPCMessage   = 256 << 20
	streamWindow     = 2 << 20
	connectionWindow = 16 << 20
	socketBuffer     = 128 << 10
	streamWorkers    = 32
	keepaliveEvery   = 60 * time.Second
	keepaliveTimeout = 20 * time.Second
	// minPingInterval is how often a peer may ping. gRPC closes the connection of one that
	// pings more often while it receives nothing, as during a paused ingest.
	minPingInterval = 100 * time.Millisecond
)

// ServerOptions are the gRPC options that a server of this protocol needs, so
// that the messages and keepalives of Conn are accepted.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(newCodec()),
		grpc.ChainStreamInterceptor(announceVersion),
		// Long-lived goroutines avoid growing a new stack for every call.
		grpc.NumStreamWorkers(streamWorkers),
		grpc.MaxRecvMsgSize(maxGRPCMessage),
		grpc.MaxSendMsgSize(maxGRPCMessage),
		grpc.InitialWindowSize(streamWindow),
		grpc.InitialConnWindowSize(connectionWindow),
		grpc.WriteBufferSize(socketBuffer),
		grpc.ReadBufferSize(socketBuffer),
		experimental.BufferPool(frames{}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPingInterval, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: keepaliveEvery, Timeout: keepaliveTimeout}),
	}
}

// Listener returns the listener on which a server of this protocol is cheapest.
func Listener(l net.Listener) net.Listener { return rawconn.Listener(l, keepaliveTimeout) }

func dialOptions() []grpc.DialOption {
	retry := backoff.DefaultConfig
	retry.BaseDelay, retry.MaxDelay = 50*time.Millisecond, 2*time.Second
	return []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxGRPCMessage), grpc.MaxCallSendMsgSize(maxGRPCMessage), grpc.ForceCodecV2(newCodec())),
		grpc.WithInitialWindowSize(streamWindow),
		grpc.WithInitialConnWindowSize(connectionWindow),
		grpc.WithWriteBufferSize(socketBuffer),
		grpc.WithReadBufferSize(socketBuffer),
		experimental.WithBufferPool(frames{}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveEvery, Timeout: keepaliveTimeout}),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: retry, MinConnectTimeout: 2 * time.Second}),
		grpc.WithNoProxy(),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			return rawconn.Dial(ctx, address, keepaliveTimeout)
		}),
	}
}

// Conn is a client of one worker. It is safe for concurrent use; its errors
// have been through FromStatus.
type Conn struct {
	address string
	client  flight.Client
	pulls   sessions
	fetches sessions
	local   LocalPuller // the worker if it is in this process

	inProcess *localConn // the connection to such a worker

	// These are nil for a worker in this process.
	check    *versionCheck
	liveness *liveness
}

// Dial returns a client of the worker at host:port. It connects on first use, and reconnects after a loss. The
// connection is plaintext unless opts, which follow the defaults, say otherwise. Calls to a worker of a non-adjacent
// compatibility version are not sent, and fail with 57P03. Calls to a worker that is unresponsive for HungAfter fail
// with 08006. Both errors have the reason Unavailable.
func Dial(address string, opts ...grpc.DialOption) (*Conn, error) {
	return dial(address, usualTimeout, opts)
}

func dial(address string, timeout func() time.Duration, opts []grpc.DialOption) (*Conn, error) {
	check := &versionCheck{address: address}
	conn, err := grpc.NewClient("passthrough:///"+address, append(append(dialOptions(), grpc.WithChainStreamInterceptor(check.intercept)), opts...)...)
	if err != nil {
		return nil, fmt.Errorf("dialing worker %s: %w", address, err)
	}
	check.conn = newLiveness(conn, address, timeout)
	c := &Conn{address: address, client: flight.NewClientFromConn(check.conn, nil), check: check, liveness: check.conn}
	c.fetches.keep = fetchSessionIdle
	return c, nil
}

// Address is the worker's host:port.
func (c *Conn) Address() string { return c.address }

// InProcess reports whether the worker runs in this process.
func (c *Conn) InProcess() bool { return c.inProcess != nil }

// Close ends the connection; calls under way fail.
func (c *Conn) Close() error {
	c.pulls.close()
	c.fetches.close()
	err := c.client.Close()
	if c.check != nil {
		c.check.close()
	}
	return err
}

// StartFragments registers fragments on the worker.
func (c *Conn) StartFragments(ctx context.Context, request *pb.StartRequest) (*pb.StartResponse, error) {
	response := &pb.StartResponse{}
	body, err := wire.Encode(request, wire.MaxPlanBytes)
	if err != nil {
		return response, err
	}
	return response, c.exchange(ctx, ActionStart, body, response)
}

// Cancel ends a query's fragments on the worker and returns how many there
// were. Cancelling an unknown query is no error. The authorization is for the query.
func (c *Conn) Cancel(ctx context.Context, queryID, reason string, authorization []byte) (int, error) {
	response := &pb.CancelResponse{}
	err := c.call(ctx, ActionCancel, &pb.CancelRequest{QueryId: queryID, Reason: reason, Authorization: authorization}, response)
	return int(response.GetFragments()), err
}

// CancelStatement ends the fragments of all queries of a statement, whichever
// gateway runs it, and returns how many there were; the worker refuses further
// ones. The authorization is for the statement's id.
func (c *Conn) CancelStatement(ctx context.Context, statement, reason string, authorization []byte) (int, error) {
	response := &pb.CancelResponse{}
	err := c.call(ctx, ActionCancel, &pb.CancelRequest{QueryId: statement, Reason: reason, Authorization: authorization, Statement: true}, response)
	return int(response.GetFragments()), err
}

// StatementOf returns the id of a query's statement. A query id is the statement's id with a suffix that begins with a
// dot, a hyphen or a plus.
func StatementOf(queryID string) string {
	if end := strings.IndexAny(queryID, ".-+"); end >= 0 {
		return queryID[:end]
	}
	return queryID
}

// Refill asks a fragment that has paused after a page of rows to send more.
func (c *Conn) Refill(ctx context.Context, request *pb.RefillRequest) error {
	return c.call(ctx, ActionRefill, request, &pb.RefillResponse{})
}

// Renew extends the lease of a fragment that has no reader yet. If the worker has dropped the fragment, the error says
// why.
func (c *Conn) Renew(ctx context.Context, request *pb.RenewRequest) error {
	return c.call(ctx, ActionRenew, request, &pb.RenewResponse{})
}

// Steal takes rows from a scan that is behind. After an error, the rows may have been taken.
func (c *Conn) Steal(ctx context.Context, request *pb.StealRequest) (*pb.StealResponse, error) {
	response := &pb.StealResponse{}
	return response, c.call(ctx, ActionSteal, request, response)
}

// Barrier asks a leader up to which log index its followers must apply, to be read at a timestamp.
func (c *Conn) Barrier(ctx context.Context, request *pb.BarrierRequest) (*pb.BarrierResponse, error) {
	response := &pb.BarrierResponse{}
	return response, c.call(ctx, ActionBarrier, request, response)
}

// SubjectBarrier is the subject of the envelopes that workers sign for ActionBarrier and ActionRevoke.
const SubjectBarrier = "barrier"

// BarrierIn is Barrier in a pull session, if the cluster's version allows that.
func (c *Conn) BarrierIn(ctx context.Context, cluster compat.Cluster, request *pb.BarrierRequest) (*pb.BarrierResponse, error) {
	if !cluster.Open(compat.ReadPromises) {
		return c.Barrier(ctx, request)
	}
	body, err := wire.Encode(request, wire.MaxMessageBytes)
	if err != nil {
		return nil, err
	}
	response := &pb.BarrierResponse{}
	if err := c.callIn(ctx, cluster, ActionBarrier, body, response); err != nil {
		return nil, err
	}
	return response, nil
}

// Revoke makes a follower stop reading a tablet under a promise.
func (c *Conn) Revoke(ctx context.Context, request *pb.RevokeRequest) (*pb.RevokeResponse, error) {
	response := &pb.RevokeResponse{}
	return response, c.call(ctx, ActionRevoke, request, response)
}

// Transact runs one step of a transaction on one participant. After an error with the reason Unavailable, the outcome
// is ambiguous. Steps are idempotent, so the caller may retry.
func (c *Conn) Transact(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	return c.TransactIn(ctx, compat.Cluster{}, request)
}

// TransactIn is Transact with the newest message that the cluster's version allows.
func (c *Conn) TransactIn(ctx context.Context, cluster compat.Cluster, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	action := ActionTransact
	if cluster.Open(compat.Rehearsal) {
		action = ActionTransactRehearsal
	}
	body, err := wire.Encode(request, wire.MaxMessageBytes)
	if err != nil {
		return nil, err
	}
	response := &pb.TransactResponse{}
	return response, c.markUnavailable(ctx, c.callIn(ctx, cluster, action, body, response))
}

// Status asks for the state of the worker and its tablets. The authorization is
// for SubjectStatus.
func (c *Conn) Status(ctx context.Context, authorization []byte) (*WorkerStatus, error) {
	raw, err := c.action(ctx, ActionStatus, authorization)
	if err != nil {
		return nil, err
	}
	status := &WorkerStatus{}
	if err := json.Unmarshal(raw, status); err != nil {
		return nil, fmt.Errorf("worker %s: reading its status: %w", c.address, err)
	}
	return status, nil
}

func (c *Conn) call(ctx context.Context, action string, request, response proto.Message) error {
	body, err := wire.Encode(request, wire.MaxMessageBytes)
	if err != nil {
		return err
	}
	return c.exchange(ctx, action, body, response)
}

// IsLost reports whether a call has failed because its worker is dead, hung or cut off. An error
// that the worker has sent does not count.
func IsLost(err error) bool { return wire.IsLost(err) }

// markUnavailable gives the reason Unavailable to an error that is not a refusal by the worker. The outcome is then
// ambiguous: the worker may have applied the request, and its response was lost or damaged. An error caused by the
// caller's context is unchanged.
func (c *Conn) markUnavailable(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil || wire.IsRefusal(err) || wire.ReasonOf(err) == wire.Unavailable {
		return err
	}
	return wire.WithReason(wire.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s sent no readable response: %w", c.address, err))
}

func (c *Conn) exchange(ctx context.Context, action string, body []byte, response proto.Message) error {
	raw, err := c.action(ctx, action, body)
	if err != nil {
		return err
	}
	return c.decodeResult(action, raw, response)
}

func (c *Conn) decodeResult(action string, raw []byte, response proto.Message) error {
	if err := wire.Decode(raw, response, wire.MaxMessageBytes); err != nil {
		return fmt.Errorf("worker %s: response to %s: %w", c.address, action, err)
	}
	return nil
}

// action runs a DoAction that answers with exactly one result.
func (c *Conn) action(ctx context.Context, action string, body []byte) ([]byte, error) {
	var answer []byte
	answered := false
	err := c.results(ctx, action, body, func(result []byte) error {
		if answered {
			return wire.Malformed("worker %s answered %s twice", c.address, action)
		}
		answer, answered = result, true
		return nil
	})
	if err == nil && !answered {
		err = wire.Malformed("worker %s did not answer %s", c.address, action)
	}
	return answer, err
}

// results runs a DoAction and passes each result to a callback, until that fails.
func (c *Conn) results(ctx context.Context, action string, body []byte, take func(result []byte) error) error {
	if c.inProcess != nil && runsOnCaller(action) {
		if err := c.inProcess.doAction(ctx, &flight.Action{Type: action, Body: body}, take); err != nil {
			return c.failed(err)
		}
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.client.DoAction(ctx, &flight.Action{Type: action, Body: body})
	if err != nil {
		return c.failed(err)
	}
	for {
		result, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return c.failed(err)
		}
		if err := take(result.GetBody()); err != nil {
			return err
		}
	}
}

// failed restores a worker's error from its status. It adds the worker's address to a transport error.
func (c *Conn) failed(err error) error {
	err = wire.FromStatus(err)
	var user *sqlstate.Error
	if errors.As(err, &user) && user.Code == sqlstate.ConnectionFailure && user.Detail == "" {
		user.Detail = "worker " + c.address
	}
	return err
}

// readFailed is failed for an error while reading rows, which may come from decoding damaged bytes.
func (c *Conn) readFailed(ctx context.Context, err error) error {
	_, transport := status.FromError(err)
	var user *sqlstate.Error
	if transport || ctx.Err() != nil || errors.As(err, &user) {
		return c.failed(err)
	}
	return wire.Malformed("worker %s sent rows that cannot be decoded: %v", c.address, err)
}

// Fetch pulls one exchange of a registered fragment. schema is what the plan says it sends, in public or physical
// types. ctx bounds the whole stream. The caller must call Close, which cancels the fragment if rows are left. The
// stream takes ownership of the ticket.
func (c *Conn) Fetch(ctx context.Context, ticket *pb.Ticket, schema *arrow.Schema) (*Stream, error) {
	ticket.Dictionaries, ticket.Packed = true, true
	get, cancel, err := c.get(ctx, ticket)
	if err != nil {
		return nil, err
	}
	return c.newStream(get, cancel, ticket, schema), nil
}

func (c *Conn) newStream(get exchangeStream, cancel context.CancelFunc, ticket *pb.Ticket, schema *arrow.Schema) *Stream {
	reader := NewBatchReader(get, PhysicalSchema(schema))
	reader.from.unpacks = true
	return &Stream{conn: c, cancel: cancel, get: get, ticket: ticket, reader: reader}
}

// FetchExchange is Fetch with the schema of an exchange. The stream fails before
// its first batch if the columns that arrive do not have the exchange's fingerprint.
func (c *Conn) FetchExchange(ctx context.Context, ticket *pb.Ticket, x *planner.Exchange) (*Stream, error) {
	s, err := c.Fetch(ctx, ticket, x.Schema)
	if err != nil {
		return nil, err
	}
	s.reader.expect = expectation{x.ID, x.Fingerprint}
	return s, nil
}

func (c *Conn) get(ctx context.Context, ticket *pb.Ticket) (flight.FlightService_DoGetClient, context.CancelFunc, error) {
	raw, err := wire.Encode(ticket, wire.MaxTicketBytes)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	get, err := c.client.DoGet(ctx, &flight.Ticket{Ticket: raw})
	if err != nil {
		cancel()
		return nil, nil, c.failed(err)
	}
	return get, cancel, nil
}

// exchangeStream has the messages of one exchange: a DoGet, or a turn in a fetch session.
type exchangeStream interface {
	flight.DataStreamReader
	Trailer() metadata.MD
}

// Stream is the consuming end of an exchange. It satisfies exec.Cursor.
type Stream struct {
	conn   *Conn
	cancel context.CancelFunc
	get    exchangeStream
	ticket *pb.Ticket
	reader *BatchReader
	over   bool // the end was read
}

// Schema returns the stream's schema, with physical types.
func (s *Stream) Schema() *arrow.Schema { return s.reader.Schema() }

// Next returns the next batch, which is valid until the next call. It returns nil at the end, but only if the end
// marker proves that the stream is complete. The stream ends when ctx does.
func (s *Stream) Next(ctx context.Context) (*columnar.Batch, error) {
	if s.Buffered() {
		return s.reader.slice(), nil
	}
	var batch *columnar.Batch
	err := withContext(ctx, s.cancel, func() (err error) {
		batch, err = s.reader.Next()
		return err
	})
	if err != nil {
		return nil, s.conn.readFailed(ctx, err)
	}
	if batch == nil && !s.over {
		if err := s.reader.from.came.check(s.conn.address, s.get.Trailer()); err != nil {
			return nil, err
		}
		s.over = true
	}
	return batch, nil
}

// Buffered reports whether the newest message has more rows, which Next returns without waiting.
func (s *Stream) Buffered() bool { return s.reader.buffered() }

// Clock is the worker's clock at the end of the stream, 0 before.
func (s *Stream) Clock() uint64 {
	if !s.over {
		return 0
	}
	return clockOf(s.get.Trailer())
}

// Unseen returns the bound in the newest message, or nil. With a bound, the worker waits for a Refill, and none of its
// unsent rows has a sort key below the bound.
func (s *Stream) Unseen() ([]byte, error) {
	raw := s.reader.Metadata()
	if len(raw) == 0 || s.over {
		return nil, nil
	}
	unseen := &pb.Unseen{}
	if err := wire.Decode(raw, unseen, wire.MaxTicketBytes); err != nil {
		return nil, fmt.Errorf("worker %s: bound of a top-k: %w", s.conn.address, err)
	}
	if len(unseen.GetBound()) == 0 {
		return nil, wire.Malformed("worker %s: the bound of a top-k is empty", s.conn.address)
	}
	return unseen.GetBound(), nil
}

// EncodeUnseen encodes a bound as app_metadata.
func EncodeUnseen(bound []byte) ([]byte, error) {
	return wire.Encode(&pb.Unseen{Bound: bound}, wire.MaxTicketBytes)
}

// envelope is the authorization for the stream's query.
func (s *Stream) envelope() []byte {
	if start := s.ticket.GetStart(); start != nil {
		return start.GetAuthorization()
	}
	return s.ticket.GetAuthorization()
}

// Refill asks the paused worker for at most rows more rows. They arrive on the stream.
func (s *Stream) Refill(ctx context.Context, rows int) error {
	return s.conn.Refill(ctx, &pb.RefillRequest{
		Authorization: s.envelope(),
		QueryId:       s.ticket.GetQueryId(), Fragment: s.ticket.GetFragment(), Exchange: s.ticket.GetExchange(), Rows: uint64(max(rows, 0)),
	})
}

// ReceivedBytes is the size of the messages received so far.
func (s *Stream) ReceivedBytes() int64 { return s.reader.ReceivedBytes() }

// Metadata is the app_metadata of the newest message.
func (s *Stream) Metadata() []byte { return s.reader.Metadata() }

// Close ends the stream and releases it. It may be called more than once.
func (s *Stream) Close() error {
	s.cancel()
	s.reader.Close()
	return nil
}

// Write opens a stream of rows to the tablets of a worker, in the table's column order, with
// the schema's types in public or physical form. Ctx bounds the whole stream.
// The caller ends it with Finish or Abort.
func (c *Conn) Write(ctx context.Context, header *pb.WriteHeader, schema *arrow.Schema) (*Writer, error) {
	raw, err := wire.Encode(header, wire.MaxMessageBytes)
	if err != nil {
		return nil, err
	}
	caller := ctx
	ctx, cancel := context.WithCancel(ctx)
	repeatable := new(atomic.Bool)
	put, err := c.client.DoPut(ctx, repeatableOption{repeatable: repeatable})
	if err != nil {
		cancel()
		return nil, c.failed(err)
	}
	descriptor := &flight.FlightDescriptor{Type: flight.DescriptorCMD, Cmd: raw}
	batches := NewBatchWriter(put, PhysicalSchema(schema), descriptor)
	batches.payloads.gives = c.local != nil
	return &Writer{conn: c, caller: caller, cancel: cancel, put: put, batches: batches, repeatable: repeatable}, nil
}

// Writer sends rows to a worker. It is used by one goroutine.
type Writer struct {
	conn    *Conn
	caller  context.Context // that the stream was opened with
	cancel  context.CancelFunc
	put     flight.FlightService_DoPutClient
	batches *BatchWriter

	repeatable *atomic.Bool
}

// Send sends the selected rows of a batch and keeps no reference to it. It blocks under backpressure from the worker.
// After an error, the caller must call Abort.
func (w *Writer) Send(b *columnar.Batch) error {
	if err := w.batches.Write(b); err != nil {
		return w.failed(err)
	}
	return nil
}

// Finish ends the stream and waits until its rows are staged or, with auto-commit, committed. It always releases the
// Writer. After an error with the reason Unavailable, the outcome is ambiguous.
func (w *Writer) Finish() (*pb.WriteResult, error) {
	defer w.cancel()
	if err := w.batches.Close(); err != nil {
		return nil, w.failed(err)
	}
	end, err := w.batches.payloads.sent.endOf()
	if err != nil {
		return nil, err
	}
	if err := w.put.Send(end); err != nil {
		return nil, w.failed(err)
	}
	if err := w.put.CloseSend(); err != nil {
		return nil, w.failed(err)
	}
	result, err := w.answer()
	return result, w.conn.markUnavailable(w.caller, err)
}

func (w *Writer) answer() (*pb.WriteResult, error) {
	answer, err := w.put.Recv()
	if err != nil {
		return nil, w.failed(err)
	}
	result := &pb.WriteResult{}
	if err := wire.Decode(answer.GetAppMetadata(), result, wire.MaxMessageBytes); err != nil {
		return nil, fmt.Errorf("worker %s: result of a write: %w", w.conn.address, err)
	}
	if _, err := w.put.Recv(); !errors.Is(err, io.EOF) {
		if err == nil {
			err = wire.Malformed("worker %s answered a write twice", w.conn.address)
		}
		return nil, w.failed(err)
	}
	return result, nil
}

// Abort breaks the stream off; the worker drops what it staged. Calling it
// after Finish does nothing.
func (w *Writer) Abort() { w.cancel() }

// failed finds out why the stream broke: gRPC reports a broken send as io.EOF
// and keeps the cause for the receiver.
func (w *Writer) failed(err error) error {
	if errors.Is(err, io.EOF) {
		for {
			if _, err = w.put.Recv(); err != nil {
				break
			}
		}
		if errors.Is(err, io.EOF) {
			err = wire.Malformed("worker %s ended a write early", w.conn.address)
		}
		err = w.conn.markUnavailable(w.caller, w.conn.failed(err))
		w.cancel()
		return err
	}
	w.cancel()
	return w.conn.failed(err)
}

// Pool keeps one Conn per address. It is safe for concurrent use.
type Pool struct {
	opts  []grpc.DialOption
	local map[string]*Local

	mu      sync.Mutex
	conns   map[string]*Conn
	timeout func() time.Duration
	closed  bool
}

// NewPool returns an empty pool; opts go to Dial.
func NewPool(opts ...grpc.DialOption) *Pool {
	return &Pool{opts: opts, conns: map[string]*Conn{}, timeout: usualTimeout}
}

// WithLocal has the pool call workers of this process, by address, and returns it.
func (p *Pool) WithLocal(workers map[string]*Local) *Pool {
	p.local = workers
	return p
}

// Conn returns the pool's connection to a worker. The pool owns it.
func (p *Pool) Conn(address string) (*Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, sqlstate.New(sqlstate.CannotConnectNow, "this node is shutting down")
	}
	if c, ok := p.conns[address]; ok {
		return c, nil
	}
	if local, ok := p.local[address]; ok {
		p.conns[address] = DialLocal(address, local)
		return p.conns[address], nil
	}
	c, err := dial(address, p.timeout, p.opts)
	if err != nil {
		return nil, err
	}
	p.conns[address] = c
	return c, nil
}

// Close closes all connections.
func (p *Pool) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	var errs []error
	for address, c := range p.conns {
		errs = append(errs, c.Close())
		delete(p.conns, address)
	}
	return errors.Join(errs...)
}
