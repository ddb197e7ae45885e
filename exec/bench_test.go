package exec

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/join"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// replayOp emits the same batches again and again without copying them.
type replayOp struct {
	exectest.Source
	times int
}

func (r *replayOp) Close() error { return nil }

func (r *replayOp) Next(context.Context) (*columnar.Batch, error) {
	if r.Pos == len(r.Batches)*r.times {
		return nil, nil
	}
	b := r.Batches[r.Pos%len(r.Batches)]
	r.Pos++
	return b, nil
}

func reportRows(b *testing.B, rows int) {
	b.ReportMetric(float64(rows)*float64(b.N)/b.Elapsed().Seconds()/1e6, "Mrows/s")
}

func drainBench(b *testing.B, op Operator) (rows int) {
	for {
		batch, err := op.Next(context.Background())
		if err != nil {
			b.Fatal(err)
		}
		if batch == nil {
			break
		}
		rows += batch.Rows()
	}
	if err := op.Close(); err != nil {
		b.Fatal(err)
	}
	return rows
}

// BenchmarkAggregateQ1 groups by two flags and computes eight aggregates, the
// products being computed already.
func BenchmarkAggregateQ1(b *testing.B) {
	const batches, times = 16, 16
	short := catalog.PhysicalType(catalog.Decimal(12, 2))
	schema := vectest.Schema(catalog.Text, catalog.Text, short, short, catalog.PhysicalType(catalog.Decimal(18, 4)), catalog.PhysicalType(catalog.Decimal(18, 6)), short)
	var data []*columnar.Batch
	for range batches {
		n := columnar.BatchRows
		batch := &columnar.Batch{Len: n, Cols: []*columnar.Vector{vectest.Flags(n, "ANR"), vectest.Flags(n, "FO")}}
		for c := 2; c < 7; c++ {
			batch.Cols = append(batch.Cols, vectest.Ints(schema.Field(c).Type, n, func(int) int64 { return rand.Int64N(1e9) }))
		}
		data = append(data, batch)
	}
	var calls []planner.AggCall
	for _, c := range []struct {
		f   planner.AggFunc
		arg int
	}{{planner.Sum, 2}, {planner.Sum, 3}, {planner.Sum, 4}, {planner.Sum, 5}, {planner.Avg, 2}, {planner.Avg, 3}, {planner.Avg, 6}} {
		calls = append(calls, planner.AggCall{Func: c.f, Arg: c.arg, DataType: aggtest.ResultType(c.f, schema.Field(c.arg).Type)})
	}
	calls = append(calls, planner.AggCall{Func: planner.Count, Arg: -1, DataType: catalog.BigInt})
	for b.Loop() {
		in := &replayOp{Source: exectest.Source{Output: schema, Batches: data}, times: times}
		drainBench(b, vectest.Must(aggtest.TwoPhase([]Operator{in}, []int{0, 1}, calls, nil)))
	}
	reportRows(b, batches*times*columnar.BatchRows)
}

// BenchmarkFilterSumQ6 filters by a range of dates and a quantity and sums.
func BenchmarkFilterSumQ6(b *testing.B) {
	const batches, times = 16, 16
	short := catalog.PhysicalType(catalog.Decimal(12, 2))
	schema := vectest.Schema(catalog.Date, short, short)
	var data []*columnar.Batch
	for range batches {
		n := columnar.BatchRows
		data = append(data, &columnar.Batch{Len: n, Cols: []*columnar.Vector{
			vectest.Ints(catalog.Date, n, func(int) int64 { return 8000 + rand.Int64N(2500) }),
			vectest.Ints(short, n, func(int) int64 { return rand.Int64N(5000) }),
			vectest.Ints(short, n, func(int) int64 { return rand.Int64N(1e7) }),
		}})
	}
	date := func(days int64) planner.Expr { return &planner.Literal{Value: days, DataType: catalog.Date} }
	compare := func(op string, l, r planner.Expr) planner.Expr {
		return &planner.Call{Func: op, Args: []planner.Expr{l, r}, DataType: catalog.Boolean, Null: true}
	}
	predicate := compare("and", compare(">=", exectest.Column(schema, 0), date(8766)), compare("<", exectest.Column(schema, 0), date(9131)))
	calls := []planner.AggCall{{Func: planner.Sum, Arg: 2, DataType: catalog.Decimal(38, 2)}}
	for b.Loop() {
		in := &replayOp{Source: exectest.Source{Output: schema, Batches: data}, times: times}
		drainBench(b, vectest.Must(aggtest.TwoPhase([]Operator{vectest.Must(operator.NewFilter(in, predicate, nil))}, nil, calls, nil)))
	}
	reportRows(b, batches*times*columnar.BatchRows)
}

// BenchmarkJoin probes 1 M rows against 100 k build rows with unique keys.
func BenchmarkJoin(b *testing.B) {
	const buildRows, probeRows = 100_000, 1_000_000
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	side := func(rows int, key func(i int) int64) []*columnar.Batch {
		var out []*columnar.Batch
		for lo := 0; lo < rows; lo += columnar.BatchRows {
			n := min(columnar.BatchRows, rows-lo)
			out = append(out, &columnar.Batch{Len: n, Cols: []*columnar.Vector{
				vectest.Ints(catalog.BigInt, n, func(i int) int64 { return key(lo + i) }), vectest.Ints(catalog.BigInt, n, func(i int) int64 { return int64(i) })}})
		}
		return out
	}
	order := rand.Perm(buildRows)
	build := side(buildRows, func(i int) int64 { return int64(order[i]) })
	probe := side(probeRows, func(int) int64 { return rand.Int64N(buildRows * 2) })
	op := &planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: exectest.JoinSchema(schema, schema)}
	for b.Loop() {
		in := func(batches []*columnar.Batch) []Operator {
			return []Operator{&replayOp{Source: exectest.Source{Output: schema, Batches: batches}, times: 1}}
		}
		drainBench(b, vectest.Must(join.New(op, in(probe), in(build), nil, &Env{}))[0])
	}
	reportRows(b, probeRows)
}

func BenchmarkSort(b *testing.B) {
	const rows = 1 << 20
	schema := vectest.Schema(catalog.BigInt, catalog.Date)
	var data []*columnar.Batch
	for range rows / columnar.BatchRows {
		n := columnar.BatchRows
		data = append(data, &columnar.Batch{Len: n, Cols: []*columnar.Vector{
			vectest.Ints(catalog.BigInt, n, func(int) int64 { return rand.Int64() }), vectest.Ints(catalog.Date, n, func(int) int64 { return rand.Int64N(2500) })}})
	}
	for name, keys := range map[string][]planner.SortKey{"bigint": {{Column: 0}}, "date,bigint": {{Column: 1, Descending: true}, {Column: 0}}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				drainBench(b, vectest.Must(sorting.NewSort(&replayOp{Source: exectest.Source{Output: schema, Batches: data}, times: 1}, keys, &Env{})))
			}
			reportRows(b, rows)
		})
		b.Run("top 100 by "+name, func(b *testing.B) {
			for b.Loop() {
				drainBench(b, vectest.Must(sorting.NewTopK(&replayOp{Source: exectest.Source{Output: schema, Batches: data}, times: 1}, keys, len(keys), 100, nil, &Env{})))
			}
			reportRows(b, rows)
		})
	}
}

// BenchmarkPartition divides three columns among three consumers by a key without
// its lowest bits: in the order of the key, and in none.
func BenchmarkPartition(b *testing.B) {
	const batches, times = 64, 4
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.BigInt)
	for _, order := range []string{"sorted", "shuffled"} {
		var data []*columnar.Batch
		for at := range batches {
			n := columnar.BatchRows
			batch := &columnar.Batch{Len: n}
			for range 3 {
				batch.Cols = append(batch.Cols, vectest.Ints(catalog.BigInt, n, func(i int) int64 {
					if order == "sorted" {
						return int64(at*n+i) / 4
					}
					return rand.Int64N(batches * columnar.BatchRows / 4)
				}))
			}
			data = append(data, batch)
		}
		b.Run(order, func(b *testing.B) {
			for b.Loop() {
				in := &replayOp{Source: exectest.Source{Output: schema, Batches: data}, times: times}
				f := vectest.Must(NewPartitioner(b.Context(), in, Partitioning{Keys: []int{0}, Partitions: 3, Grain: 4}, 2, &Env{}))
				var readers sync.WaitGroup
				for _, out := range f.Outputs() {
					readers.Go(func() { drainBench(b, out) })
				}
				readers.Wait()
				if err := f.Close(); err != nil {
					b.Fatal(err)
				}
			}
			reportRows(b, batches*times*columnar.BatchRows)
		})
	}
}
