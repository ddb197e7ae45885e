package exchange

import (
	"math"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
)

func TestModulus(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	for _, by := range []int{1, 2, 3, 4, 5, 7, 8, 12, 63, 64, 1000, 1 << 20, math.MaxInt32} {
		m := newModulus(by)
		for _, x := range []uint64{0, 1, uint64(by) - 1, uint64(by), uint64(by) + 1, math.MaxUint64 - 1, math.MaxUint64} {
			if m.of(x) != x%uint64(by) {
				t.Errorf("%d modulo %d is %d", x, by, m.of(x))
			}
		}
		for range 10_000 {
			if x := random.Uint64(); m.of(x) != x%uint64(by) {
				t.Fatalf("%d modulo %d is %d", x, by, m.of(x))
			}
		}
	}
}

// TestPartitionerFillsReadBatchesAgain reads many more rows than may wait, of every
// layout of texts: memory stays what the queues take, and a batch keeps its rows
// until its reader asks for the next one.
func TestPartitionerFillsReadBatchesAgain(t *testing.T) {
	const batches, rows, partitions, queue = 200, 2000, 3, 2
	schema := vectest.Schema(catalog.BigInt, catalog.Text)
	g := vectest.NewGenerator(4)
	var in []*columnar.Batch
	want := map[int64]string{}
	for i := range batches {
		keys := make([]int64, rows)
		for j := range keys {
			keys[j] = int64(i*rows + j)
		}
		text := g.Vector(catalog.Text, rows)
		for j, k := range keys {
			want[k] = "null"
			if !text.IsNull(j) {
				want[k] = "=" + string(text.BytesAt(j))
			}
		}
		in = append(in, &columnar.Batch{Len: rows, Cols: []*columnar.Vector{
			{Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(keys)}, text}})
	}
	budget := mem.NewBudget("query", 0, nil)
	f := vectest.Must(NewPartitioner(t.Context(), &exectest.Source{Output: schema, Batches: in}, Partitioning{Keys: []int{0}, Partitions: partitions}, queue, &operator.Env{Budget: budget}))
	outputs := f.Outputs()
	check := rand.New(rand.NewPCG(1, 1))
	over := make([]bool, partitions)
	for left := partitions; left > 0; {
		p := check.IntN(partitions)
		if over[p] {
			continue
		}
		b := vectest.Must(outputs[p].Next(t.Context()))
		if b == nil {
			over[p] = true
			left--
			continue
		}
		for i, k := range columnar.Values[int64](b.Cols[0])[:b.Len] {
			got := "null"
			if !b.Cols[1].IsNull(i) {
				got = "=" + string(b.Cols[1].BytesAt(i))
			}
			if w, ok := want[k]; !ok || w != got {
				t.Fatalf("key %d: text %q, expected %q (there: %t)", k, got, w, ok)
			}
			delete(want, k)
		}
	}
	if len(want) > 0 {
		t.Errorf("%d rows did not come", len(want))
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	// At most as many stores of some 30 bytes a row, twice as large as their rows,
	// as may wait, be filled, read and spare.
	if most := int64(2 * partitions * (queue + 3) * 2 * 2 * threshold.RoutedRows.Int() * 30); budget.Peak() > most {
		t.Errorf("the exchange took %d bytes, expected at most %d", budget.Peak(), most)
	}
	vectest.MustBeEmpty(t, budget)
}

// keyOrder is how the keys of a batch lie: each comes so many times in a row.
type keyOrder struct {
	name                       string
	each                       int
	mixed, some, nulls, narrow bool // shuffled, selected in part, in part without a value, of 32 bits
}

// batch has so many rows of a key, also negative ones, and the row's number. It also
// returns the keys by row.
func (o keyOrder) batch(rows int, random *rand.Rand) (*columnar.Batch, []int64) {
	keys, narrow, numbers := make([]int64, rows), make([]int32, rows), make([]int64, rows)
	for i := range keys {
		keys[i], numbers[i] = int64(i/o.each)-50, int64(i)
	}
	if o.mixed {
		random.Shuffle(rows, func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	}
	for i, k := range keys {
		narrow[i] = int32(k)
	}
	key := &columnar.Vector{Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(keys)}
	if o.narrow {
		key.Type, key.Data = catalog.Integer, columnar.Bytes(narrow)
	}
	if o.nulls {
		key.Valid = make([]byte, columnar.BitmapBytes(rows))
		vec.FillBits(key.Valid, 0, rows/2)
		for i := rows / 2; i < rows; i++ {
			keys[i] = math.MinInt64 // stands for none
		}
	}
	b := &columnar.Batch{Len: rows, Cols: []*columnar.Vector{key, {Type: catalog.BigInt, Len: rows, Data: columnar.Bytes(numbers)}}}
	for i := 0; o.some && i < rows; i++ {
		if i%3 > 0 {
			b.Sel = append(b.Sel, int32(i))
		}
	}
	return b, keys
}

// TestRunsGoWhereSingleRowsGo divides the same keys in the order of their values, in
// which they come in long or short runs, in none, and with some rows selected: all
// producers of an exchange must send a key to the same partition, with its row.
func TestRunsGoWhereSingleRowsGo(t *testing.T) {
	const rows, partitions = 3000, 3
	random := rand.New(rand.NewPCG(7, 8))
	home := map[int64]int{}
	for _, order := range []keyOrder{
		{name: "long runs", each: 16},
		{name: "long runs of narrow keys", each: 16, narrow: true},
		{name: "short runs", each: 1},
		{name: "long runs with nulls", each: 16, nulls: true},
		{name: "selected rows of runs", each: 16, some: true},
		{name: "no runs", each: 1, mixed: true},
		{name: "selected rows without runs", each: 1, mixed: true, some: true},
	} {
		b, keys := order.batch(rows, random)
		f := vectest.Must(NewPartitioner(t.Context(), &exectest.Source{Output: vectest.Schema(b.Cols[0].Type, catalog.BigInt), Batches: []*columnar.Batch{b}},
			Partitioning{Keys: []int{0}, Partitions: partitions, Grain: 3}, 2, &operator.Env{}))
		came := map[int64]bool{}
		for p, out := range f.Outputs() {
			for got := vectest.Must(out.Next(t.Context())); got != nil; got = vectest.Must(out.Next(t.Context())) {
				for i, row := range columnar.Values[int64](got.Cols[1])[:got.Len] {
					key := keys[row]
					if at, seen := home[key]; seen && at != p {
						t.Fatalf("%s: key %d went to partition %d, before to %d", order.name, key, p, at)
					}
					home[key] = p
					if got.Cols[0].IsNull(i) != (key == math.MinInt64) || came[row] || order.some && row%3 == 0 {
						t.Fatalf("%s: row %d has another key, came twice or was not selected", order.name, row)
					}
					came[row] = true
				}
			}
		}
		if len(came) != b.Rows() {
			t.Errorf("%s: %d of %d rows came", order.name, len(came), b.Rows())
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
}
