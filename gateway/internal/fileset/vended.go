package fileset

import (
	"context"
	"sync"

	"skein/internal/files/lakescan"
	"skein/internal/files/store"
	"skein/planner"
)

// vendedSets maps cached file sets, which hold no keys, to one statement's copies, which do. The
// planner recognizes equal scans by the address of their set.
type vendedSets struct{ copies sync.Map }

type vendedSetsKey struct{}

func withVendedSets(ctx context.Context) context.Context {
	return context.WithValue(ctx, vendedSetsKey{}, new(vendedSets))
}

// withCredentials returns a table's set, which may be nil, for a statement that reads it with the vended credentials of ctx.
func withCredentials(ctx context.Context, cached *planner.FileSet) *planner.FileSet {
	sets, inStatement := ctx.Value(vendedSetsKey{}).(*vendedSets)
	if !inStatement {
		sets = new(vendedSets)
	}
	return sets.of(cached, store.VendedCredentialsOf(ctx))
}

func (s *vendedSets) of(cached *planner.FileSet, creds *store.VendedCredentials) *planner.FileSet {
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
			return s.of(measured, creds), err
		}
	}
	first, _ := s.copies.LoadOrStore(cached, &set)
	return first.(*planner.FileSet)
}
