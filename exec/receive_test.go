package exec

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

// described serves exchanges of one kind, by id.
type described struct {
	kind    planner.Exchange
	sources []Operator
}

func (d *described) OpenExchange(_ context.Context, source *planner.ExchangeSource) (Operator, error) {
	return d.sources[source.Exchange], nil
}

func (d *described) DescribeExchange(*planner.ExchangeSource) *planner.Exchange { return &d.kind }

// toldSource awaits keys. Neither its Announce nor its Close returns before those of all its
// siblings have begun. It pretends that its batches come in messages of three.
type toldSource struct {
	exectest.Source
	together *sync.WaitGroup
	sets     *atomic.Int32
	told     bool
}

func (s *toldSource) Announce(_ context.Context, keys []KeySet) {
	s.told = true
	s.sets.Add(int32(len(keys)))
	s.together.Done()
	s.together.Wait()
}

func (s *toldSource) Buffered() bool { return s.Pos%3 != 0 && s.Pos < len(s.Batches) }

func (s *toldSource) Close() error {
	if !s.told {
		s.Announce(context.Background(), nil)
	}
	return s.Source.Close()
}

// TestShuffledJoins joins n sources with a build side, in fewer and in more parts, and sends
// the result through a repartition.
func TestShuffledJoins(t *testing.T) {
	for _, shrunk := range []bool{false, true} {
		for _, tc := range []struct{ sources, cores, stored int }{{1, 4, 5}, {2, 4, 5}, {3, 3, 5}, {9, 2, 5}, {9, 1, 5}, {9, 2, 0}, {2, 4, 0}} {
			t.Run(fmt.Sprint(shrunk, tc), func(t *testing.T) {
				if shrunk {
					defer threshold.Shrink()()
				}
				schema, batches := exectest.NumberedBy(50, 3000, func(i int) int64 { return int64(i % 10) })
				narrow := vectest.Schema(catalog.BigInt)
				d := &described{kind: planner.Exchange{Kind: planner.HashRepartitionExchange}}
				var ops []planner.Operator
				var together sync.WaitGroup
				var sets atomic.Int32
				together.Add(tc.sources)
				for i, s := range exectest.Distribute(vectest.NewGenerator(1), schema, batches, tc.sources, nil) {
					d.sources = append(d.sources, &toldSource{Source: *s.(*exectest.Source), together: &together, sets: &sets})
					ops = append(ops, &planner.ExchangeSource{Exchange: planner.ExchangeID(i), Schema: schema})
				}
				d.sources = append(d.sources, &exectest.Source{Output: narrow, Batches: []*columnar.Batch{vectest.IntBatch([]int64{0, 1, 2, 3, 4}[:tc.stored]...)}})
				ops = append(ops, &planner.ExchangeSource{Exchange: planner.ExchangeID(tc.sources), Input: 1, Schema: narrow},
					&planner.HashJoin{Kind: planner.InnerJoin, Build: planner.BuildRight, On: []planner.JoinKey{{}}, Schema: exectest.JoinOutput(planner.InnerJoin, schema, narrow)},
					&planner.ExchangeSink{})
				env := &Env{Exchanges: d, Parallelism: tc.cores, Budget: NewBudget("query", 0, nil), Profile: NewProfile(false)}
				op := vectest.Must(Build(t.Context(), ops, env))
				fan := vectest.Must(NewPartitioner(t.Context(), op, Partitioning{Keys: []int{1}, Partitions: 3}, 1, env))
				parts, errs := exectest.Consume(fan.Outputs())
				var got, want []vectest.Row
				for i := range parts {
					if got = append(got, parts[i]...); errs[i] != nil {
						t.Fatal(errs[i])
					}
				}
				for _, row := range vectest.RowsOf(batches...) {
					if row[0].(int64) < int64(tc.stored) {
						want = append(want, append(row, row[0]))
					}
				}
				vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(want))
				if n := env.Profile.Operators()[tc.sources+1].Parts; n != tc.cores {
					t.Errorf("the join has %d parts", n)
				}
				if n := int(sets.Load()); n != tc.sources*min(tc.stored, 1) {
					t.Errorf("%d sets were told", n)
				}
				vectest.MustBeEmpty(t, env.Budget)
			})
		}
	}
}

// A single source that may be sorted, or that feeds a table, stays one part.
func TestShuffleKeepsOrder(t *testing.T) {
	schema, batches := exectest.NumberedBy(10, 2000, func(i int) int64 { return int64(i) })
	for _, kind := range []planner.Exchange{{Kind: planner.MergeExchange}, {Kind: planner.SharedExchange}, {Kind: planner.HashRepartitionExchange, ToWriter: true}} {
		project := &planner.ProjectOp{Schema: schema}
		for i := range schema.NumFields() {
			project.Exprs = append(project.Exprs, planner.ColumnOf(schema, i))
		}
		d := &described{kind: kind, sources: []Operator{&exectest.Source{Output: schema, Batches: batches}}}
		op := vectest.Must(Build(t.Context(), []planner.Operator{&planner.ExchangeSource{Schema: schema}, project}, &Env{Exchanges: d, Parallelism: 4}))
		vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, op)), vectest.ExactTexts(vectest.RowsOf(batches...)))
	}
}

// The failure of one source reaches all parts, although the other sources never end.
func TestShuffleStopsAtAnError(t *testing.T) {
	schema, batches := exectest.NumberedBy(10, 100, func(i int) int64 { return int64(i) })
	for _, failing := range []Operator{
		&exectest.Source{Output: schema, Batches: batches, Err: sqlstate.New(sqlstate.InternalError, "broken")}, exectest.Panicking(schema),
	} {
		env := &Env{Budget: NewBudget("query", 0, nil)}
		_, errs := exectest.Consume(operator.NewShuffle([]Operator{&exectest.Source{Output: schema, Batches: batches, Endless: true}, failing}, 3, env))
		for _, err := range errs {
			if sqlstate.CodeOf(err) != sqlstate.InternalError {
				t.Errorf("error %v", err)
			}
		}
		vectest.MustBeEmpty(t, env.Budget)
	}
}

// The shards of an aggregate keep the runs of keys that a repartition has kept.
func TestShardsKeepRunsOfKeys(t *testing.T) {
	const groups, grain = 4096, 6
	schema, batches := exectest.NumberedBy(512, 2*groups, func(i int) int64 { return int64(i % groups) })
	d := &described{kind: planner.Exchange{Kind: planner.HashRepartitionExchange, Keys: []int{0}, Grain: grain}, sources: []Operator{&exectest.Source{Output: schema, Batches: batches}}}
	count := &planner.CompleteAggregate{GroupBy: []int{0}, Calls: []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt}}, Schema: vectest.Schema(catalog.BigInt, catalog.BigInt)}
	op := vectest.Must(Build(t.Context(), []planner.Operator{&planner.ExchangeSource{Schema: schema}, count}, &Env{Exchanges: d, Parallelism: 4}))
	rows, breaks := exectest.Drain(t, op), 0
	for i, row := range rows {
		if row[1] != int64(2) {
			t.Fatalf("group %v has %v rows", row[0], row[1])
		}
		if i > 0 && row[0].(int64) != rows[i-1][0].(int64)+1 {
			breaks++
		}
	}
	if len(rows) != groups || breaks > groups>>grain {
		t.Errorf("%d groups come in %d runs", len(rows), breaks+1)
	}
}
