package mem

import (
	"errors"
	"testing"

	"skein/sqlstate"
)

func TestFragmentsShareTheSpillLimitOfTheirQuery(t *testing.T) {
	query := LimitSpill(NewBudget("query", 0, nil), 1000)
	a, b := NewSpillSpace(t.TempDir(), 0, query, nil), NewSpillSpace(t.TempDir(), 0, NewBudget("operator", 0, query), nil)
	if err := a.Reserve("sort", 600); err != nil {
		t.Fatal(err)
	}
	err, ok := errors.AsType[*sqlstate.Error](b.Reserve("join", 401))
	if !ok || !ExceedsQuerySpill(err, 1000) || ExceedsQuerySpill(err, 0) {
		t.Fatalf("beyond the limit: %v", err)
	}
	a.Release(600)
	if err := b.Reserve("join", 1000); err != nil {
		t.Errorf("after a release: %v", err)
	}
}
