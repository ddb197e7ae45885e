package dml

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"github.com/prometheus/client_golang/prometheus"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// Config holds the dependencies of an Executor.
type Config struct {
	Cluster      *cluster.Client          // reaches the workers and the meta group
	Compiler     *compiler.Compiler       // optimizes source queries and rebinds statements
	Coordinator  *coordinator.Coordinator // runs queries
	Transactions *txn.Manager             // writes rows
	Budget       *exec.Budget             // pays for RETURNING rows and ON CONFLICT expressions
	RowsWritten  prometheus.Counter       // counts committed rows
	Logger       *slog.Logger             // must not be nil
}

// Executor runs statements that change rows. It is safe for concurrent use.
type Executor struct {
	cluster     *cluster.Client
	compiler    *compiler.Compiler
	coordinator *coordinator.Coordinator
	txns        *txn.Manager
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
		budget:      cfg.Budget,
		rowsWritten: cfg.RowsWritten,
		log:         cfg.Logger,
	}
}

// Request is one execution of a statement.
type Request struct {
	ID        string                // the statement id, from which the ids of its queries derive
	Statement *compiler.Statement   // the compiled statement
	Sets      [][]*planner.Literal  // the parameter sets; at least one
	Analysis  *coordinator.Analysis // collects measurements for EXPLAIN ANALYZE; may be nil
}

const (
	// changeAttempts is how often a statement that changes rows is run before
	// the client is told that others were always faster.
	changeAttempts = 6
	// changePause is the first wait before another attempt; it doubles.
	changePause = 2 * time.Millisecond
)

// Result is the outcome of a statement.
type Result struct {
	// Rows is the number of affected rows.
	Rows int64
	// Returning holds the rows of a RETURNING clause, or is nil. The caller closes it.
	Returning *RowBuffer
}

// changeRows runs an INSERT, UPDATE or DELETE. It reads at one snapshot and
// writes in one transaction; when another transaction was faster with one of
// the rows, or the table has been altered, the statement is run again on what
// there is now.
func (e *Executor) changeRows(ctx context.Context, r Request, run attemptFunc) (Result, error) {
	id, st := r.ID, r.Statement
	for attempt := 1; ; attempt++ {
		r.Analysis.Reset()
		c := &change{executor: e, id: fmt.Sprintf("%s-%d", id, attempt), st: st, run: run, analysis: r.Analysis, memory: e.coordinator.MemoryLimit(ctx)}
		done, err := run(ctx, c, r.Sets)
		if err == nil {
			e.rowsWritten.Add(float64(done.Rows + c.uncounted))
			e.cluster.RequestStatus()
			return done, nil
		}
		if ctx.Err() != nil {
			return Result{}, retry.Cause(ctx, err)
		}
		if !retry.CanRerun(err, c.upserts) {
			err = e.cluster.ReportDropped(ctx, err, st.Target) // a rewrite allows another attempt
		}
		if attempt == changeAttempts || !retry.CanRerun(err, c.upserts) {
			return Result{}, err
		}
		e.log.Debug("a statement is run again", "query_id", id, "attempt", attempt, "err", err)
		if !retry.NeedsReplan(err) {
			retry.Sleep(ctx, retry.Jitter(changePause<<attempt))
			continue
		}
		if r.Analysis != nil { // the statement is bound with its parameters
			return Result{}, sqlstate.New(sqlstate.SerializationFailure, "a table was altered while EXPLAIN ANALYZE ran").
				WithHint("run it again")
		}
		if st, err = e.compiler.Rebind(ctx, st, attempt, err); err != nil {
			return Result{}, err
		}
	}
}

// change is one attempt of a statement that changes rows.
type change struct {
	executor *Executor
	id       string
	st       *compiler.Statement
	run      attemptFunc
	analysis *coordinator.Analysis
	// upserts says that a taken key may be the work of a transaction that was
	// not visible yet.
	upserts bool
	// affected are the keys that an upsert has written.
	affected map[string]bool
	queries  int
	snapshot uint64
	w        *txn.Writer
	result   *RowBuffer
	memory   int64 // bytes that the statement may hold
	removed  int64 // rows that were deleted and not replaced

	// These serve a data-modifying WITH.
	results   *coordinator.Results
	shared    tableChanges // of the current step's table
	uncounted int64        // changed rows minus the statement's row count
}

// attemptFunc runs one attempt of a statement with all its parameter sets.
type attemptFunc func(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error)

// inTurn runs the statement with one set of parameters after the other, each in
// a transaction of its own, so that later ones see what earlier ones did.
func (c *change) inTurn(ctx context.Context, sets [][]*planner.Literal) (Result, error) {
	all := Result{}
	for i, set := range sets {
		one, err := c.executor.changeRows(ctx, Request{
			ID: fmt.Sprintf("%s.%d", c.id, i+1), Statement: c.st, Sets: [][]*planner.Literal{set}, Analysis: c.analysis,
		}, c.run)
		if err != nil {
			all.Returning.Close()
			return Result{}, failedSet(err, i+1, len(sets))
		}
		all.Rows += one.Rows
		all.Returning = all.Returning.join(one.Returning)
	}
	return all, nil
}

// failedSet is the error of the nth of count parameter sets. Clients see only the
// sqlstate.Error of a chain, so its message has to name the committed sets.
func failedSet(err error, n, count int) error {
	if n == 1 {
		return retry.Partial(err)
	}
	told := sqlstate.New(sqlstate.CodeOf(err), "%w", err)
	if cause := (*sqlstate.Error)(nil); errors.As(err, &cause) {
		*told = *cause
	}
	told.Message += fmt.Sprintf(" (parameter set %d of %d; the earlier sets are committed)", n, count)
	return retry.Partial(told)
}

// together runs the statement for all sets in one transaction.
func (c *change) together(ctx context.Context, table *catalog.Table, sets [][]*planner.Literal, body func(context.Context, [][]*planner.Literal) error) (Result, error) {
	w, err := c.executor.txns.Begin(table)
	if err != nil {
		return Result{}, err
	}
	c.w, c.snapshot = w, c.executor.cluster.Now()
	w.Snapshot = c.snapshot
	if err := body(ctx, sets); err != nil {
		w.Abort()
		c.result.Close()
		return Result{}, err
	}
	rows, err := w.Commit(ctx)
	if err != nil {
		c.result.Close()
		return Result{}, err
	}
	return Result{Rows: rows, Returning: c.result}, nil
}

// eachSet runs f with the statement of each set.
func (c *change) eachSet(f func(context.Context, sql.Bound) error) func(context.Context, [][]*planner.Literal) error {
	return func(ctx context.Context, sets [][]*planner.Literal) error {
		for _, set := range sets {
			bound, err := c.st.Substitute(set)
			if err != nil {
				return err
			}
			if err := f(ctx, bound); err != nil {
				return err
			}
		}
		return nil
	}
}

// query runs a plan at the statement's snapshot.
func (c *change) query(ctx context.Context, root planner.Node, emit coordinator.BatchFunc) error {
	c.queries++
	optimized, err := c.executor.compiler.Optimize(ctx, root)
	if err != nil {
		return err
	}
	return c.executor.coordinator.Run(ctx, fmt.Sprintf("%s-q%d", c.id, c.queries), &coordinator.Job{Root: optimized, Results: c.results}, coordinator.Sink{Batch: emit, Snapshot: c.snapshot, Analysis: c.analysis})
}

// rowSet remembers rows, to take each only once. A nil one takes all.
type rowSet map[int64]*roaring64.Bitmap // row ids by tablet

// rowSet returns the rows that the statement has changed so far. It is nil if no row can
// be met twice.
func (c *change) rowSet(joined bool) rowSet {
	if c.shared.rows == nil && joined {
		return make(rowSet)
	}
	return c.shared.rows
}

// has reports whether the set has a row of two flat vectors, of tablets and of row ids.
func (s rowSet) has(location []*columnar.Vector, row int) bool {
	ids := s[columnar.Values[int64](location[0])[row]]
	return ids != nil && ids.Contains(uint64(columnar.Values[int64](location[1])[row]))
}

// first narrows a batch, whose first columns are tablets and row ids, to rows
// not met before.
func (s rowSet) first(b *columnar.Batch) (*columnar.Batch, error) {
	if s == nil {
		return b, nil
	}
	tablets, err := b.Cols[0].Flatten()
	if err != nil {
		return nil, err
	}
	ids, err := b.Cols[1].Flatten()
	if err != nil {
		return nil, err
	}
	of, id := columnar.Values[int64](tablets), columnar.Values[int64](ids)
	sel := make([]int32, 0, b.Rows())
	err = batchutil.EachRow(b, func(row int) error {
		met := s[of[row]]
		if met == nil {
			met = roaring64.New()
			s[of[row]] = met
		}
		if met.CheckedAdd(uint64(id[row])) {
			sel = append(sel, int32(row))
		}
		return nil
	})
	return &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sel}, err
}
