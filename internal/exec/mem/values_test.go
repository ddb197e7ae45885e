package mem

import (
	"runtime/debug"
	"testing"
)

func TestValuesWithoutABudgetShareTheProcess(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(3 << 30))
	var a, b ValueAccount
	defer b.Close(nil)
	if err := a.Charge(nil, Results, 1<<30); err != nil {
		t.Fatal(err)
	}
	if err := b.Charge(nil, Results, 3<<29); !IsOutOfMemory(err) {
		t.Errorf("a second large value: error %v", err)
	}
	a.Close(nil)
	if err := b.Charge(nil, Results, 3<<29); err != nil {
		t.Error(err)
	}
}

func TestResultsCountByTheirLargestSize(t *testing.T) {
	node := NewBudget("node", 200<<20, nil)
	account := node.Account("aggregate")
	for _, size := range []int{100 << 20, 20 << 20, 150 << 20} {
		if err := HoldResult(account, "first", size); err != nil {
			t.Fatal(err)
		}
	}
	if err := HoldResult(account, "second", 100<<20); !IsOutOfMemory(err) || node.Used() != 150<<20 {
		t.Errorf("error %v with %d bytes", err, node.Used())
	}
	account.Close()
	if large := node.valueBytes[0][Working].Load(); node.Used() != 0 || large != 0 {
		t.Errorf("%d bytes remain, %d of them in large values", node.Used(), large)
	}
}

func TestManySmallAccountsAreBounded(t *testing.T) {
	node := NewBudget("node", 200<<20, nil)
	accounts := make([]ValueAccount, 1000)
	admitted := 0
	for admitted < len(accounts) && accounts[admitted].Charge(node, Results, 1<<20) == nil {
		admitted++
	}
	if admitted < 250 || admitted > 280 {
		t.Fatalf("%d accounts have 1 MiB each", admitted)
	}
	if err := accounts[admitted].Charge(node, Results, 1<<10); err != nil {
		t.Errorf("a short value: %v", err)
	}
}
