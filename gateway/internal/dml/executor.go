package dml

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/internal/exec/mem"
	"skein/planner"
)

// Config holds the dependencies of an Executor.
type Config struct {
	Cluster      *cluster.Client          // reaches the workers and the meta group
	Compiler     *compiler.Compiler       // optimizes source queries and rebinds statements
	Coordinator  *coordinator.Coordinator // runs queries
	Transactions *txn.Manager             // begins writes in transactions
	Writes       *tablewrite.Client       // begins writes outside them
	Budget       *exec.Budget             // accounts for RETURNING rows and ON CONFLICT expressions
	LogSpace     *mem.SpillSpace          // takes the data of NewLog
	RowsWritten  prometheus.Counter       // counts written rows
	Logger       *slog.Logger             // must not be nil
}

// Executor runs statements that change rows. It is safe for concurrent use.
type Executor struct {
	// Widen must be set before the first write. Its implementation needs an Executor itself.
	Widen WidenFunc

	logSpace    *mem.SpillSpace
	cluster     *cluster.Client
	compiler    *compiler.Compiler
	coordinator *coordinator.Coordinator
	txns        *txn.Manager
	writes      *tablewrite.Client
	budget      *exec.Budget
	rowsWritten prometheus.Counter
	log         *slog.Logger
}

// New returns an Executor.
func New(cfg Config) *Executor {
	return &Executor{
		cluster:     cfg.Cluster,
		compiler:    cfg.Compiler,
		coordinator: cfg.Coordinator,
		txns:        cfg.Transactions,
		writes:      cfg.Writes,
		budget:      cfg.Budget,
		logSpace:    cfg.LogSpace,
		rowsWritten: cfg.RowsWritten,
		log:         cfg.Logger,
	}
}

// Queries returns Query for one transaction, or for none if env.Tx is nil.
func (e *Executor) Queries(env txn.Env) constraint.QueryFunc {
	return func(ctx context.Context, root planner.Node, read constraint.Read, emit func(*columnar.Batch) error) error {
		return e.Query(ctx, env, root, read, emit)
	}
}

// Committed is Queries outside any transaction.
func (e *Executor) Committed(state stmtstate.State) constraint.QueryFunc {
	return e.Queries(txn.Env{State: state})
}

// Query optimizes and runs a query.
func (e *Executor) Query(ctx context.Context, env txn.Env, root planner.Node, read constraint.Read, emit func(*columnar.Batch) error) error {
	if read.Validation != nil {
		env.Tx = nil
	}
	optimized, err := e.compiler.Optimize(ctx, env.State, root)
	if err != nil {
		return err
	}
	to := coordinator.Sink{Batch: emit, Validation: read.Validation, Others: read.Others, CheckAt: read.At, Sought: read.Sought}
	return e.coordinator.Run(ctx, env, cluster.NewID(), &coordinator.Job{Root: optimized}, to)
}

// Request is one execution of a statement.
type Request struct {
	ID        string                // the statement id, from which the ids of its queries derive
	Statement *compiler.Statement   // the compiled statement
	Sets      [][]*planner.Literal  // the parameter sets; at least one
	Analysis  *coordinator.Analysis // collects measurements for EXPLAIN ANALYZE; may be nil
	Client    OpenRows              // starts the data of COPY FROM STDIN; nil for other statements
	// Counted makes each set count as a statement of its own, which fails unless it could also run alone at its turn. It
	// needs a transaction. After an error, the sets have left no locks and no gaps in sequences.
	Counted bool
	// LateSchema says that the client takes the schema of RETURNING from the result, or ignores that result.
	LateSchema bool
	// BindAnalyzed binds the statement again after it has widened a column. It must be set if Analysis is.
	BindAnalyzed func(context.Context, txn.Env) (*compiler.Statement, error)

	patchInterrupted bool            // an earlier attempt has ended with errPatchInterrupted
	upserts          *upsertAttempts // may be nil
}

// Result is the outcome of a statement.
type Result struct {
	// Rows is the number of affected rows.
	Rows int64
	// Counts has the affected rows of each set of a Counted request. Returning then has the rows in the order of the sets.
	Counts []int64
	// Returning holds the rows of a RETURNING clause, or is nil. The caller closes it.
	Returning *RowBuffer
	// Statement describes those rows if it is not nil. It differs from that of the request if that was bound again.
	Statement *compiler.Statement
}
