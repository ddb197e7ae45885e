package fileset

import (
	"context"

	"skein/internal/files/lakescan"
	"skein/internal/files/store"
	"skein/planner"
)

// withCredentials returns a copy of a cached set that reads with vended credentials. Either may be nil.
func (l *Lakes) withCredentials(cached *planner.FileSet, creds *store.VendedCredentials) *planner.FileSet {
	if cached == nil || creds == nil {
		return cached
	}
	set := *cached
	set.Select = func(ctx context.Context, projection []int, filter planner.Expr, demand planner.FileDemand) (*planner.FileSet, error) {
		selected, err := cached.Select(creds.Context(ctx), projection, filter, demand)
		if err != nil {
			return nil, err
		}
		own := *selected
		own.Header, err = lakescan.WithCredentials(ctx, own.Header, creds)
		return &own, err
	}
	if cached.Measure != nil {
		set.Measure = func(ctx context.Context) (*planner.FileSet, error) {
			measured, err := cached.Measure(creds.Context(ctx))
			return l.withCredentials(measured, creds), err
		}
	}
	first, _ := l.vended.LoadOrStore(cached, &set)
	return first.(*planner.FileSet)
}
