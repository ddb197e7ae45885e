package exec

import (
	"context"
	"testing"

	"skein/catalog"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/join"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

func TestScansShareTheNode(t *testing.T) {
	scan := &planner.TabletScan{Table: exectest.NewWorld(1).Table(), Projection: []int{0, 1}} // 4 MiB a part
	lease := mem.NewScanLease(NewBudget("node", 100<<20, nil))
	for range 2 {
		for _, want := range []int{4, 2, 1, 1} {
			if got := lease.Acquire(scanPartBytes(scan), 4); got != want {
				t.Errorf("%d parts, want %d", got, want)
			}
		}
		lease.Release()
	}
}

// TestBudgetExhaustion gives every memory-hungry operator too little.
func TestBudgetExhaustion(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.Text)
	g := vectest.NewGenerator(4)
	g.Distinct = 1 << 30
	batches := g.Batches(schema, 60000)
	keys := []planner.SortKey{{Column: 0}}
	calls := []planner.AggCall{{Func: planner.Max, Arg: 1, DataType: catalog.Text}}
	hashJoin := &planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{}}, Build: planner.BuildLeft, Schema: exectest.JoinSchema(schema, schema)}
	in := func() Operator { return &exectest.Source{Output: schema, Batches: batches} }
	for name, make := range map[string]func(*Budget) (Operator, error){
		"sort": func(b *Budget) (Operator, error) { return sorting.NewSort(in(), keys, &Env{Budget: b}) },
		"top-k": func(b *Budget) (Operator, error) {
			return sorting.NewTopK(in(), keys, len(keys), 30000, nil, &Env{Budget: b})
		},
		"aggregation": func(b *Budget) (Operator, error) { return aggtest.TwoPhase([]Operator{in()}, []int{0}, calls, b) },
		"hash join": func(b *Budget) (Operator, error) {
			parts, err := join.New(hashJoin, []Operator{in()}, []Operator{in()}, nil, &Env{Budget: b})
			return operator.NewUnion(parts), err
		},
	} {
		t.Run(name, func(t *testing.T) {
			node := NewBudget("node", 200<<10, nil)
			query := NewBudget("query", 0, node)
			op := vectest.Must(make(query))
			_, err := exectest.DrainCtx(context.Background(), op)
			if sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
				t.Errorf("error %v", err)
			}
			vectest.MustBeEmpty(t, query)
			vectest.MustBeEmpty(t, node)
		})
	}
}
