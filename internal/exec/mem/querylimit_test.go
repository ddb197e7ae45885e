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

func TestExceededLimitsAreKnownInAnyWording(t *testing.T) {
	reworded := func(err error) *sqlstate.Error {
		e, _ := errors.AsType[*sqlstate.Error](err)
		return &sqlstate.Error{Code: e.Code, Message: "too much", Fields: e.Fields}
	}
	ofQuery := reworded(NewBudget("query", 80, nil).Reserve("sort", 81))
	if !ExceedsQueryMemory(ofQuery, 80) || ExceedsQueryMemory(ofQuery, 160) || ExceedsQuerySpill(ofQuery, 80) {
		t.Errorf("the query's budget: %+v", ofQuery.Fields)
	}
	ofNode := reworded(NewBudget("query", 0, NewBudget("node", 80, nil)).Reserve("sort", 81))
	if ExceedsQueryMemory(ofNode, 80) {
		t.Errorf("the node's budget counts as the query's: %+v", ofNode.Fields)
	}
	space := NewSpillSpace(t.TempDir(), 0, LimitSpill(NewBudget("query", 0, nil), 80), nil)
	if ofSpill := reworded(space.Reserve("sort", 81)); !ExceedsQuerySpill(ofSpill, 80) {
		t.Errorf("the query's spill budget: %+v", ofSpill.Fields)
	}
}

func TestExceededLimitOfAReleasedWorker(t *testing.T) {
	e := sqlstate.New(sqlstate.OutOfMemory, "sort needs 2.0 MiB more memory, but the query budget of 64.0 MiB has only 1.0 MiB left")
	e.Fields = sqlstate.ParseFields(e)
	if !ExceedsQueryMemory(e, 64<<20) || ExceedsQueryMemory(e, 1<<20) {
		t.Errorf("got %+v", e.Fields)
	}
}
