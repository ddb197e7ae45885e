package mem

import (
	"testing"

	"skein/sqlstate"
)

func TestBudgetHierarchy(t *testing.T) {
	node := NewBudget("node", 100, nil)
	a, b := NewBudget("query", 80, node), NewBudget("query", 0, node)
	if err := a.Reserve("sort", 81); sqlstate.CodeOf(err) != sqlstate.OutOfMemory || node.Used() != 0 {
		t.Errorf("above the query's limit: %v, node uses %d", err, node.Used())
	}
	if err := a.Reserve("sort", 70); err != nil {
		t.Error(err)
	}
	if err := b.Reserve("sort", 31); sqlstate.CodeOf(err) != sqlstate.OutOfMemory || b.Used() != 0 {
		t.Errorf("above the node's limit: %v, query uses %d", err, b.Used())
	}
	acct := b.Account("join")
	if err := acct.Reserve(30); err != nil {
		t.Error(err)
	}
	acct.Release(10)
	part := Split(acct, 5)
	acct.Close()
	if node.Used() != 75 || node.Peak() != 100 {
		t.Errorf("node uses %d, peak %d", node.Used(), node.Peak())
	}
	part.Close()
	a.Release(70)
	if node.Used() != 0 {
		t.Errorf("%d bytes were not given back", node.Used())
	}
	var none *Budget
	if err := none.Account("x").Reserve(1 << 60); err != nil {
		t.Error(err)
	}
}
