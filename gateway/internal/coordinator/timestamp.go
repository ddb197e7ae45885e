package coordinator

import (
	"context"
	"errors"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/sqlstate"
)

// ErrRedefined is wrapped by the error of a statement that must be bound again before a retry.
var ErrRedefined = errors.New("was changed while the statement was planned")

// Redefined returns the error of a Sink.Verify whose statement must be bound again.
func Redefined(relation *catalog.Table) error {
	return retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "%s %s %w", relation.Kind(), relation.QualifiedName(), ErrRedefined).
		WithHint("Run the statement again."))
}

// verifier returns the check that a query's definitions and rows are as of the same timestamp.
func (c *Coordinator) verifier(ctx context.Context, state stmtstate.State, to Sink) func(at uint64) error {
	return func(at uint64) error {
		if to.Verify == nil {
			return nil
		}
		if err := c.cluster.Lease.ConfirmAt(ctx, state, at); err != nil {
			return err
		}
		return to.Verify(at)
	}
}
