package dml

import (
	"context"
	"fmt"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/internal/rowrules"
	"skein/sql/bind"
)

// RowChecker runs a bind.RowCheck. A nil RowChecker passes all rows.
type RowChecker struct {
	c       *change
	check   *bind.RowCheck
	verdict []*exec.Evaluator // nil if the check is a query
	rules   *rowrules.Rules   // compiled by the first New
}

// checker returns the RowChecker of a check, which may be nil.
func (c *change) checker(check *bind.RowCheck) (*RowChecker, error) {
	if check == nil {
		return nil, nil
	}
	k := &RowChecker{c: c, check: check}
	if check.ReadsTable() {
		c.w.DisablePresplit() // The tablets that a split makes cannot be read at the snapshot.
	}
	if check.Verdict != nil {
		verdict, err := exec.Compile(check.Verdict, check.Rows.ArrowSchema())
		if err != nil {
			return nil, fmt.Errorf("compiling the policies of table %s: %w", check.Table.QualifiedName(), err)
		}
		k.verdict = append(k.verdict, verdict)
	}
	return k, nil
}

// IngestChecker returns the RowChecker for the rows that an ingest passes to a writer. The check may be nil.
func (e *Executor) IngestChecker(tx *txn.Transaction, w *tablewrite.Writer, check *bind.RowCheck) (*RowChecker, error) {
	if check == nil {
		return nil, nil
	}
	c := &change{executor: e, tx: tx, id: cluster.NewID(), w: w}
	if tx != nil { // Otherwise each batch reads the present, because a stream may outlast the history.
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
		if k.rules, err = rowrules.New(ctx, k.check.Table, k.c.executor.budget); err != nil {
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
	if k.verdict != nil {
		return exec.EvalInPieces(ctx, k.c.executor.budget, k.verdict, rows, k.judge)
	}
	return k.query(ctx, rows)
}

// query runs the policies' subqueries for some rows, at the statement's snapshot.
func (k *RowChecker) query(ctx context.Context, rows *columnar.Batch) error {
	c, e := k.c, k.c.executor
	root, err := e.compiler.Optimize(ctx, k.check.Query)
	if err != nil {
		return err
	}
	results := e.coordinator.NewResults(ctx)
	defer results.Close()
	if err := results.Add(k.check.Rows)(rows); err != nil {
		return err
	}
	c.queries++
	job := &coordinator.Job{Root: root, Results: results, ForChange: true}
	return e.coordinator.Run(ctx, c.tx, fmt.Sprintf("%s-q%d", c.id, c.queries), job, coordinator.Sink{Batch: k.judge, Snapshot: c.snapshot, Verify: e.compiler.Verifier(c.st)})
}

// judge returns the error for the first verdict that is not 0.
func (k *RowChecker) judge(b *columnar.Batch) error {
	flat, err := b.Cols[0].Flatten()
	if err != nil {
		return err
	}
	verdicts := columnar.Values[int64](flat)
	return batchutil.EachRow(b, func(row int) error {
		if verdicts[row] != 0 {
			return k.check.Violation(verdicts[row])
		}
		return nil
	})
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
	for k, check := range map[**RowChecker]*bind.RowCheck{&m.inserted: checks.Inserted, &m.updated: checks.Updated, &m.replaced: checks.Replaced, &m.deleted: checks.Deleted} {
		if *k, err = c.checker(check); err != nil {
			break
		}
	}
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
