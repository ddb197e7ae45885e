package operator_test

import (
	"context"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// awaitedOp is an exchange in memory that awaits keys.
type awaitedOp struct {
	exectest.Source
	read func() bool // whether the build side has been read
	told *[]operator.KeySet
	t    *testing.T
}

func (a *awaitedOp) Announce(_ context.Context, keys []operator.KeySet) {
	if *a.told != nil || !a.read() {
		a.t.Error("keys are told twice or too early")
	}
	*a.told = []operator.KeySet{}
	for _, k := range keys {
		k.Words = slices.Clone(k.Words)
		*a.told = append(*a.told, k)
	}
}

// awaitedWorld has exchange 0, which is stored, and exchange 1, which awaits keys.
type awaitedWorld struct {
	stored, awaited operator.Operator
}

func (w *awaitedWorld) OpenExchange(_ context.Context, source *planner.ExchangeSource) (operator.Operator, error) {
	return []operator.Operator{w.stored, w.awaited}[source.Exchange], nil
}

// TestKeysAreAnnouncedBeforeReading checks that an exchange that awaits dynamic filters receives the build side's keys,
// and that the producer then drops rows below its aggregate.
func TestKeysAreAnnouncedBeforeReading(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	numbers := make([]int64, 10_000)
	for i := range numbers {
		numbers[i] = int64(i)
	}
	for kind, want := range map[planner.JoinKind]int{planner.InnerJoin: 1, planner.SemiJoin: 1, planner.RightJoin: 1, planner.LeftJoin: 0, planner.AntiJoin: 0} {
		t.Run(string(kind), func(t *testing.T) {
			closed := 0
			stored := &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(5, 77)}, Closed: &closed}
			var keys []operator.KeySet
			awaited := &awaitedOp{Source: exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(numbers...)}}, told: &keys, t: t,
				read: func() bool { return closed > 0 }}
			op := vectest.Must(exec.Build(t.Context(), []planner.Operator{
				&planner.ExchangeSource{Exchange: 1, Schema: schema}, &planner.ExchangeSource{Exchange: 0, Input: 1, Schema: schema},
				&planner.HashJoin{Kind: kind, Build: planner.BuildRight, On: []planner.JoinKey{{}}, Schema: exectest.JoinOutput(kind, schema, schema)},
			}, &operator.Env{Exchanges: &awaitedWorld{stored: stored, awaited: awaited}}))
			exectest.Drain(t, op)
			if keys == nil || len(keys) != want {
				t.Fatalf("%d sets were told instead of %d", len(keys), want)
			}
			if want > 0 {
				countGroups(t, keys, numbers)
			}
		})
	}
}

// countGroups runs a producer of groups that knows the keys 5 and 77.
func countGroups(t *testing.T, keys []operator.KeySet, numbers []int64) {
	t.Helper()
	schema := vectest.Schema(catalog.BigInt)
	union := operator.NewKeyUnion(schema, nil)
	if err := union.Add(keys); err != nil {
		t.Fatal(err)
	}
	profile := operator.NewProfile(false)
	calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt, Name: "n"}}
	producer := vectest.Must(exec.Build(t.Context(), []planner.Operator{
		&planner.ExchangeSource{Schema: schema},
		&planner.PartialAggregate{GroupBy: []int{0}, Calls: calls, Schema: planner.PartialSchema(schema, []int{0}, calls)},
		&planner.ExchangeSink{},
	}, &operator.Env{
		Exchanges: &awaitedWorld{stored: &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(numbers...)}}},
		Profile:   profile, Keys: func(context.Context) *operator.KeyUnion { return union },
	}))
	if got := exectest.Drain(t, producer); len(got) != 2 {
		t.Errorf("%d groups are sent", len(got))
	}
	if dropped := profile.Operators()[0].Dropped; dropped != uint64(len(numbers)-2) {
		t.Errorf("%d rows are dropped below the groups", dropped)
	}
}
