package exchange

import (
	"fmt"
	"testing"

	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/sqlstate"
)

// Eight parts fill outboxes of their own, shared ones, and that of a broadcast.
func TestPartsRouteTheirOwnRows(t *testing.T) {
	defer threshold.Shrink()()
	schema, batches := exectest.NumberedBy(40, 2000, func(i int) int64 { return int64(i / 3) })
	want := vectest.SortedTexts(vectest.RowsOf(batches...))
	input := func() operator.Operator {
		return operator.NewUnion(exectest.Distribute(vectest.NewGenerator(2), schema, batches, 8, nil))
	}
	for _, by := range []Partitioning{{Partitions: 2}, {Partitions: 5, Grain: 3}, {Partitions: 100}} {
		t.Run(fmt.Sprint(by.Partitions), func(t *testing.T) {
			by.Keys = []int{0}
			env := &operator.Env{Budget: mem.NewBudget("query", 0, nil), Parallelism: 8}
			parts, errs := exectest.Consume(vectest.Must(NewPartitioner(t.Context(), input(), by, 1, env)).Outputs())
			home := map[any]int{}
			var all []vectest.Row
			for p, rows := range parts {
				if all = append(all, rows...); errs[p] != nil {
					t.Fatal(errs[p])
				}
				for _, row := range rows {
					if at, ok := home[row[0]]; ok && at != p {
						t.Fatalf("key %v is in partitions %d and %d", row[0], at, p)
					}
					home[row[0]] = p
				}
			}
			vectest.EqualTexts(t, vectest.SortedTexts(all), want)
			vectest.MustBeEmpty(t, env.Budget)
		})
	}
	// The second consumer reads after the first, so its rows overflow to its log.
	env := &operator.Env{Budget: mem.NewBudget("query", 0, nil), Parallelism: 8}
	tee := vectest.Must(NewTee(t.Context(), input(), 2, 1, env))
	tee.timeout = 0
	for _, out := range tee.Outputs() {
		vectest.EqualTexts(t, vectest.SortedTexts(exectest.Drain(t, out)), want)
	}
	vectest.MustBeEmpty(t, env.Budget)
}

// The memory for 100 partitions does not grow with the parts.
func TestPartsShareOutboxes(t *testing.T) {
	schema, batches := exectest.NumberedBy(1000, 16_000, func(i int) int64 { return int64(i) })
	stores := 0
	f := vectest.Must(NewPartitioner(t.Context(), operator.NewUnion(exectest.Distribute(vectest.NewGenerator(3), schema, batches, 16, nil)),
		Partitioning{Keys: []int{0}, Partitions: 100}, 8, &operator.Env{Parallelism: 16}))
	for _, out := range f.outputs {
		for vectest.Must(out.NextPacked(t.Context())) != nil {
			stores++
		}
	}
	if err := f.Close(); err != nil || stores != 100 {
		t.Errorf("%d messages, error %v", stores, err)
	}
}

// A part that panics stops the others, also where they wait for a consumer.
func TestFailingPartStopsTheOthers(t *testing.T) {
	schema, batches := exectest.Numbered(5000, func(i int) int64 { return int64(i) })
	env := &operator.Env{Budget: mem.NewBudget("query", 0, nil), Parallelism: 2}
	in := operator.NewUnion([]operator.Operator{&exectest.Source{Output: schema, Batches: batches, Endless: true}, exectest.Panicking(schema)})
	f := vectest.Must(NewPartitioner(t.Context(), in, Partitioning{Keys: []int{0}, Partitions: 2, Independent: true}, 1, env))
	if _, err := exectest.DrainCtx(t.Context(), f.outputs[0]); sqlstate.CodeOf(err) != sqlstate.InternalError {
		t.Errorf("error %v", err)
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	vectest.MustBeEmpty(t, env.Budget)
}
