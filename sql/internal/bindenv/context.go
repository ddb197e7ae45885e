package bindenv

import (
	"context"
	"time"
)

// The released API of package bind passes these values in a context.
type (
	transactionTimeKey struct{}
	statementTimeKey   struct{}
	ownerKey           struct{}
)

// WithTransactionTime returns a context in which now() is t. New copies the time into the Env.
func WithTransactionTime(ctx context.Context, t time.Time) context.Context {
	return context.WithValue(ctx, transactionTimeKey{}, t)
}

// TransactionTime returns the time of WithTransactionTime, or the zero time.
func TransactionTime(ctx context.Context) time.Time {
	t, _ := ctx.Value(transactionTimeKey{}).(time.Time)
	return t
}

// WithStatementTime returns a context in which the statement has started at t.
func WithStatementTime(ctx context.Context, t time.Time) context.Context {
	return context.WithValue(ctx, statementTimeKey{}, t)
}

// StatementTime returns the time of WithStatementTime, or the zero time.
func StatementTime(ctx context.Context) time.Time {
	t, _ := ctx.Value(statementTimeKey{}).(time.Time)
	return t
}

type routineTimeKey struct{}

// WithRoutineTime returns a context within a routine, which the client has called at t.
func WithRoutineTime(ctx context.Context, t time.Time) context.Context {
	return context.WithValue(ctx, routineTimeKey{}, t)
}

// RoutineTime returns the time of WithRoutineTime, or the zero time.
func RoutineTime(ctx context.Context) time.Time {
	t, _ := ctx.Value(routineTimeKey{}).(time.Time)
	return t
}

// AsOwner returns a context in which the catalog must answer for the owner of a materialized view. The view
// stores the answers, so they must not include what only the refreshing role may see. The binder never reads this value.
func AsOwner(ctx context.Context, owner string) context.Context {
	return context.WithValue(ctx, ownerKey{}, owner)
}

// OwnerIn returns the role of AsOwner, or false if the catalog should answer for the session's role.
func OwnerIn(ctx context.Context) (string, bool) {
	owner, ok := ctx.Value(ownerKey{}).(string)
	return owner, ok
}
