package dml

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/replay"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/shapefit"
)

// WidenFunc gives a column of a table the type that shapefit.Widen has returned, in env.Tx or in a transaction of its own. It does
// nothing if the column has changed since the table was bound.
type WidenFunc func(ctx context.Context, env txn.Env, bound *catalog.Table, wide catalog.Column) error

// WidenFor handles the failure of a write. If an inferred column of one of the tables was too narrow, it widens that column and
// returns nil, so that the caller writes again. Otherwise it returns the failure.
func (e *Executor) WidenFor(ctx context.Context, env txn.Env, failure error, tables ...*catalog.Table) error {
	if !shapefit.IsMisfit(failure) || retry.IsPartial(failure) {
		return failure
	}
	for _, t := range tables {
		for _, c := range t.Columns {
			if wide, ok := shapefit.Widen(c, failure); ok {
				return e.Widen(ctx, env, t, wide)
			}
		}
	}
	return failure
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
	for {
		done, err := run(r)
		mayRepeat := !r.Counted && r.Analysis == nil
		if !mayRepeat || !shapefit.IsMisfit(err) {
			return done, err
		}
		if err := e.WidenFor(ctx, env, err, targetsOf(r.Statement)...); err != nil {
			return Result{}, err
		}
		if r.Statement, err = e.compiler.BindAfterChange(ctx, env, r.Statement); err != nil {
			return Result{}, err
		}
		if env.Tx != nil {
			env.Tx.Snapshot.Renew()
		}
		r.ID += "-w"
	}
}
