package statement

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
)

// resultSource produces the rows of a Query. The types of this file and cursorFetch implement it.
type resultSource interface {
	send(ctx context.Context, tx *txn.Transaction, e *Executor, q *Query, to coordinator.Sink) error
}

// plannedJobs are the plans of a SELECT, one for each parameter set. They run in order.
type plannedJobs []*coordinator.Job

func (plannedJobs) send(ctx context.Context, tx *txn.Transaction, e *Executor, q *Query, to coordinator.Sink) error {
	return runOrShare(ctx, tx, e, q, to)
}

// textColumns is the result of EXPLAIN or SHOW, which planning has already produced.
type textColumns [][]string

func (c textColumns) send(_ context.Context, _ *txn.Transaction, _ *Executor, _ *Query, to coordinator.Sink) error {
	b, err := batchutil.FromStrings(c...)
	if err != nil || len(c[0]) == 0 {
		return err
	}
	return to.Batch(b)
}

// analyzedStatements are the statements of an EXPLAIN ANALYZE, one for each parameter set. They run in order.
type analyzedStatements []analyzedStatement

type analyzedStatement struct {
	*bind.Explain
	set     []*planner.Literal // the parameters that were substituted
	isLater bool               // another set runs before it
}

func (a analyzedStatements) send(ctx context.Context, tx *txn.Transaction, e *Executor, q *Query, to coordinator.Sink) error {
	var lines []string
	for _, x := range a {
		more, err := explainAnalyze(ctx, tx, e, q.ID, q.stmt, x)
		if err != nil {
			return err
		}
		lines = append(lines, more...)
	}
	return textColumns{lines}.send(ctx, tx, e, q, to)
}

// returnedRows are the RETURNING rows of a statement that has run.
type returnedRows struct{ *dml.RowBuffer }

func (r returnedRows) InMemory() ([]*columnar.Batch, bool) { return r.Batches(), true }

func (r returnedRows) send(_ context.Context, _ *txn.Transaction, _ *Executor, _ *Query, to coordinator.Sink) error {
	return sendAll(r.Batches(), to.Batch)
}

// spooledRows are the rows that Complete has stored. Rows in memory can be fetched again, but once
// some are on disk, a fetch consumes them all.
type spooledRows struct{ *coordinator.Spool }

func (s spooledRows) send(ctx context.Context, _ *txn.Transaction, _ *Executor, _ *Query, to coordinator.Sink) error {
	if batches, all := s.InMemory(); all {
		return sendAll(batches, to.Batch)
	}
	for {
		b, err := s.Next(ctx)
		if err != nil || b == nil {
			return err
		}
		if err := to.Batch(b); err != nil {
			return err
		}
	}
}

func sendAll(batches []*columnar.Batch, emit coordinator.BatchFunc) error {
	for _, b := range batches {
		if err := emit(b); err != nil {
			return err
		}
	}
	return nil
}

// bufferedSource is a resultSource that holds the rows of a statement that has run.
type bufferedSource interface {
	InMemory() (_ []*columnar.Batch, all bool)
	Close()
}
