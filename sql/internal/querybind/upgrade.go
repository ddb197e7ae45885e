package querybind

import "context"

type lastReleaseKey struct{}

// AsLastRelease returns a context in which the binder leaves out what lets it accept more queries than release 0.4.
// That release finds fewer expressions equal, for GROUP BY and DISTINCT: it keeps redundant casts, and types // otherwise.
func AsLastRelease(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastReleaseKey{}, true)
}
