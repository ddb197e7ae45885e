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

// The first half has only runs, so the table is skipped. In the second half, each key comes back in the same batch.
func TestPartialAggregateTriesItsTableAgain(t *testing.T) {
	const run = 4
	half := 20 * run * threshold.FlushGroups.Int()
	keyOf := func(i int) int64 {
		if i < half {
			return int64(i/run) * 1_000_003
		}
		return int64(i/2048*2048+i%64/run) * -1_000_003
	}
	schema, batches := exectest.NumberedBy(2048, 2*half, keyOf)
	calls := []planner.AggCall{{Func: planner.Count, Arg: 0, DataType: catalog.BigInt}}
	op := &planner.PartialAggregate{GroupBy: []int{0}, Calls: calls, Schema: planner.PartialSchema(schema, []int{0}, calls)}
	partial := vectest.Must(agg.NewPartial(&exectest.Source{Output: schema, Batches: batches}, op, nil))
	agg.AllowBypass(partial, false)
	missing, late := map[int64]int64{}, 0
	for i := range 2 * half {
		missing[keyOf(i)]++
	}
	for _, state := range exectest.Drain(t, partial) {
		key := state[0].(int64)
		if missing[key] -= state[1].(int64); missing[key] == 0 {
			delete(missing, key)
		}
		if key < 0 {
			late++
		}
	}
	if len(missing) > 0 || late > half/run/2 {
		t.Errorf("%d keys have a wrong count, and the second half has %d states for %d runs", len(missing), late, half/run)
	}
}
