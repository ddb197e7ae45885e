package exec

import (
	"context"
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
)

// squeezedRows is how many rows each input of a squeezed query has, in 8 batches. Each
// takes some 35 KiB, more than an operator is granted of squeezedBudget.
const (
	squeezedRows   = 8000
	squeezedBudget = 1 << 20
)

// leastBudget is the memory with which every query must work that may spill, whether
// its operators have 1, 2 or 4 parts: in it one of them can keep one batch, a partial
// aggregate with its hash table. Parts that find nothing left keep one batch each all
// the same. With less, an operator may fail with SQLSTATE 53200.
const leastBudget = 128 << 10

// squeezed are queries over inputs of several parts whose operators may all spill.
func squeezed() map[string]func(b *squeeze) error {
	byNumber := []planner.SortKey{{Column: 1}}
	number := planner.WindowCall{Func: planner.RowNumber, Name: "n", DataType: catalog.BigInt}
	longest := planner.AggCall{Func: planner.Max, Arg: 2, DataType: catalog.Text, Name: "longest"}
	window := func(b *squeeze) error {
		b.input()
		schema := b.top().parts[0].Schema()
		out := arrow.NewSchema(append(schema.Fields(), arrow.Field{Name: "n", Type: catalog.BigInt, Nullable: true}), nil)
		return b.unary(&planner.WindowOp{PartitionBy: []int{0}, OrderBy: byNumber, Calls: []planner.WindowCall{number}, Schema: out})
	}
	aggregate := func(groupBy ...int) func(b *squeeze) error {
		return func(b *squeeze) error {
			b.input()
			return b.aggregate(groupBy, longest, planner.AggCall{Func: planner.Sum, Arg: 1, DataType: catalog.BigInt, Name: "sum"})
		}
	}
	join := func(kind planner.JoinKind) func(b *squeeze) error {
		return func(b *squeeze) error {
			b.input()
			b.input()
			schema := b.top().parts[0].Schema()
			return b.join(&planner.HashJoin{Kind: kind, On: []planner.JoinKey{{Left: 0, Right: 1}}, Build: planner.BuildLeft, Schema: exectest.JoinOutput(kind, schema, schema)})
		}
	}
	return map[string]func(b *squeeze) error{
		"sort": func(b *squeeze) error {
			b.input()
			return b.sorted(byNumber, -1)
		},
		"top-k": func(b *squeeze) error {
			b.input()
			return b.sorted(byNumber, squeezedRows/2)
		},
		"distinct":         func(b *squeeze) error { b.input(); return b.aggregate([]int{0, 1, 2}) },
		"groups":           aggregate(0),
		"no groups":        aggregate(),
		"inner join":       join(planner.InnerJoin),
		"left join":        join(planner.LeftJoin),
		"semi join":        join(planner.SemiJoin),
		"window functions": window,
		"join of two windows": func(b *squeeze) error {
			if err := window(b); err != nil {
				return err
			}
			if err := window(b); err != nil {
				return err
			}
			schema := b.top().parts[0].Schema()
			return b.join(&planner.HashJoin{Kind: planner.FullJoin, On: []planner.JoinKey{{Left: 1, Right: 1}}, Build: planner.BuildRight, Schema: exectest.JoinSchema(schema, schema)})
		},
		"union of two sorts": func(b *squeeze) error {
			for range 2 {
				b.input()
				if err := b.sorted(byNumber, -1); err != nil {
					return err
				}
			}
			return b.unionAll(&planner.UnionAll{Inputs: 2, Schema: b.top().parts[0].Schema()})
		},
	}
}

// squeeze builds one query.
type squeeze struct {
	builder
	parts int
}

// input pushes rows in a number of parts.
func (b *squeeze) input() {
	schema, batches := exectest.Numbered(squeezedRows, func(i int) int64 { return int64(i * 7 % squeezedRows) })
	s := &stream{}
	for p := range b.parts {
		m := &exectest.Source{Output: schema}
		for i := p; i < len(batches); i += b.parts {
			m.Batches = append(m.Batches, batches[i])
		}
		s.parts = append(s.parts, m)
	}
	b.push(s)
}

// aggregate is a partial aggregate and the final one.
func (b *squeeze) aggregate(groupBy []int, calls ...planner.AggCall) error {
	partial, final := aggtest.Stages(vectest.PublicSchema(b.top().parts[0].Schema()), groupBy, calls)
	if err := b.unary(partial); err != nil {
		return err
	}
	return b.unary(final)
}

// runSqueezed returns the rows of a query over inputs of several parts.
func runSqueezed(query func(*squeeze) error, parts int, env *Env) ([]string, error) {
	b := &squeeze{builder: builder{env: env.Shared(), parallelism: parts}, parts: parts}
	if err := query(b); err != nil {
		return nil, err
	}
	rows, err := exectest.DrainCtx(context.Background(), operator.NewUnion(b.top().parts))
	return vectest.SortedTexts(rows), err
}

// TestSpillersNeedOneBatch runs spilling operators with the minimum budget, and with a budget that another operator
// holds entirely, as a sort does while it waits for its consumer.
func TestSpillersNeedOneBatch(t *testing.T) {
	for name, query := range squeezed() {
		want, err := runSqueezed(query, 1, &Env{})
		if err != nil {
			t.Fatal(err)
		}
		for _, parts := range []int{1, 2, 4} {
			for _, c := range []struct {
				name         string
				limit, taken int64
			}{{"least", leastBudget, 0}, {"taken", squeezedBudget, squeezedBudget}} {
				t.Run(fmt.Sprintf("%s/%d/%s", name, parts, c.name), func(t *testing.T) {
					if parts == 1 {
						testtier.LongSequential(t)
					} else if parts != 2 {
						testtier.Long(t)
					}
					budget := NewBudget("query", c.limit, nil)
					other := budget.Account("another operator")
					if err := other.Reserve(c.taken); err != nil {
						t.Fatal(err)
					}
					got, err := runSqueezed(query, parts, &Env{Budget: budget, SpillDir: t.TempDir()})
					if err != nil {
						t.Fatal(err)
					}
					vectest.EqualTexts(t, got, want)
					other.Close()
					vectest.MustBeEmpty(t, budget)
				})
			}
		}
	}
}

// TestJoinLosesItsRoom lets somebody else take all that is left at each of the moments
// in which a join that remembers its stored rows wants more memory.
func TestJoinLosesItsRoom(t *testing.T) {
	testtier.LongSequential(t)
	query := squeezed()["left join"]
	want, err := runSqueezed(query, 1, &Env{})
	if err != nil {
		t.Fatal(err)
	}
	for moment, over := int64(1), false; !over; moment++ {
		budget := NewBudget("query", squeezedBudget, nil)
		other := budget.Account("another operator")
		asked := int64(0)
		budget.Until(hookedContext{t.Context(), func() { // is asked before each reservation, by one part
			if asked++; asked == moment {
				mem.Charge(other, squeezedBudget-budget.Used())
			}
		}})
		got, err := runSqueezed(query, 1, &Env{Budget: budget, SpillDir: t.TempDir()})
		if err != nil {
			t.Fatalf("without room for reservation %d: %v", moment, err)
		}
		vectest.EqualTexts(t, got, want)
		over = asked < moment
		other.Close()
		vectest.MustBeEmpty(t, budget)
	}
}

// TestRecursionOverflows lets a recursion remember its rows where others hold all memory.
func TestRecursionOverflows(t *testing.T) {
	budget := NewBudget("query", 64<<10, nil)
	other := budget.Account("another operator")
	if err := other.Reserve(64 << 10); err != nil {
		t.Fatal(err)
	}
	op := vectest.Must(Build(t.Context(), countingOps(true, 500), &Env{Budget: budget, SpillDir: t.TempDir()}))
	if rows, err := exectest.DrainCtx(t.Context(), op); err != nil || len(rows) != 500 {
		t.Errorf("%d rows, error %v", len(rows), err)
	}
	other.Close()
	vectest.MustBeEmpty(t, budget)
}

// hookedContext calls hook whenever it is checked for cancellation.
type hookedContext struct {
	context.Context
	hook func()
}

func (c hookedContext) Err() error {
	c.hook()
	return c.Context.Err()
}
