package exchange

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
)

// TestRowsFollowBuckets sends rows of several layouts, NULLs and selections among
// them, to where a table would have rows with their keys.
func TestRowsFollowBuckets(t *testing.T) {
	const partitions = 7 // more than are gone through one by one
	owners := make([]int32, 64)
	for bucket := range owners {
		owners[bucket] = int32(bucket * partitions / len(owners))
	}
	for name, keys := range map[string][]arrow.DataType{
		"bigint":           {catalog.BigInt},
		"integer":          {catalog.Integer},
		"text":             {catalog.Text},
		"text and integer": {catalog.Text, catalog.Integer},
	} {
		t.Run(name, func(t *testing.T) {
			schema := vectest.Schema(append(slices.Clone(keys), catalog.BigInt)...)
			by := Partitioning{Partitions: partitions, Owners: owners}
			for k := range keys {
				by.Keys = append(by.Keys, k)
			}
			batches := vectest.NewGenerator(3).Batches(schema, 9000)
			want := make([][]int64, partitions)
			next := int64(0)
			for _, b := range batches {
				numbers := make([]int64, b.Len)
				for i := range b.Rows() {
					row := vec.RowAt(b.Sel, i)
					bucket := catalog.HashBucket(catalog.AppendKey(nil, b.Cols[:len(keys)], row), uint32(len(owners)))
					numbers[row] = next
					want[owners[bucket]] = append(want[owners[bucket]], next)
					next++
				}
				b.Cols[len(keys)] = vectest.IntVector(numbers)
			}
			f := vectest.Must(NewPartitioner(t.Context(), &exectest.Source{Output: schema, Batches: batches}, by, 2, &operator.Env{}))
			parts, errs := exectest.Consume(f.Outputs())
			for p, rows := range parts {
				if errs[p] != nil {
					t.Fatal(errs[p])
				}
				var got []int64
				for _, r := range rows {
					got = append(got, r[len(keys)].(int64))
				}
				if !slices.Equal(got, want[p]) {
					t.Errorf("partition %d has %d rows, expected %d", p, len(got), len(want[p]))
				}
			}
			if err := f.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestOwnersAreChecked(t *testing.T) {
	for name, by := range map[string]Partitioning{
		"a partition too many": {Keys: []int{0}, Partitions: 2, Owners: []int32{0, 1, 2}},
		"nobody":               {Keys: []int{0}, Partitions: 2, Owners: []int32{0, -1}},
		"with a grain":         {Keys: []int{0}, Partitions: 2, Owners: []int32{0, 1}, Grain: 3},
	} {
		if _, err := NewPartitioner(t.Context(), &exectest.Source{Output: vectest.Schema(catalog.BigInt)}, by, 1, &operator.Env{}); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func BenchmarkRouteBuckets(b *testing.B) {
	keys := make([]int64, columnar.BatchRows)
	for i := range keys {
		keys[i] = int64(i * 7919 % 150_000)
	}
	batch := &columnar.Batch{Len: len(keys), Cols: []*columnar.Vector{vectest.IntVector(keys)}}
	owners := make([]int32, 256)
	for bucket := range owners {
		owners[bucket] = int32(bucket * 3 / len(owners))
	}
	d := newBucketDivider(Partitioning{Keys: []int{0}, Partitions: 3, Owners: owners})
	var parts []int32
	b.ReportAllocs()
	for b.Loop() {
		parts = d.divide(batch, parts[:0])
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(keys)), "ns/row")
}
