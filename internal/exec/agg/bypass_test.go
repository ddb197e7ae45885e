package agg_test

import (
	"testing"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/exec/agg"
	"skein/internal/exec/exectest"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// Each key has one run. Some runs have an old group instead, so the input does not count as clustered.
func TestPartialAggregateKeepsItsTableSmallIfOnlyRunsRepeat(t *testing.T) {
	const run, oldPart = 16, 8
	rows := 3 * run * threshold.BypassGroups.Int()
	schema, batches := exectest.NumberedBy(2048, rows, func(i int) int64 {
		if i/run%oldPart == 0 {
			return 0
		}
		return int64(i/run) * 1_000_003
	})
	calls := []planner.AggCall{{Func: planner.Count, Arg: 0, DataType: catalog.BigInt}}
	op := &planner.PartialAggregate{GroupBy: []int{0}, Calls: calls, Schema: planner.PartialSchema(schema, []int{0}, calls)}
	partial := vectest.Must(agg.NewPartial(&exectest.Source{Output: schema, Batches: batches}, op, nil))
	agg.AllowBypass(partial, false)
	states, counted, flushes := exectest.Drain(t, partial), int64(0), 0
	for _, state := range states {
		counted += state[1].(int64)
		if state[0].(int64) == 0 {
			flushes++
		}
	}
	if counted != int64(rows) || len(states) > rows/run || flushes < 2 {
		t.Errorf("%d states count %d of %d rows, in %d flushes", len(states), counted, rows, flushes)
	}
}
