package operator_test

import (
	"testing"

	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
)

func TestFirstKeys(t *testing.T) {
	const batch, rows, keys = 100, 100_000, 50_000
	for name, c := range map[string]struct {
		enough, memory int64
		least, most    int // rows of the result
		keys           int
	}{
		"enough keys":    {120, 1 << 30, 150, 150, 150},
		"too few keys":   {keys + 1, 1 << 30, keys, keys, keys},
		"no limit":       {-1, 1 << 30, keys, keys, keys},
		"without memory": {keys, 64 << 10, keys + 1, rows, keys},
	} {
		schema, batches := exectest.NumberedBy(batch, rows, func(i int) int64 { return int64(i/2) * 1_000_003 })
		closed, budget := 0, mem.NewBudget("test", c.memory, nil)
		op, err := operator.NewFirstKeys(&exectest.Source{Output: schema, Batches: batches, Closed: &closed}, []int{0}, c.enough, budget)
		if err != nil {
			t.Fatal(err)
		}
		result, seen := exectest.Drain(t, op), map[any]bool{}
		for _, row := range result {
			seen[row[0]] = true
		}
		if len(result) < c.least || len(result) > c.most || len(seen) != c.keys {
			t.Errorf("%s: %d rows with %d keys", name, len(result), len(seen))
		}
		if err := op.Close(); err != nil || closed != 1 || budget.Used() != 0 {
			t.Errorf("%s: the input was closed %d times, %d bytes are held: %v", name, closed, budget.Used(), err)
		}
	}
}
