package dml

import (
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/replay"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/txn"
	"skein/internal/exec/shapefit"
)

// WidenFunc gives a column of a table the type that shapefit.Widen has returned, in env.Tx or in a transaction of its own. It does
// nothing if the column has changed since the table was bound.
type WidenFunc func(ctx context.Context, env txn.Env, bound *catalog.Table, wide catalog.Column) error

// WidenFor handles the failure of a write to a table. If an inferred column was too narrow, it widens that column and
// returns nil, so that the caller writes again. Otherwise it returns the failure.
func (e *Executor) WidenFor(ctx context.Context, env txn.Env, failure error, t *catalog.Table) error {
	if retry.IsPartial(failure) {
		return failure
	}
	for _, c := range t.Columns {
		if wide, ok := shapefit.Widen(c, failure); ok {
			return e.Widen(ctx, env, t, wide)
		}
	}
	return failure
}

// stepMisfit adds the table to the error of a shapefit.Checker, which names only the column. The steps of one statement may write
// to several tables with a column of that name.
type stepMisfit struct {
	error
	table *catalog.Table
}

func (e stepMisfit) Unwrap() error { return e.error }

// inStep returns the error of a step that writes to a table.
func inStep(err error, table *catalog.Table) error {
	if shapefit.IsMisfit(err) {
		return stepMisfit{err, table}
	}
	return err
}

// narrowTable returns the table whose column was too narrow for a statement, or nil if the error has another cause.
func narrowTable(st *compiler.Statement, err error) *catalog.Table {
	if !shapefit.IsMisfit(err) {
		return nil
	}
	if step, ok := errors.AsType[stepMisfit](err); ok {
		return step.table
	}
	return st.Target
}

// NewLog returns a log for the data that a client streams into some columns of a table. It is nil unless WidenFor may ask for that data again.
func (e *Executor) NewLog(t *catalog.Table, columns []int) *replay.Log {
	if !slices.ContainsFunc(columns, func(at int) bool { return shapefit.IsInferred(&t.Columns[at]) }) {
		return nil
	}
	return replay.NewLog(e.logSpace)
}

// widening calls run until the statement's values fit their columns.
func (e *Executor) widening(ctx context.Context, env txn.Env, r Request, run func(Request) (Result, error)) (Result, error) {
	if r.Counted || !hasInferredTarget(r.Statement) {
		return run(r)
	}
	for {
		rewind := sequence.Mark(ctx)
		done, err := run(r)
		table := narrowTable(r.Statement, err)
		if table == nil || retry.IsPartial(err) {
			return done, err
		}
		rewind()
		if err := e.WidenFor(ctx, env, err, table); err != nil {
			return Result{}, err
		}
		if r.Analysis != nil {
			r.Statement, err = r.BindAnalyzed(ctx, env)
		} else {
			r.Statement, err = e.compiler.BindAfterChange(ctx, env, r.Statement, r.LateSchema)
		}
		if err != nil {
			return Result{}, err
		}
		if env.Tx != nil {
			env.Tx.Snapshot.Renew()
		}
		r.ID += "-w"
	}
}

// hasInferredTarget reports whether a statement may write to a column that WidenFor changes.
func hasInferredTarget(st *compiler.Statement) bool {
	if stepsOf(st.Bound.Statement) != nil {
		return slices.ContainsFunc(targetsOf(st), shapefit.HasInferred)
	}
	return st.Target != nil && shapefit.HasInferred(st.Target)
}
