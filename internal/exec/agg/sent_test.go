package agg_test

import (
	"testing"

	"skein/catalog"
	"skein/internal/exec/agg"
	"skein/internal/exec/exectest"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// The first half of the input has so many rows in each group. All rows of the second half are
// in one group, so they show whether the aggregate still groups.
func TestSentStatesAreGroupedUnlessThatSavesNone(t *testing.T) {
	const half = 1 << 16
	for perGroup, stops := range map[int]bool{1: true, 2: false} {
		schema, batches := exectest.NumberedBy(2048, 2*half, func(i int) int64 { return int64(min(i, half)/perGroup) * 1_000_003 })
		calls := []planner.AggCall{{Func: planner.Count, Arg: 0, DataType: catalog.BigInt}}
		op := &planner.PartialAggregate{GroupBy: []int{0}, Calls: calls, Schema: planner.PartialSchema(schema, []int{0}, calls)}
		partial := vectest.Must(agg.NewPartial(&exectest.Source{Output: schema, Batches: batches}, op, nil))
		agg.AllowBypass(partial, true)
		states, counted := exectest.Drain(t, partial), int64(0)
		for _, state := range states {
			counted += state[1].(int64)
		}
		if counted != 2*half || (len(states) == 2*half) != stops {
			t.Errorf("%d rows per group: %d states count %d rows", perGroup, len(states), counted)
		}
	}
}
