package dml

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

// Truncate empties tables. Each table has its own transaction.
func (e *Executor) Truncate(ctx context.Context, tables []*catalog.Table) error {
	for _, t := range tables {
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
