package statement

import (
	"context"
	"log/slog"
	"time"

	"skein/gateway/auth"
	"skein/gateway/internal/backend"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/define"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/matview"
	"skein/gateway/internal/procedure"
	"skein/gateway/internal/queryhistory"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/sharedrun"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/files/icebergrest"
	"skein/internal/files/store"
	"skein/planner"
)

// Config holds the dependencies of an Executor.
type Config struct {
	Cluster      *cluster.Client          // reaches the workers and the meta group
	Sessions     *sessionctx.Manager      // finds the session of a call
	Backends     *backend.Directory       // has the advisory locks, and reaches other sessions
	Compiler     *compiler.Compiler       // plans queries and resolves table names
	Coordinator  *coordinator.Coordinator // runs queries
	Registry     *coordinator.Registry    // lists the running statements
	History      *queryhistory.Recorder   // stores the finished statements
	Transactions *txn.Manager             // begins transactions
	DDL          *ddl.Executor            // changes table definitions
	DML          *dml.Executor            // changes rows
	Views        *matview.Refresher       // refreshes maintained views
	Procedures   *procedure.Executor      // runs CALL
	Auth         *auth.Authenticator      // hashes passwords
	Files        *store.Store             // receives the files of COPY TO
	Catalogs     *icebergrest.Catalogs    // receive the commits of COPY TO; may be nil
	Metrics      Metrics                  // counts statements and rows
	SlowAfter    time.Duration            // the duration from which a statement is logged as slow; 0 is never
	Logger       *slog.Logger             // must not be nil
	AuditLogger  *slog.Logger             // must not be nil
}

// Executor runs compiled statements through the dispatch table. It is safe for
// concurrent use.
type Executor struct {
	// state is zero in the Executor that New returns. Each statement gets a copy of the Executor that has its state.
	state stmtstate.State
	// enclosing is set for the statements of a routine.
	enclosing *enclosing

	cluster     *cluster.Client
	sessions    *sessionctx.Manager
	backends    *backend.Directory
	compiler    *compiler.Compiler
	coordinator *coordinator.Coordinator
	queries     *coordinator.Registry
	history     *queryhistory.Recorder
	txns        *txn.Manager
	ddl         *ddl.Executor
	dml         *dml.Executor
	definitions *define.Executor
	sequences   *sequence.Allocator
	procedures  *procedure.Executor
	files       *store.Store
	catalogs    *icebergrest.Catalogs
	identical   *sharedrun.Groups
	metrics     Metrics
	slowAfter   time.Duration
	log         *slog.Logger
	audit       *slog.Logger
}

// New returns an Executor.
func New(cfg Config) *Executor {
	sequences := sequence.New(cfg.Cluster, cfg.Sessions, cfg.Compiler)
	definitions := define.New(define.Config{
		Cluster: cfg.Cluster, Sessions: cfg.Sessions, Compiler: cfg.Compiler, Coordinator: cfg.Coordinator, Transactions: cfg.Transactions,
		DDL: cfg.DDL, DML: cfg.DML, Views: cfg.Views, Sequences: sequences, Auth: cfg.Auth,
	})
	cfg.DML.Widen = definitions.WidenColumn
	return &Executor{
		cluster: cfg.Cluster, sessions: cfg.Sessions, backends: cfg.Backends, compiler: cfg.Compiler, coordinator: cfg.Coordinator,
		queries: cfg.Registry, history: cfg.History, txns: cfg.Transactions, ddl: cfg.DDL, dml: cfg.DML,
		sequences: sequences, definitions: definitions, procedures: cfg.Procedures,
		files: cfg.Files, catalogs: cfg.Catalogs, identical: sharedrun.New(),
		metrics: cfg.Metrics, slowAfter: cfg.SlowAfter, log: cfg.Logger, audit: cfg.AuditLogger,
	}
}

// Definitions returns the part of an Executor that runs DDL.
func Definitions(e *Executor) *define.Executor { return e.definitions }

// withState returns a copy of an Executor for a statement, or for a part of one.
func withState(e *Executor, state stmtstate.State) *Executor {
	own := *e
	own.state = state
	return &own
}

// env returns the environment of the Executor's statement in a transaction, which may be nil.
func (e *Executor) env(tx *txn.Transaction) txn.Env { return txn.Env{State: e.state, Tx: tx} }

// Update runs a statement for its effect, and refuses a query without side effects. It adds the statement's notices to
// those of ctx. lateSchema is that of dml.Request.
func (e *Executor) Update(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal, lateSchema bool) (dml.Result, error) {
	if st.Script != nil {
		return e.updateScript(ctx, tx, st.Script)
	}
	if st.IsQuery && st.HasEffect {
		return dml.Result{}, discardRows(ctx, e, tx, st, args)
	}
	return e.update(ctx, tx, dml.Request{Statement: st, Sets: st.ParameterSets(args), LateSchema: lateSchema})
}

// update is Update for one statement. It assigns the id of the request.
func (e *Executor) update(ctx context.Context, tx *txn.Transaction, r dml.Request) (dml.Result, error) {
	st := r.Statement
	h, err := handlerOf(st.Bound.Statement)
	if err != nil {
		return dml.Result{}, err
	}
	notice.From(ctx).Add(st.Notices()...)
	var done dml.Result
	r.ID = cluster.NewID()
	err = e.track(ctx, tx, tracking{prepared: st.Prepared(), untimed: h.untimed()}, r.ID, h.metricKind(), st.ShownText(), &done.Rows, func(ctx context.Context, tx *txn.Transaction, e *Executor) (err error) {
		done, err = h.runUpdate(ctx, tx, e, r)
		return err
	})
	return done, err
}
