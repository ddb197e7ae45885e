package dml

import (
	"context"
	"fmt"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/lookup"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
)

// change is one attempt of a statement that changes rows.
type change struct {
	executor *Executor
	env      txn.Env // its transaction is the caller's or the statement's own
	id       string
	st       *compiler.Statement
	run      attemptFunc
	analysis *coordinator.Analysis
	// upserts is set if a duplicate key may come from a transaction that the snapshot does not include.
	upserts bool
	// fills says that the table is hidden. Its rows are committed at once, even in a transaction.
	fills bool
	// alone is set if the change is a whole statement with one parameter set.
	alone bool
	// patchInterrupted and counted are as in Request.
	patchInterrupted, counted bool
	attempts                  *upsertAttempts // may be nil
	// counts has the affected rows of each parameter set. It is nil unless the change is counted or runs a bind.InsertBatch.
	counts []int64
	// earlierSets and laterSets count the statement's parameter sets that run before and after those of this change.
	earlierSets, laterSets int
	// affected are the keys that an upsert has written.
	affected writtenKeys
	locking  planner.Node // the result of byKey
	queries  int
	snapshot uint64
	w        *tablewrite.Writer
	unlock   func() // releases the Write lock of a delegated write outside a transaction, or is nil
	result   *RowBuffer
	memory   int64 // bytes that the statement may hold
	removed  int64 // rows that were deleted and not replaced

	removals removals // of referenced keys
	depth    int      // how many ON UPDATE actions have led to this change

	journals map[catalog.TableID]*journal // of the tables that volatile functions read

	// These serve a data-modifying WITH.
	results   *coordinator.Results
	shared    tableChanges // of the current step's table
	uncounted int64        // changed rows minus the statement's row count
}

// attemptFunc runs one attempt of a statement with all its parameter sets.
type attemptFunc func(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error)

// begin returns the writer of a table.
func (c *change) begin(ctx context.Context, table *catalog.Table) (*tablewrite.Writer, error) {
	if c.fills {
		return c.executor.writes.Begin(table, tablewrite.Options{State: c.env.State})
	}
	return c.executor.txns.Begin(ctx, c.env, table)
}

// readTimestamp returns the snapshot of the statement's transaction, or a new one.
func (c *change) readTimestamp() uint64 {
	if c.env.Tx != nil {
		return c.env.Tx.Snapshot.At()
	}
	return c.executor.cluster.Clock.Now()
}

// runSets runs the statement for all parameter sets in one transaction.
func (c *change) runSets(ctx context.Context, table *catalog.Table, sets [][]*planner.Literal, body func(context.Context, [][]*planner.Literal) error) (Result, error) {
	w, err := c.begin(ctx, table)
	if err != nil {
		return Result{}, err
	}
	w.Yields = c.env.Tx == nil && !c.fills
	return c.writeWith(ctx, w, sets, body)
}

// writeWith is runSets with a writer that has already begun.
func (c *change) writeWith(ctx context.Context, w *tablewrite.Writer, sets [][]*planner.Literal, body func(context.Context, [][]*planner.Literal) error) (Result, error) {
	c.w, c.snapshot = w, c.readTimestamp()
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
			bound, err := c.st.Substitute(c.env.State, set)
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
	if c.analysis == nil && coordinator.NeedsNoPlan(root) {
		return c.queryOptimized(ctx, root, emit)
	}
	optimized, err := c.executor.compiler.Optimize(ctx, c.env.State, root)
	if err != nil {
		return err
	}
	return c.queryOptimized(ctx, optimized, emit)
}

func (c *change) queryOptimized(ctx context.Context, optimized planner.Node, emit coordinator.BatchFunc) error {
	if optimized == c.locking && c.env.Tx != nil {
		if ran, err := c.executor.coordinator.RunOnBuffered(ctx, c.env, lookup.Match(optimized, nil), emit); ran || err != nil {
			return err
		}
	}
	c.queries++
	return c.executor.coordinator.Run(ctx, c.env, fmt.Sprintf("%s-q%d", c.id, c.queries), &coordinator.Job{Root: optimized, Results: c.results, ForChange: true, LocksRow: optimized == c.locking}, coordinator.Sink{
		Batch: emit, Snapshot: c.snapshot, Analysis: c.analysis, Verify: c.executor.compiler.Verifier(c.st),
	})
}
