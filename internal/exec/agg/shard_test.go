package agg_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/agg"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

// TestAggregateShards compares an aggregate that several parts build with one
// that a single one does, for every kind of ending.
func TestAggregateShards(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := vectest.NewGenerator(seed)
			schema := vectest.Schema(vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))], vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))], catalog.BigInt)
			batches := g.Batches(schema, 8000)
			calls := []planner.AggCall{
				{Func: planner.Count, Arg: 2, Distinct: true, DataType: catalog.BigInt, Name: "d"},
				{Func: planner.Max, Arg: 2, DataType: catalog.BigInt, Name: "m"},
			}
			op := &planner.CompleteAggregate{GroupBy: []int{0, 1}, Calls: calls, Schema: vectest.PublicSchema(vectest.Schema(
				schema.Field(0).Type, schema.Field(1).Type, catalog.BigInt, catalog.BigInt))}
			closed := 0
			parts := exectest.Distribute(g, schema, batches, 3, &closed)
			budget := mem.NewBudget("query", 0, nil)
			env := &operator.Env{Budget: budget}
			build := func(in operator.Operator) (operator.Operator, error) { return agg.NewComplete(in, op, env, 0) }
			want := vectest.SortedTexts(exectest.Drain(t, vectest.Must(build(&exectest.Source{Output: schema, Batches: batches}))))
			got := vectest.SortedTexts(exectest.Drain(t, operator.NewUnion(shards(parts, op.GroupBy, 4, env, build))))
			vectest.EqualTexts(t, got, want)
			vectest.MustBeEmpty(t, budget)
			if closed != 3 {
				t.Errorf("%d inputs were closed", closed)
			}
		})
	}
}

func TestAggregateShardsFail(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	op := &planner.FinalAggregate{GroupBy: []int{0}, Schema: schema}
	broken := errors.New("broken input")
	ok := func() operator.Operator {
		return &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(1, 2)}, Endless: true}
	}
	for name, c := range map[string]struct {
		bad  operator.Operator
		code sqlstate.Code
		want string
	}{
		"error": {&exectest.Source{Output: schema, Err: broken}, "", "broken input"},
		"panic": {exectest.Panicking(schema), sqlstate.InternalError, "in the operator panic: broken kernel"},
	} {
		t.Run(name, func(t *testing.T) {
			budget := mem.NewBudget("query", 0, nil)
			parts := shards([]operator.Operator{ok(), c.bad, ok()}, op.GroupBy, 2, &operator.Env{Budget: budget}, func(in operator.Operator) (operator.Operator, error) {
				return agg.NewFinal(in, op, &operator.Env{Budget: budget}, 0)
			})
			_, err := exectest.DrainCtx(context.Background(), operator.NewUnion(parts))
			if err == nil || !strings.Contains(err.Error(), c.want) || c.code != "" && sqlstate.CodeOf(err) != c.code {
				t.Errorf("error %v", err)
			}
			vectest.MustBeEmpty(t, budget)
		})
	}
	t.Run("cancel", func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		parts := shards([]operator.Operator{ok(), &cancelOp{Source: exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(1)}, Endless: true}, cancel: cancel}},
			op.GroupBy, 2, &operator.Env{}, func(in operator.Operator) (operator.Operator, error) { return agg.NewFinal(in, op, &operator.Env{}, 0) })
		if _, err := exectest.DrainCtx(ctx, operator.NewUnion(parts)); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
			t.Errorf("error %v", err)
		}
	})
}

func shards(inputs []operator.Operator, keys []int, n int, env *operator.Env, build func(operator.Operator) (operator.Operator, error)) []operator.Operator {
	return vectest.Must(operator.NewShards(inputs, n, operator.Sharding{Keys: keys, Outputs: keys, New: func(in operator.Operator) (operator.Sink, error) {
		return vectest.Must(build(in)).(operator.Sink), nil
	}}, env))
}

// cancelOp cancels a query when it is first read.
type cancelOp struct {
	exectest.Source
	cancel context.CancelFunc
}

func (c *cancelOp) Next(ctx context.Context) (*columnar.Batch, error) {
	c.cancel()
	return c.Source.Next(ctx)
}
