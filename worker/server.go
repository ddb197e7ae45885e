package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/cpusched"
	"skein/internal/proto/peercall"
	"skein/sqlstate"
	"skein/worker/internal/statuslog"
)

// Server is the Flight service of a worker. Register it on a gRPC server made
// with flightproto.ServerOptions; its methods are safe for concurrent use.
type Server struct {
	flight.BaseFlightServer

	cfg       Config
	auth      *authorizer
	callers   *callerCheck
	fragments *fragmentService
	writes    *writeService
	status    *statuslog.Log
	gateways  *peercall.Hub
	actions   []actionType
	surveys   chan struct{} // has an element for each running survey of a file, which bounds their buffers
	pool      *flightproto.Pool

	ctx    context.Context // ends with Close
	cancel context.CancelCauseFunc
	tasks  sync.WaitGroup // goroutines of the server itself

	closing chan struct{} // closed when Drain or Close is called

	mu     sync.Mutex
	calls  int           // RPCs under way
	idle   chan struct{} // closed when the last RPC leaves after closing began
	closed bool
}

// New returns a running server; the caller ends it with Close.
func New(cfg Config) (*Server, error) {
	if cfg.Node == nil {
		return nil, errors.New("worker needs a consensus node")
	}
	cfg = cfg.withDefaults()
	ctx, cancel := context.WithCancelCause(context.Background())
	s := &Server{
		cfg:      cfg,
		surveys:  make(chan struct{}, cfg.Parallelism+2),
		status:   statuslog.New(),
		gateways: peercall.NewHub(),
		auth:     &authorizer{authority: cfg.Authority, node: cfg.Node},
		pool:     flightproto.NewPool(cfg.DialOptions...),
		ctx:      ctx,
		cancel:   cancel,
		idle:     make(chan struct{}),
		closing:  make(chan struct{}),
	}
	env := serviceEnv{
		node: cfg.Node, replicas: &localReplicas{node: cfg.Node, wait: cfg.MetadataWait}, auth: s.auth, pool: s.pool,
		log: cfg.Logger.With("component", "worker", "node", cfg.Node.ID()), now: cfg.Now, ctx: ctx, tasks: &s.tasks, cpu: cfg.Scheduler,
	}
	s.callers = &callerCheck{node: cfg.Node, log: env.log}
	env.callers = s.callers
	s.writes = newWriteService(env, &cfg)
	s.fragments = newFragmentService(env, &cfg, s.writes.resolver)
	s.actions = s.actionTypes()
	if err := registerMetrics(cfg.Registerer, s.fragments, s.writes); err != nil {
		cancel(err)
		return nil, err
	}
	if node, ok := cfg.Node.(realNode); ok {
		consensus.ChecksOf(node.node).Connect(s.sendConsistency)
		s.tasks.Go((&pinger{env, consensus.VitalsOf(node.node), time.Now()}).run)
	}
	s.tasks.Go(s.fragments.sweepLeases)
	s.tasks.Go(s.writes.resolver.run)
	s.tasks.Go(releaser{s.writes}.run)
	return s, nil
}

// Register puts the service on a gRPC server.
func (s *Server) Register(g *grpc.Server) { flight.RegisterFlightServiceServer(g, s) }

// enter registers an RPC, unless the server is closing.
func (s *Server) enter() (leave func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errShuttingDown()
	}
	s.calls++
	return s.leave, nil
}

func (s *Server) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls--
	if s.closed && s.calls == 0 {
		close(s.idle)
	}
}

// enterNew is enter for a request that starts new work, which a draining worker refuses.
func (s *Server) enterNew() (leave func(), err error) {
	if s.draining() {
		return nil, errShuttingDown()
	}
	return s.enter()
}

func (s *Server) draining() bool {
	select {
	case <-s.closing:
		return true
	default:
		return false
	}
}

// announceEnd ends idle pull sessions and metadata watches, which makes gateways move to other workers. s.mu must be
// held.
func (s *Server) announceEnd() {
	if !s.draining() {
		close(s.closing)
	}
}

// Drain refuses new queries and writes, so that gateways turn to other workers,
// and returns when those under way have ended or ctx does. Their streams and
// transactions are served until Close.
func (s *Server) Drain(ctx context.Context) {
	s.mu.Lock()
	s.announceEnd()
	s.mu.Unlock()
	s.fragments.registry.shut(nil)
	busy := func() bool {
		_, fragments := s.fragments.registry.size()
		s.mu.Lock()
		defer s.mu.Unlock()
		return fragments > 0 || s.calls > 0 || s.fragments.reads.holdsPromises()
	}
	for poll := newPoll(time.Millisecond, 50*time.Millisecond); busy(); {
		if !poll.wait(ctx) {
			return
		}
	}
}

// Close refuses new requests, lets those under way finish until ctx ends, then
// cancels them, and waits for all goroutines. The node stays open.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.announceEnd()
	if s.calls == 0 {
		close(s.idle)
	}
	s.mu.Unlock()
	s.fragments.registry.shut(nil)
	var late error
	select {
	case <-s.idle:
		s.writes.committing.settle(ctx)
	case <-ctx.Done():
		late = fmt.Errorf("draining the worker: %w", ctx.Err())
	}
	s.fragments.registry.shut(errShuttingDown())
	s.cancel(errShuttingDown())
	<-s.idle
	s.tasks.Wait()
	return errors.Join(late, s.pool.Close())
}

// serviceEnv holds the dependencies that the fragment and write services share.
type serviceEnv struct {
	node     Node
	replicas *localReplicas
	auth     *authorizer
	callers  *callerCheck
	pool     *flightproto.Pool // connections to other workers
	cpu      *cpusched.Scheduler
	log      *slog.Logger
	now      func() time.Time
	ctx      context.Context // ends when the server closes
	tasks    *sync.WaitGroup // goroutines that Close waits for
}

// conn returns the connection to another worker.
func (e *serviceEnv) conn(id catalog.NodeID) (*flightproto.Conn, error) {
	node, ok := e.node.Metadata().Node(id)
	if !ok || node.FlightAddress == "" {
		return nil, flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %d has no known address", id))
	}
	return e.pool.Conn(node.FlightAddress)
}

// bound returns a context that ends when ctx ends or the server closes.
func (s *Server) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	bounded, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(s.ctx, func() { cancel(context.Cause(s.ctx)) })
	return bounded, func() {
		stop()
		cancel(nil)
	}
}

// untilDrain returns a context that ends when ctx ends or the server begins to drain, for calls that a stop must not wait for.
func (s *Server) untilDrain(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	s.tasks.Go(func() {
		select {
		case <-s.closing:
			stop(errShuttingDown())
		case <-ctx.Done():
		}
	})
	return ctx, func() { stop(nil) }
}
