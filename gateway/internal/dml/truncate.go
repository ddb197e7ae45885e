package dml

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Truncate empties tables. Outside a transaction, each table commits by itself, unless a foreign
// key references one of them.
func (e *Executor) Truncate(ctx context.Context, r Request) error {
	tables := r.Statement.Bound.Statement.(*bind.Truncate).Tables
	referenced := func(t *catalog.Table) bool { return len(e.cluster.Current().Meta.ReferencesTo(t.ID)) > 0 }
	for _, t := range tables {
		for attempt := 1; ; attempt++ {
			if txn.From(ctx) != nil || slices.ContainsFunc(tables, referenced) || referenced(t) {
				_, err := e.changeRows(ctx, r, attemptDeleteAll)
				return err
			}
			err := e.cluster.ReportDropped(ctx, e.writes.Truncate(ctx, t), t)
			if err == nil {
				break
			}
			if attempt == changeAttempts || ctx.Err() != nil || (sqlstate.CodeOf(err) != sqlstate.SerializationFailure && !retry.NeedsReplan(err)) {
				return retry.Cause(ctx, err)
			}
			if rerr := e.cluster.Backoff(ctx, attempt, err); rerr != nil {
				return rerr
			}
			if now, ok := e.cluster.Current().Latest(t); ok {
				t = now // its tablets or its write epoch may have changed
			}
		}
	}
	e.cluster.RequestStatus()
	return nil
}

// attemptDeleteAll runs TRUNCATE as a DELETE of the rows that the transaction sees.
func attemptDeleteAll(ctx context.Context, c *change, _ [][]*planner.Literal) (Result, error) {
	if txn.From(ctx) == nil {
		return Result{}, errNeedsLocks
	}
	for _, t := range c.st.Bound.Statement.(*bind.Truncate).Tables {
		_, err := c.together(ctx, t, nil, func(ctx context.Context, _ [][]*planner.Literal) error {
			for _, r := range c.executor.txns.Catalog(txn.From(ctx)).ReferencesTo(t.ID) {
				c.w.RemoveKeys(r, constraint.Many())
			}
			return c.query(ctx, &planner.Scan{Table: t, Alias: t.Name, Projection: []int{planner.TabletColumn, planner.RowIDColumn}}, c.w.Delete)
		})
		if err != nil {
			return Result{}, err
		}
	}
	return Result{}, nil
}
