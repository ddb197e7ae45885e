package dml

import (
	"cmp"
	"context"
	"fmt"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/internal/exec/rowrules"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// RowChecker runs a bind.RowCheck. A nil RowChecker passes all rows.
type RowChecker struct {
	c     *change
	check *bind.RowCheck
	holds []*exec.Evaluator // by test; nil for a query
	rules *rowrules.Rules   // compiled by the first New
}

// checker returns the RowChecker of a check, which may be nil.
func (c *change) checker(check *bind.RowCheck) (*RowChecker, error) {
	if check == nil {
		return nil, nil
	}
	k := &RowChecker{c: c, check: check, holds: make([]*exec.Evaluator, len(check.Tests))}
	if check.ReadsTable() {
		c.w.DisablePresplit() // The tablets that a split makes cannot be read at the snapshot.
	}
	for i, test := range check.Tests {
		if test.Holds == nil {
			continue
		}
		var err error
		k.holds[i], err = exec.Compile(test.Holds, check.Rows.ArrowSchema())
		if err != nil {
			return nil, fmt.Errorf("compiling the policies of table %s: %w", check.Table.QualifiedName(), err)
		}
	}
	return k, nil
}

// IngestChecker returns the RowChecker for the rows that an ingest passes to a writer. The check may be nil.
func (e *Executor) IngestChecker(env txn.Env, w *tablewrite.Writer, check *bind.RowCheck) (*RowChecker, error) {
	if check == nil {
		return nil, nil
	}
	c := &change{executor: e, env: env, id: cluster.NewID(), w: w}
	if env.Tx != nil { // Outside a transaction, each batch reads at a new timestamp, because a stream may outlast the retained history.
		c.snapshot = c.readTimestamp()
	}
	return c.checker(check)
}

// New is Stored for rows whose generated columns are not computed yet.
func (k *RowChecker) New(ctx context.Context, rows *columnar.Batch) (err error) {
	if k == nil || rows.Rows() == 0 {
		return nil
	}
	if k.rules == nil {
		k.rules, err = rowrules.New(k.c.env.Context(ctx), k.check.Table, k.c.executor.budget)
		if err != nil {
			return err
		}
	}
	return k.rules.Generate(ctx, rows, func(rows *columnar.Batch) error { return k.Stored(ctx, rows) })
}

// Stored fails with 42501 if a row violates a policy. The first columns of the rows are the table's.
func (k *RowChecker) Stored(ctx context.Context, rows *columnar.Batch) error {
	if k == nil || rows.Rows() == 0 {
		return nil
	}
	rows = &columnar.Batch{Cols: rows.Cols[:len(k.check.Table.Columns)], Len: rows.Len, Sel: rows.Sel}
	for i, test := range k.check.Tests {
		var passed int
		var err error
		if test.Passing != nil {
			passed, err = k.query(ctx, test.Passing, rows)
		} else {
			passed, err = k.evaluate(ctx, k.holds[i], rows)
		}
		if err != nil && test.Broken {
			return sqlstate.ForAnyRow(err)
		}
		if err != nil {
			return err
		}
		if passed != rows.Rows() {
			return test.Violation
		}
	}
	return nil
}

// evaluate counts the rows for which a condition is true.
func (k *RowChecker) evaluate(ctx context.Context, holds *exec.Evaluator, rows *columnar.Batch) (passed int, err error) {
	err = exec.EvalInPieces(ctx, k.c.executor.budget, []*exec.Evaluator{holds}, rows, func(b *columnar.Batch) error {
		values, err := b.Cols[0].Flatten()
		if err != nil {
			return err
		}
		return batchutil.EachRow(b, func(row int) error {
			if !values.IsNull(row) && values.Data[row] != 0 {
				passed++
			}
			return nil
		})
	})
	return passed, err
}

// query counts the result of a query over some rows, at the statement's snapshot.
func (k *RowChecker) query(ctx context.Context, passing planner.Node, rows *columnar.Batch) (passed int, err error) {
	c, e := k.c, k.c.executor
	root, err := e.compiler.Optimize(ctx, k.c.env.State, passing)
	if err != nil {
		return 0, err
	}
	results := e.coordinator.NewResults(k.c.env.State)
	defer results.Close()
	if err := results.Add(k.check.Rows)(rows); err != nil {
		return 0, err
	}
	c.queries++
	count := func(b *columnar.Batch) error { passed += b.Rows(); return nil }
	job := &coordinator.Job{Root: root, Results: results, ForChange: true}
	err = e.coordinator.Run(ctx, k.c.env, fmt.Sprintf("%s-q%d", c.id, c.queries), job, coordinator.Sink{Batch: count, Snapshot: c.snapshot, Verify: e.compiler.Verifier(c.st)})
	return passed, err
}

// checked returns a function that passes new rows to next if they pass a check.
func (c *change) checked(ctx context.Context, check *bind.RowCheck, next func(context.Context, *columnar.Batch) error) coordinator.BatchFunc {
	k, err := c.checker(check)
	return func(rows *columnar.Batch) error {
		if err != nil {
			return err
		}
		if err := k.New(ctx, rows); err != nil {
			return err
		}
		return next(ctx, rows)
	}
}

// mergeChecker runs the checks of a MERGE.
type mergeChecker struct {
	inserted, updated, replaced, deleted *RowChecker
	storedAt                             int
}

func (c *change) mergeChecker(checks bind.MergeChecks) (m mergeChecker, err error) {
	m.storedAt = checks.StoredAt
	checker := func(check *bind.RowCheck) *RowChecker {
		k, failure := c.checker(check)
		err = cmp.Or(err, failure)
		return k
	}
	m.inserted, m.updated, m.replaced, m.deleted = checker(checks.Inserted), checker(checks.Updated), checker(checks.Replaced), checker(checks.Deleted)
	return m, err
}

// check takes rows of the statement's Source, and their selections by action.
func (m mergeChecker) check(ctx context.Context, rows *columnar.Batch, inserted, updated, deleted []int32) error {
	from := func(column int, sel []int32) *columnar.Batch {
		return &columnar.Batch{Cols: rows.Cols[column:], Len: rows.Len, Sel: sel}
	}
	if err := m.replaced.Stored(ctx, from(m.storedAt, updated)); err != nil {
		return err
	}
	if err := m.deleted.Stored(ctx, from(2, deleted)); err != nil {
		return err
	}
	if err := m.updated.New(ctx, from(2, updated)); err != nil {
		return err
	}
	return m.inserted.New(ctx, from(2, inserted))
}
