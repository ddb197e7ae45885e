package fileset

import (
	"context"
	"sync"

	"skein/internal/files/lakescan"
	"skein/internal/files/store"
	"skein/planner"
)

// lentSets maps cached file sets, which hold no keys, to one statement's copies, which do. The
// planner recognizes equal scans by the address of their set.
type lentSets struct{ copies sync.Map }

type lentSetsKey struct{}

func withLentSets(ctx context.Context) context.Context {
	return context.WithValue(ctx, lentSetsKey{}, new(lentSets))
}

// withLoan returns a table's set, which may be nil, for a statement that reads it with the loan of ctx.
func withLoan(ctx context.Context, cached *planner.FileSet) *planner.FileSet {
	sets, inStatement := ctx.Value(lentSetsKey{}).(*lentSets)
	if !inStatement {
		sets = new(lentSets)
	}
	return sets.of(cached, store.LoanOf(ctx))
}

func (s *lentSets) of(cached *planner.FileSet, loan *store.Loan) *planner.FileSet {
	if cached == nil || loan == nil {
		return cached
	}
	set := *cached
	set.Select = func(ctx context.Context, projection []int, filter planner.Expr, demand planner.FileDemand) (*planner.FileSet, error) {
		selected, err := cached.Select(loan.Context(ctx), projection, filter, demand)
		if err != nil {
			return nil, err
		}
		own := *selected
		own.Header, err = lakescan.WithLoan(ctx, own.Header, loan)
		return &own, err
	}
	if cached.Measure != nil {
		set.Measure = func(ctx context.Context) (*planner.FileSet, error) {
			measured, err := cached.Measure(loan.Context(ctx))
			return s.of(measured, loan), err
		}
	}
	first, _ := s.copies.LoadOrStore(cached, &set)
	return first.(*planner.FileSet)
}
