package dml

import (
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
)

// With runs a statement whose WITH clause changes rows, or whose subqueries lock rows.
func (e *Executor) With(ctx context.Context, env txn.Env, r Request) (Result, error) {
	return e.changeRows(ctx, env, r, attemptWith)
}

// tableChanges is what the steps of one statement have done to a table.
type tableChanges struct {
	rows rowSet      // stored rows that were updated or deleted
	keys writtenKeys // that were written; nil unless a step has ON CONFLICT
}

func attemptWith(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
	bound, err := c.st.Substitute(c.env.State, sets[0])
	if err != nil {
		return Result{}, err
	}
	c.snapshot, c.results = c.readTimestamp(), c.executor.coordinator.NewResults(c.env.State)
	defer c.results.Close()
	return c.commitSteps(ctx, bound.(*bind.ModifyingWith), c.runStep, nil)
}

// stepFunc runs a step that changes rows, with the writer of its table.
type stepFunc func(context.Context, sql.Bound) error

// commitSteps runs all steps, and commits them if verify, which may be nil, then succeeds.
func (c *change) commitSteps(ctx context.Context, b *bind.ModifyingWith, run stepFunc, verify func(context.Context) error) (Result, error) {
	group, result := c.executor.txns.BeginGroup(ctx, c.env, c.snapshot), c.newRowBuffer()
	rows, err := c.runSteps(ctx, b, run, group, result)
	if group.Large() { // The upsert need not be the last step.
		c.attempts.markStaged()
	}
	if err == nil && verify != nil {
		err = verify(ctx)
	}
	if err == nil {
		err = group.Commit(ctx)
	} else {
		group.Abort()
	}
	if err != nil {
		result.Close()
		return Result{}, err
	}
	return Result{Rows: rows, Returning: result}, nil
}

// runSteps runs all steps. It returns the row count of the main one, whose result rows it
// adds to result.
func (c *change) runSteps(ctx context.Context, b *bind.ModifyingWith, run stepFunc, group *tablewrite.Group,
	result *RowBuffer) (rows int64, err error) {
	changes := changesOf(b.Steps)
	for i, step := range b.Steps {
		emit := func(*columnar.Batch) error { return nil }
		if i == b.Main {
			emit = result.keep
		} else if step.Rows != nil {
			emit = c.results.Add(step.Rows)
		}
		table, returning := step.Target()
		if table == nil {
			if lock, ok := step.Statement.(*bind.LockRows); ok {
				err = c.executor.cluster.ReportDropped(ctx, c.lockRows(ctx, lock, emit), lock.Table)
			} else {
				err = c.query(ctx, step.Statement.(*bind.Query).Node, emit)
			}
			if err != nil {
				return 0, err
			}
			rows = result.rows
			continue
		}
		w, err := group.Writer(table)
		if err != nil {
			return 0, err // c.w must not become nil, because the error handling of an earlier upsert reads it.
		}
		c.w = w
		c.w.Yields, c.shared, c.result = c.env.Tx == nil, changes[table.ID], nil
		if returning != nil {
			c.result = &RowBuffer{budget: c.executor.budget, emit: emit}
		}
		before := c.w.Written() + c.removed
		if err := run(ctx, step.Statement); err != nil {
			return 0, c.executor.cluster.ReportDropped(ctx, inStep(err, table), table)
		}
		changed := c.w.Written() + c.removed - before
		c.uncounted += changed
		if i == b.Main {
			rows = changed
		}
	}
	c.uncounted -= rows
	return rows, nil
}

func changesOf(steps []bind.Step) map[catalog.TableID]tableChanges {
	all := map[catalog.TableID]tableChanges{}
	for _, step := range steps {
		table, _ := step.Target()
		if table == nil {
			continue
		}
		changes := tableChanges{rows: rowSet{}, keys: all[table.ID].keys}
		if b, ok := step.Statement.(*sql.Insert); ok && canConflict(b) {
			changes.keys = writtenKeys{}
		}
		all[table.ID] = changes
	}
	return all
}

func (c *change) runStep(ctx context.Context, bound sql.Bound) error {
	switch b := bound.(type) {
	case *sql.Insert:
		return c.insertStep(ctx, b)
	case *sql.Update:
		return c.updateRows(ctx, b)
	case *sql.Delete:
		return c.deleteRows(ctx, b)
	}
	return c.mergeRows(ctx, bound)
}

// insertStep runs an INSERT. ON CONFLICT always looks its keys up, because a conflict
// mode of the writer would also apply to the rows of other steps.
func (c *change) insertStep(ctx context.Context, b *sql.Insert) error {
	if err := c.returning(b.Returning, tableFields(b.Table)); err != nil {
		return err
	}
	if !canConflict(b) {
		return c.query(ctx, b.Source, c.checked(ctx, b.Check, c.insertRows))
	}
	c.upserts, c.affected = true, c.shared.keys
	return c.upsertRows(ctx, b, false)
}

// write writes rows, and records their keys if another step needs them. replaced, which may be nil, has the tablet and
// the id of the row that each one replaces.
func (c *change) write(ctx context.Context, b *columnar.Batch, replaced []*columnar.Vector) error {
	if err := c.w.Write(ctx, b); err != nil || b.Rows() == 0 {
		return err
	}
	if err := c.recordWritten(ctx, b, replaced); err != nil || c.shared.keys == nil {
		return err
	}
	t := c.w.Table()
	keys, err := uniqueKeys(ctx, t, t.UniqueKeys(), t.ComputedUniqueIndexes())
	if err != nil {
		return err
	}
	return c.withGenerated(ctx, func(ctx context.Context, b *columnar.Batch) error {
		for _, key := range keys {
			written := c.shared.keys.of(key)
			if err := key.Encode(ctx, c.executor.budget, b, func(_ int, value []byte) { written.add(value) }); err != nil {
				return err
			}
		}
		return nil
	})(b)
}
