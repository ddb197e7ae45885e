package sorting

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

// bucketCase is random input for the sorts that use buckets. Column 0 rises through the batches, with
// ties. The first key is that column in one of three cases, and the last key in another.
type bucketCase struct {
	g       *vectest.Generator
	schema  *arrow.Schema
	keys    []planner.SortKey
	batches []*columnar.Batch
}

func newBucketCase(seed uint64, rows, batchRows int) *bucketCase {
	g := vectest.NewGenerator(seed)
	g.Distinct = 2 << g.IntN(10)
	c, types := &bucketCase{g: g}, []arrow.DataType{catalog.BigInt, catalog.Text, catalog.Integer}
	key := func(column int) planner.SortKey {
		return planner.SortKey{Column: column, Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0}
	}
	for range 1 + g.IntN(3) {
		dt := vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))]
		if g.IntN(4) == 0 {
			dt = catalog.Text
		}
		c.keys, types = append(c.keys, key(len(types))), append(types, dt)
	}
	if at := g.IntN(3); at < 2 {
		c.keys = slices.Insert(c.keys, at*len(c.keys), key(0))
	}
	c.schema = vectest.Schema(types...)
	first, ties, constants := 0, 1+g.IntN(5), g.IntN(2*rows)
	for first < rows {
		for _, b := range g.Batches(c.schema, 1+g.IntN(batchRows)) {
			b.Cols[0] = vectest.Ints(catalog.BigInt, b.Len, func(i int) int64 { return int64((first + i) / ties) })
			if first < constants {
				b.Cols[1], b.Cols[2] = columnar.NewNull(catalog.Text, b.Len), columnar.NewConst(catalog.Integer, columnar.Bytes([]int32{7}), b.Len)
			}
			c.batches, first = append(c.batches, b), first+b.Len
		}
	}
	return c
}

// inputs distributes the batches round-robin, as a scan does.
func (c *bucketCase) inputs(n int) []operator.Operator {
	inputs := make([]operator.Operator, n)
	for i := range inputs {
		source := &exectest.Source{Output: c.schema}
		for at := i; at < len(c.batches); at += n {
			source.Batches = append(source.Batches, c.batches[at])
		}
		inputs[i] = source
	}
	return inputs
}

// forBucketCases runs small cases with the smallest thresholds, some of which overflow, and two large ones.
func forBucketCases(t *testing.T, run func(t *testing.T, c *bucketCase, env *operator.Env) *bucketSet) {
	overflows, divided := 0, 0
	try := func(seed uint64, c *bucketCase, limit int64) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			env := (&operator.Env{Budget: mem.NewBudget("query", limit, nil), Parallelism: 1 + c.g.IntN(3), SpillDir: t.TempDir()}).Shared()
			if set := run(t, c, env); set != nil && set.blockBuffering.overflowed.Load() {
				overflows++
			} else if set != nil && len(set.buckets) > 1 {
				divided++
			}
			vectest.MustBeEmpty(t, env.Budget)
		})
	}
	for seed := range uint64(2) {
		try(seed, newBucketCase(seed, 24_000, 8000), 0)
	}
	defer threshold.Shrink()()
	for seed := range uint64(100) {
		try(seed+2, newBucketCase(seed+2, 200, 30), []int64{0, 0, 0, 0, 24 << 10}[seed%5])
	}
	if overflows < 5 || divided < 50 {
		t.Errorf("%d cases have overflowed, and %d had several buckets", overflows, divided)
	}
}

func TestParallelSortMatchesOracle(t *testing.T) {
	forBucketCases(t, func(t *testing.T, c *bucketCase, env *operator.Env) *bucketSet {
		inputs := c.inputs(1 + c.g.IntN(3))
		op := vectest.Must(NewParallelSort(inputs, c.keys, env))
		got, want := exectest.Drain(t, op), vectest.RowsOf(c.batches...)
		if len(inputs) == 1 {
			slices.SortStableFunc(want, exectest.CompareRows(c.keys))
			vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(want))
		} else if vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(want)); !slices.IsSortedFunc(got, exectest.CompareRows(c.keys)) {
			t.Error("the rows are out of order")
		}
		if p, ok := op.(*parallelSortOp); ok {
			return p.set
		}
		return nil
	})
}

func TestGroupedSortKeepsGroupsTogether(t *testing.T) {
	forBucketCases(t, func(t *testing.T, c *bucketCase, env *operator.Env) *bucketSet {
		grouped := c.keys[:1+c.g.IntN(len(c.keys))]
		parts := vectest.Must(NewGrouped(c.inputs(2+c.g.IntN(2)), env.Parallelism, c.keys, operator.Sharding{Keys: columnsOf(grouped)}, env))
		outputs, errs := exectest.Consume(parts)
		var firsts []vectest.Row // of the groups
		byGroup, byAll := exectest.CompareRows(grouped), exectest.CompareRows(c.keys)
		for part, rows := range outputs {
			if errs[part] != nil {
				t.Fatal(errs[part])
			}
			for i, row := range rows {
				if i == 0 || byGroup(rows[i-1], row) != 0 {
					firsts = append(firsts, row)
				} else if byAll(rows[i-1], row) > 0 {
					t.Fatalf("%s follows %s", row.Text(), rows[i-1].Text())
				}
			}
		}
		slices.SortFunc(firsts, byGroup)
		if n := len(firsts); len(slices.CompactFunc(firsts, func(a, b vectest.Row) bool { return byGroup(a, b) == 0 })) < n {
			t.Error("a group is divided")
		}
		vectest.EqualTexts(t, vectest.SortedTexts(slices.Concat(outputs...)), vectest.SortedTexts(vectest.RowsOf(c.batches...)))
		return parts[0].(*groupedOp).set
	})
}

func TestParallelSortOfExtremes(t *testing.T) {
	defer threshold.Shrink()()
	g := vectest.NewGenerator(1)
	numbers := []int64{math.MinInt64, math.MinInt64 + 1, -1, 0, 1, math.MaxInt64 - 1, math.MaxInt64}
	texts := []string{"", "\x00", "a", "a\x00", "a\x00\x00", "prefix--", "prefix--\x00", "prefix--prefix--a", "prefix--prefix--b", "\xff\xff\xff\xff\xff\xff\xff\xff\xff"}
	const rows = 120
	schema := vectest.Schema(catalog.BigInt, catalog.Decimal(30, 4), catalog.Bytea)
	b := &columnar.Batch{Len: rows, Cols: []*columnar.Vector{
		vectest.Ints(catalog.BigInt, rows, func(int) int64 { return numbers[g.IntN(len(numbers))] }),
		{Type: schema.Field(1).Type, Len: rows, Data: vectest.Fill(rows, func() [2]int64 { return [2]int64{numbers[g.IntN(len(numbers))], int64(g.IntN(4) - 2)} })},
		{Type: catalog.Bytea, Len: rows, Offsets: []int32{0}},
	}}
	for v := b.Cols[2]; len(v.Offsets) <= rows; v.Offsets = append(v.Offsets, int32(len(v.Data))) {
		v.Data = append(v.Data, texts[g.IntN(len(texts))]...)
	}
	for range 40 {
		var keys []planner.SortKey
		for _, c := range g.Perm(3) {
			keys, b.Cols[c].Valid = append(keys, planner.SortKey{Column: c, Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0}), g.Validity(rows)
		}
		want := vectest.RowsOf(b)
		slices.SortStableFunc(want, exectest.CompareRows(keys))
		in := []operator.Operator{&exectest.Source{Output: schema, Batches: []*columnar.Batch{b}}}
		got := exectest.Drain(t, vectest.Must(NewParallelSort(in, keys, &operator.Env{Parallelism: 2})))
		vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(want))
	}
}

// TestInterleavedSortedInputIsReadInOrder checks the choices that make such input cheap.
func TestInterleavedSortedInputIsReadInOrder(t *testing.T) {
	c := &bucketCase{}
	c.schema, c.batches = exectest.Numbered(80_000, func(i int) int64 { return int64(i) })
	for rising, keys := range [][]planner.SortKey{{{Column: 0}, {Column: 1}}, {{Column: 1}, {Column: 0}}} {
		parts := vectest.Must(NewGrouped(c.inputs(2), 1, keys, operator.Sharding{Keys: columnsOf(keys[:1])}, &operator.Env{Parallelism: 1}))
		g := parts[0].(*groupedOp)
		vectest.Must(g.Next(t.Context()))
		if g.set.hashed != (rising == 1) {
			t.Errorf("key %d rises, and hashed is %t", rising, g.set.hashed)
		}
		if !slices.IsSorted(columnar.Values[int64](&columnar.Vector{Data: g.reader.store.Cols[0].Fixed()})) {
			t.Errorf("key %d rises, but not in a bucket", rising)
		}
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestBlocksFillHalfOfTheBudget has rows that could not be sorted in memory as one bucket. With one
// key for most of them, they are such a bucket.
func TestBlocksFillHalfOfTheBudget(t *testing.T) {
	testtier.Sequential(t)
	limit, schema := threshold.SortBucketBudget.Int(), vectest.Schema(catalog.BigInt)
	for _, c := range []struct {
		rows, every int
		overflows   bool
	}{{limit / 24, 1, false}, {limit / 24, 1000, false}, {limit / 14, 1, true}} {
		b := &columnar.Batch{Len: 4096, Cols: []*columnar.Vector{vectest.Ints(catalog.BigInt, 4096, func(i int) int64 {
			if i%c.every != 0 {
				return 2000
			}
			return int64(i)
		})}}
		in := &exectest.Source{Output: schema, Batches: slices.Repeat([]*columnar.Batch{b}, c.rows/b.Len)}
		env := (&operator.Env{Budget: mem.NewBudget("query", int64(limit), nil), Parallelism: 2, SpillDir: t.TempDir()}).Shared()
		op := vectest.Must(NewParallelSort([]operator.Operator{in}, []planner.SortKey{{}}, env)).(*parallelSortOp)
		var got []int64
		for out := vectest.Must(op.Next(t.Context())); out != nil; out = vectest.Must(op.Next(t.Context())) {
			got = append(got, columnar.Values[int64](out.Cols[0])[:out.Len]...)
		}
		if overflowed := op.set.blockBuffering.overflowed.Load(); overflowed != c.overflows || len(got) != c.rows/b.Len*b.Len || !slices.IsSorted(got) {
			t.Errorf("%+v: %d rows, sorted %t, overflowed %t", c, len(got), slices.IsSorted(got), overflowed)
		}
		vectest.Must(0, op.Close())
		vectest.MustBeEmpty(t, env.Budget)
	}
}

func TestParallelSortEndsEarly(t *testing.T) {
	defer threshold.Shrink()()
	c := &bucketCase{}
	c.schema, c.batches = exectest.NumberedBy(10, 300, func(i int) int64 { return int64(i * 7919 % 300) })
	for batches := range 6 {
		env := &operator.Env{Budget: mem.NewBudget("query", 0, nil), Parallelism: 2}
		op := vectest.Must(NewParallelSort(c.inputs(2), []planner.SortKey{{Column: 1}}, env))
		ctx, cancel := context.WithCancel(t.Context())
		for range batches {
			vectest.Must(op.Next(ctx))
		}
		cancel()
		if _, err := exectest.DrainCtx(ctx, op); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
			t.Errorf("after %d batches: %v", batches, err)
		}
		vectest.MustBeEmpty(t, env.Budget)
	}
	failing := append(c.inputs(1), exectest.Panicking(c.schema))
	op := vectest.Must(NewParallelSort(failing, []planner.SortKey{{}}, &operator.Env{}))
	if _, err := exectest.DrainCtx(t.Context(), op); sqlstate.CodeOf(err) != sqlstate.InternalError {
		t.Errorf("beside a failing input: %v", err)
	}
}

func TestWordSorter(t *testing.T) {
	g := vectest.NewGenerator(1)
	for _, n := range []int{0, 1, 31, 500, 20_000, 70_000} {
		for _, mask := range []uint64{math.MaxUint64, 0x0f0f0f0f0f0f0f0f, 1 << 63, 0xff << 17, 0} {
			words := make([]uint64, n)
			for i := range words {
				words[i] = (g.Uint64()>>(g.IntN(3)*20)&mask)>>17<<17 | uint64(i)
			}
			want := slices.Sorted(slices.Values(words))
			if (&wordSorter{low: 17}).sort(words, make([]uint64, n)); !slices.Equal(words, want) {
				t.Errorf("%d words within %x are out of order", n, mask)
			}
		}
	}
}
