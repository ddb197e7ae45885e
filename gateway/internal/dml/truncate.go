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
			err := e.txns.Truncate(ctx, t)
			if err == nil {
				break
			}
			if attempt == changeAttempts || ctx.Err() != nil || (sqlstate.CodeOf(err) != sqlstate.SerializationFailure && !retry.NeedsReplan(err)) {
				return retry.Cause(ctx, err)
			}
			if !retry.NeedsReplan(err) {
				retry.Sleep(ctx, retry.Jitter(changePause<<attempt))
				continue
			}
			if rerr := e.cluster.Backoff(ctx, attempt, err); rerr != nil {
				return rerr
			}
			if now, ok := e.cluster.Current().TableByID(t.ID); ok {
				t = now // its tablets are others
			}
		}
	}
	e.cluster.RequestStatus()
	return nil
}
