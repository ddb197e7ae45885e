package exchange

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

// oneKeyBatches are n batches of (key, sequence), in order of the sequence, which
// starts at from.
func oneKeyBatches(key int64, from, n int) []*columnar.Batch {
	var out []*columnar.Batch
	for i := range n {
		keys, seq := make([]int64, columnar.BatchRows), make([]int64, columnar.BatchRows)
		for k := range keys {
			keys[k], seq[k] = key, int64((from+i)*columnar.BatchRows+k)
		}
		out = append(out, &columnar.Batch{Len: len(keys), Cols: []*columnar.Vector{vectest.IntVector(keys), vectest.IntVector(seq)}})
	}
	return out
}

// keysOfPartitions finds a key for each of two partitions.
func keysOfPartitions() [2]int64 {
	var keys [2]int64
	var found [2]bool
	h := hashing.PartitionHasher{Keys: []int{0}}
	for k := int64(1); !found[0] || !found[1]; k++ {
		p := newModulus(2).of(h.Hash(vectest.IntBatch(k))[0])
		keys[p], found[p] = k, true
	}
	return keys
}

// crossed is two producers in the order of their second column and two consumers
// that each merge one output of both. One producer has all rows of the first
// consumer before those of the second, the other one the other way round: each
// consumer waits for what comes behind rows that only the other one can take.
func crossed(batches int, env func() *operator.Env) (merges []operator.Operator, fans []*Fanout) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	keys := keysOfPartitions()
	outs := make([][]operator.Operator, 2)
	for p := range 2 {
		rows := append(oneKeyBatches(keys[p], 0, batches), oneKeyBatches(keys[1-p], batches, batches)...)
		f := vectest.Must(NewPartitioner(context.Background(), &exectest.Source{Output: schema, Batches: rows}, Partitioning{Keys: []int{0}, Partitions: 2}, 2, env()))
		fans = append(fans, f)
		for c, o := range f.Outputs() {
			outs[c] = append(outs[c], o)
		}
	}
	for _, inputs := range outs {
		merges = append(merges, vectest.Must(sorting.NewMerge(inputs, []planner.SortKey{{Column: 1}}, -1, env().Budget)))
	}
	return merges, fans
}

func TestMergesOfCrossedProducersEnd(t *testing.T) {
	const batches = 40
	for name, limit := range map[string]int64{"memory": 0, "disk": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			budget := mem.NewBudget("query", limit, nil)
			dir := t.TempDir()
			spilled := &operator.Env{Budget: budget, SpillDir: dir}
			merges, fans := crossed(batches, func() *operator.Env { return spilled })
			parts, errs := exectest.Consume(merges)
			for i, rows := range parts {
				if errs[i] != nil {
					t.Fatal(errs[i])
				}
				if len(rows) != 2*batches*columnar.BatchRows {
					t.Fatalf("consumer %d has %d rows", i, len(rows))
				}
				if !slices.IsSortedFunc(rows, func(a, b vectest.Row) int { return int(a[1].(int64) - b[1].(int64)) }) {
					t.Errorf("the rows of consumer %d are not in order", i)
				}
			}
			for _, f := range fans {
				if err := f.Close(); err != nil {
					t.Error(err)
				}
			}
			vectest.MustBeEmpty(t, budget)
		})
	}
}

func TestFanoutSpillsWithinItsBound(t *testing.T) {
	for name, tc := range map[string]struct {
		env  func(dir string) *operator.Env
		want sqlstate.Code
	}{
		"disk":   {func(dir string) *operator.Env { return &operator.Env{SpillDir: dir, MaxSpill: 100 << 10} }, sqlstate.DiskFull},
		"memory": {func(string) *operator.Env { return &operator.Env{} }, sqlstate.OutOfMemory},
	} {
		t.Run(name, func(t *testing.T) {
			budget := mem.NewBudget("query", 1<<20, nil)
			env := tc.env(t.TempDir())
			env.Budget = budget
			shared := env.Shared()
			merges, fans := crossed(200, func() *operator.Env { return shared })
			var wg sync.WaitGroup
			errs := make([]error, len(merges))
			for i, m := range merges {
				wg.Go(func() { _, errs[i] = exectest.DrainCtx(context.Background(), m) })
			}
			wg.Wait()
			if !slices.ContainsFunc(errs, func(err error) bool { return sqlstate.CodeOf(err) == tc.want }) {
				t.Errorf("errors %v", errs)
			}
			for _, f := range fans {
				if err := f.Close(); err != nil {
					t.Error(err)
				}
			}
			vectest.MustBeEmpty(t, budget)
		})
	}
}

// A slow consumer that keeps reading applies backpressure. Nothing overflows to its log, although another consumer is
// starved.
func TestFanoutWaitsForReaders(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	key := keysOfPartitions()[0]
	budget := mem.NewBudget("query", 0, nil)
	f := vectest.Must(NewPartitioner(context.Background(), &exectest.Source{Output: schema, Batches: oneKeyBatches(key, 0, 60)}, Partitioning{Keys: []int{0}, Partitions: 2}, 2, &operator.Env{Budget: budget}))
	f.timeout = time.Hour
	parts, errs := exectest.Consume(f.Outputs())
	if errs[0] != nil || errs[1] != nil || len(parts[0]) != 60*columnar.BatchRows || len(parts[1]) != 0 {
		t.Errorf("%d and %d rows, errors %v", len(parts[0]), len(parts[1]), errs)
	}
	if f.outputs[0].log != nil {
		t.Error("rows were put aside for a consumer that reads")
	}
	if peak, most := budget.Peak(), int64(8*columnar.BatchRows*32); peak > most {
		t.Errorf("%d bytes were held at once, more than %d", peak, most)
	}
	vectest.MustBeEmpty(t, budget)
}

// One consumer reads nothing until another has finished, and closes in the middle of its overflow log.
func TestFanoutConsumersReadOneAfterTheOther(t *testing.T) {
	testtier.Long(t)
	schema := vectest.Schema(catalog.BigInt, catalog.Text, vectest.ListType)
	for _, limit := range []int64{0, 600 << 10} {
		for _, leave := range []bool{false, true} {
			t.Run(fmt.Sprintf("limit %d leave %t", limit, leave), func(t *testing.T) {
				batches := vectest.NewGenerator(3).Batches(schema, 40000)
				budget := mem.NewBudget("query", limit, nil)
				env := &operator.Env{Budget: budget, SpillDir: t.TempDir()}
				f := vectest.Must(NewTee(context.Background(), &exectest.Source{Output: schema, Batches: batches}, 2, 2, env))
				want := vectest.ExactTexts(vectest.RowsOf(batches...))
				outs := f.Outputs()
				first, err := exectest.DrainCtx(context.Background(), outs[0])
				if err != nil {
					t.Fatal(err)
				}
				vectest.EqualTexts(t, vectest.ExactTexts(first), want)
				if leave {
					for range 4 {
						if b, err := outs[1].Next(context.Background()); b == nil || err != nil {
							t.Fatal(b, err)
						}
					}
				} else {
					second, err := exectest.DrainCtx(context.Background(), outs[1])
					if err != nil {
						t.Fatal(err)
					}
					vectest.EqualTexts(t, vectest.ExactTexts(second), want)
				}
				if err := f.Close(); err != nil {
					t.Error(err)
				}
				vectest.MustBeEmpty(t, budget)
			})
		}
	}
}
