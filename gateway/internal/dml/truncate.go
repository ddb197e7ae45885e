package dml

import (
	"context"

	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Truncate empties tables. Outside a transaction, each table commits by itself.
func (e *Executor) Truncate(ctx context.Context, r Request) error {
	if txn.From(ctx) != nil {
		_, err := e.changeRows(ctx, r, attemptDeleteAll)
		return err
	}
	for _, t := range r.Statement.Bound.Statement.(*bind.Truncate).Tables {
		for attempt := 1; ; attempt++ {
			err := e.cluster.ReportDropped(ctx, e.txns.Truncate(ctx, t), t)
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
	for _, t := range c.st.Bound.Statement.(*bind.Truncate).Tables {
		all := &planner.Scan{Table: t, Alias: t.Name, Projection: []int{planner.TabletColumn, planner.RowIDColumn}}
		if _, err := c.together(ctx, t, nil, func(ctx context.Context, _ [][]*planner.Literal) error { return c.query(ctx, all, c.w.Delete) }); err != nil {
			return Result{}, err
		}
	}
	return Result{}, nil
}
