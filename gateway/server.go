package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"skein/catalog"
	"skein/exec"
	"skein/flightproto"
	"skein/gateway/auth"
	"skein/gateway/internal/activity"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/backend"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/expiry"
	"skein/gateway/internal/feed"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/flightserver"
	"skein/gateway/internal/ingest"
	"skein/gateway/internal/matview"
	"skein/gateway/internal/pgserver"
	"skein/gateway/internal/presence"
	"skein/gateway/internal/procedure"
	"skein/gateway/internal/queryhistory"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/statement"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/twophase"
	"skein/gateway/internal/txn"
	"skein/gateway/internal/viewschedule"
	"skein/gateway/session"
	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/exec/mem"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sql/parse"
)

// Server is one gateway. It keeps no state that must survive it.
type Server struct {
	cfg      Config
	pool     *flightproto.Pool
	cluster  *cluster.Client
	budget   *exec.Budget
	activity *activity.Recorder
	ended    *activity.Transactions
	ledger   *admission.Ledger
	queries  *coordinator.Registry
	coord    *coordinator.Coordinator
	sessions *sessionctx.Manager
	backends *backend.Directory
	commits  *twophase.Client
	checker  *constraint.Checker
	writes   *tablewrite.Client
	txns     *txn.Manager
	compiler *compiler.Compiler
	views    *matview.Refresher
	expiry   *expiry.Driver
	schedule *viewschedule.Scheduler
	history  *queryhistory.Recorder
	auth     *auth.Authenticator
	engine   *engine.Engine
	service  *flightserver.Service
	postgres *pgserver.Server

	// background tracks the session sweeper and the tasks that outlive their statement, such as cancel and abort
	// requests in flight to workers.
	background sync.WaitGroup
	stop       context.CancelFunc // tells the background tasks to end
}

// New starts a gateway that watches the cluster's metadata. It does not wait for the cluster to be reachable; see
// Ready.
func New(cfg Config) (*Server, error) {
	cfg.setDefaults()
	if len(cfg.Workers) == 0 {
		return nil, fmt.Errorf("a gateway needs the address of at least one worker")
	}
	life, stop := context.WithCancel(context.Background())
	g := &Server{
		cfg:     cfg,
		pool:    flightproto.NewPool(cfg.DialOptions...).WithLocal(cfg.Local),
		budget:  exec.NewBudget("gateway", cfg.Memory, cfg.ProcessMemory),
		queries: coordinator.NewRegistry(cfg.MaxStatements),
		stop:    stop,
	}
	g.ledger = admission.NewLedger(cfg.Admission.limits(func() int { return len(g.cluster.Current().Meta.Nodes) }))
	var self metastore.GatewayInfo
	if id := cluster.NewID(); !cfg.Alone || len(cfg.Local) == 0 { // In skein dev, the worker's record also represents the gateway.
		self = metastore.GatewayInfo{ID: id, Address: cmp.Or(cfg.Address, id), Build: cfg.Version, Compatibility: compat.Version}
	}
	g.cluster = cluster.New(cluster.Config{
		Seeds: cfg.Workers, Pool: g.pool, Secret: cfg.ClusterSecret, WorkerLease: cfg.WorkerLease, HungAfter: cfg.hungAfter,
		Identify: cfg.Identify, Now: cfg.now, Alone: cfg.Alone, LocalMeta: cfg.LocalMeta, LocalClock: cfg.LocalClock, Wall: cfg.Wall,
		Self: self, Logger: cfg.Logger,
	})
	g.commits, g.checker = twophase.New(g.cluster, cfg.Logger), &constraint.Checker{Cluster: g.cluster}
	g.writes = tablewrite.New(tablewrite.Config{
		Cluster: g.cluster, Commits: g.commits, Checker: g.checker, Budget: g.budget, Background: &g.background, Logger: cfg.Logger,
		Copies: exec.NewBudget("copies of streamed rows", max(cfg.Memory/4, 1), g.budget), SpillDir: cfg.SpillDir, SpillLimit: cfg.SpillLimit,
	})
	g.txns = txn.New(txn.Config{Cluster: g.cluster, Commits: g.commits, Writes: g.writes, Budget: g.budget, Background: &g.background, Logger: cfg.Logger})
	g.sessions = sessionctx.New(life, sessionctx.Config{
		Cluster: g.cluster, Transactions: g.txns, Logger: cfg.Logger, AuditLogger: cfg.AuditLogger,
		HoldsLocks: func(s *session.Session) bool { return g.backends.HoldsLocks(s) },
		Disconnect: func(s *session.Session, cause error) { g.backends.Disconnect(s, cause) },
		Store: session.Config{
			Limit: cfg.MaxSessions, Idle: cfg.SessionIdle, Defaults: cfg.sessionDefaults(),
			Ended: func(ended *session.Session) {
				g.service.ReleaseSession(ended)
				g.backends.Ended(ended)
			},
		},
	})
	g.backends = backend.New(life, backend.Config{
		Cluster: g.cluster, Sessions: g.sessions, Transactions: g.txns, Registry: g.queries, Background: &g.background, Logger: cfg.Logger,
		Schedules: func() []system.ViewSchedule { return g.schedule.Schedules() },
	})
	if err := g.assemble(life); err != nil {
		return nil, errors.Join(err, g.Close(context.Background()))
	}
	g.cluster.Start() // last, because DialOptions may need the Server for NodeAt
	g.background.Go(parse.WarmUp)
	g.background.Go(func() { g.sessions.Run(life) })
	g.background.Go(func() { g.txns.Run(life) })
	g.background.Go(func() { g.expiry.Run(life) })
	g.background.Go(func() { g.schedule.Run(life) })
	g.background.Go(func() { g.history.Run(life) })
	return g, nil
}

// assemble builds the stages of a statement, from the transactions and the
// coordinator up to the Flight service.
func (g *Server) assemble(life context.Context) (err error) {
	cfg, log, m := &g.cfg, g.cfg.Logger, newMetrics()
	signOn, err := g.startSignOn(life)
	if err != nil {
		return fmt.Errorf("preparing single sign-on: %w", err)
	}
	g.auth, err = auth.New(auth.Config{
		Directory: usersDirectory{g.cluster}, Logger: log, AuditLogger: cfg.AuditLogger, TokenLife: cfg.TokenLife, SignOn: signOn,
		Counted: func(result string) { m.logins.WithLabelValues(result).Inc() },
	})
	if err != nil {
		return fmt.Errorf("preparing for logins: %w", err)
	}
	txns := g.txns
	coord := coordinator.New(life, coordinator.Config{
		Cluster: g.cluster, Ledger: g.ledger, Registry: g.queries, Planner: cfg.planning(), Logger: log,
		SystemTables: g.systemTables,
		Budget:       g.budget, QueryMemory: cfg.QueryMemory, SpillDir: cfg.SpillDir, Files: cfg.Files,
		StartTimeout: cfg.StartTimeout, FragmentLease: cfg.FragmentLease, FirstRowsWait: cfg.startTimeout,
		DirectLife: cfg.DirectLife, ClosedWorkers: cfg.ClosedWorkers,
		AdmissionWait: m.admission, Background: &g.background,
	})
	g.coord, coord.CancelOnGateways = coord, g.backends.CancelStatement
	files := fileset.NewResolver(cfg.Files, cfg.Memory)
	files.Surveyors = cluster.Surveyors{Client: g.cluster}
	files.Formats["iceberg"] = cfg.Catalogs.Open
	g.compiler = compiler.New(compiler.Config{
		Cluster: g.cluster, Sessions: g.sessions, Coordinator: coord, Registry: g.queries,
		Describe: statement.Describe, Files: files, Catalogs: cfg.Catalogs, CacheBytes: cfg.PlanMemory,
	})
	tables := ddl.New(ddl.Config{Cluster: g.cluster, Transactions: txns, Commits: g.commits, Logger: log})
	rows := dml.New(dml.Config{
		Cluster: g.cluster, Compiler: g.compiler, Coordinator: coord, Transactions: txns, Writes: g.writes,
		Budget: g.budget, LogSpace: mem.NewSpillSpace(cfg.SpillDir, cfg.SpillLimit, g.budget, nil), RowsWritten: m.rowsWrote, Logger: log,
	})
	g.checker.Lock, txns.Exclusively = txns.LockKeys, tables.Exclusively
	g.checker.Queries, txns.Queries, txns.Redact = rows.Committed, rows.Queries, g.sessions.Redact
	g.views = matview.New(matview.Config{Cluster: g.cluster, Compiler: g.compiler, Coordinator: coord, Transactions: txns, DDL: tables, DML: rows})
	g.expiry = expiry.New(expiry.Config{
		Cluster: g.cluster, Transactions: txns, Query: rows.Committed(stmtstate.None), Rows: m.expired, Passes: m.passes, Logger: log,
		Needed: g.views.NeededRows, Boundaries: g.views.Boundaries,
	})
	g.history = queryhistory.New(queryhistory.Config{Cluster: g.cluster, Writes: g.writes, Logger: log})
	loader := ingest.New(ingest.Config{
		Cluster: g.cluster, Sessions: g.sessions, Compiler: g.compiler, DDL: tables, DML: rows, Transactions: txns,
		RowsWritten: m.rowsWrote, AuditLogger: cfg.AuditLogger,
	})
	g.activity, g.ended = activity.NewRecorder(time.Now()), activity.NewTransactions(walltime.Now())
	executor := statement.New(statement.Config{
		Cluster: g.cluster, Sessions: g.sessions, Compiler: g.compiler, Coordinator: coord, Registry: g.queries, Backends: g.backends,
		History: g.history, Transactions: txns, DDL: tables, DML: rows, Procedures: procedure.New(g.cluster, coord, txns), Auth: g.auth, Files: cfg.Files,
		Metrics: statement.Metrics{Statements: m.statements, Duration: m.duration, Slow: m.slow, RowsSent: m.rowsSent, Shared: m.shared, Activity: g.activity, Ended: g.ended},
		Views:   g.views, Catalogs: cfg.Catalogs, SlowAfter: cfg.SlowStatement, Logger: log, AuditLogger: cfg.AuditLogger,
	})
	g.compiler.Searcher, g.views.Retype = executor.Search, statement.Definitions(executor).RetypeView
	g.schedule = viewschedule.New(viewschedule.Config{
		Cluster: g.cluster, Sessions: g.sessions, Views: g.views, Backends: g.backends, AsStatement: executor.Search, AsRecorded: executor.RunScheduled, Logger: log,
	})
	g.engine = engine.New(engine.Config{
		Auth: g.auth, Authenticate: cfg.Authenticate, Cluster: g.cluster, Sessions: g.sessions, Transactions: txns,
		Compiler: g.compiler, Executor: executor, Loader: loader, Coordinator: coord, Backends: g.backends, Texts: admission.NewTexts(cfg.Memory),
	})
	feeds := feed.New(feed.Config{
		Cluster: g.cluster, Compiler: g.compiler, Executor: executor, Background: &g.background,
		MaxStreams: cfg.MaxStatements, StallLimit: time.Minute,
	})
	g.service = flightserver.New(flightserver.Config{
		Engine: g.engine, Feeds: feeds, Cluster: g.cluster, Sessions: g.sessions, Coordinator: coord, Registry: g.queries, Background: &g.background,
		Catalogs: cfg.Catalogs, Logger: log,
		Version: cfg.Version, SignOn: g.auth.SignOnInfo(), QueryMemory: cfg.QueryMemory,
		MaxStatements: cfg.MaxStatements, MaxHandles: cfg.MaxHandles, MaxPrepared: cfg.MaxPrepared, HandleTTL: cfg.HandleTTL,
	})
	g.postgres = g.newPostgres()
	if err := m.register(cfg.Registerer, g); err != nil {
		return fmt.Errorf("registering the gateway's metrics: %w", err)
	}
	return nil
}

// Register adds the Flight service to a gRPC server made with ServerOptions.
func (g *Server) Register(s *grpc.Server) { g.service.Register(s) }

// ServerOptions are the gRPC options that the Flight service needs.
func ServerOptions() []grpc.ServerOption {
	return flightproto.ServerOptions()
}

// ConnectionOptions returns the gRPC options by which the gateway notices that a client has gone. They follow ServerOptions,
// and take the place of grpc.Creds(transport).
func (g *Server) ConnectionOptions(transport credentials.TransportCredentials) []grpc.ServerOption {
	return presence.ServerOptions(transport, g.cfg.DisconnectGrace)
}

// AuthOptions returns the gRPC options that authenticate clients. There are none without authentication.
func (g *Server) AuthOptions() []grpc.ServerOption {
	if !g.cfg.Authenticate {
		return nil
	}
	return g.auth.ServerOptions()
}

// Ready returns nil once the gateway has the cluster's metadata and the workers respond. Otherwise it returns the
// reason.
func (g *Server) Ready() error { return cmp.Or(g.cluster.Ready(), g.cluster.Monitor.Withdrawal()) }

// Time returns the cluster's time of day. Until the gateway knows that, it returns its machine's time and false.
func (g *Server) Time() (_ time.Time, known bool) { return g.cluster.Clock.Agreed() }

// Compatibility returns the cluster's version according to the gateway's cached metadata.
func (g *Server) Compatibility() compat.Cluster { return g.cluster.Current().Meta.Compatibility }

// Refused returns a channel that is closed when the cluster refuses this gateway's version.
func (g *Server) Refused() <-chan struct{} { return g.cluster.Admitted().Done() }

// Refusal returns why the channel of Refused was closed, or nil while it is open.
func (g *Server) Refusal() error { return context.Cause(g.cluster.Admitted()) }

// NodeAt returns the worker that the metadata lists at a Flight address, by the id in its certificate, or 0.
func (g *Server) NodeAt(address string) catalog.NodeID {
	return metastore.ConfiguredIDAt(g.cluster.Current().Meta, address)
}

// Buckets returns the locations at which the workers keep cold rows.
func (g *Server) Buckets() []string { return membership.Buckets(g.cluster.Current().Meta.Nodes) }

// Drain refuses new transactions, and waits for the open ones until ctx ends. Call it before the
// gRPC server stops.
func (g *Server) Drain(ctx context.Context) { g.service.Drain(ctx) }

// Close cancels running statements, writes the query history, waits for background tasks until ctx ends, and closes the
// connections to workers. Stop the gRPC server first.
func (g *Server) Close(ctx context.Context) error {
	for _, q := range g.queries.List() {
		g.queries.Cancel(q.ID)
	}
	done := make(chan struct{})
	g.stop()
	go func() {
		if g.history != nil {
			g.history.Flush(ctx)
		}
		g.background.Wait()
		g.sessions.Close(ctx)
		g.cluster.Close()
		close(done)
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = fmt.Errorf("closing the gateway: %w", ctx.Err())
	}
	if perr := g.pool.Close(); err == nil && perr != nil {
		err = fmt.Errorf("closing connections to workers: %w", perr)
	}
	<-done // bounded: every background task has a timeout of its own
	return err
}
