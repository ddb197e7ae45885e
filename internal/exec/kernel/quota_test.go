package kernel

import (
	"testing"

	"skein/internal/exec/mem"
	"skein/internal/exec/vectest"
)

func TestLargeValuesShareTheNode(t *testing.T) {
	node := mem.NewBudget("node", 200<<20, nil)
	a, b := TextQuota{Budget: mem.NewBudget("query", 1<<20, node)}, TextQuota{Budget: node}
	if err := a.hold(150 << 20); err != nil {
		t.Fatal(err)
	}
	if err := b.hold(150 << 20); !mem.IsOutOfMemory(err) {
		t.Errorf("a second large value: error %v", err)
	}
	a.Close()
	if err := b.hold(150 << 20); err != nil {
		t.Error(err)
	}
	b.Close()
	vectest.MustBeEmpty(t, node)
}
