package infobind

import "context"

type ownerKey struct{}

// AsOwner returns a context in which the catalog answers for the owner of a materialized view. The view
// stores the answers, so they must not have what only the role that refreshes it may see.
func AsOwner(ctx context.Context, owner string) context.Context {
	return context.WithValue(ctx, ownerKey{}, owner)
}

// OwnerIn returns the role of AsOwner, or false if the session's role asks.
func OwnerIn(ctx context.Context) (string, bool) {
	owner, ok := ctx.Value(ownerKey{}).(string)
	return owner, ok
}
