package exchange

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TestFrequentKeysAreSpread divides rows of which two thirds have one of two frequent
// keys: with one side's rule they go anywhere, evenly, with the other's to every
// partition. All others go where they always do.
func TestFrequentKeysAreSpread(t *testing.T) {
	const partitions, rows = 3, 6000
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	keys, numbers := make([]int64, rows), make([]int64, rows)
	for i := range keys {
		keys[i], numbers[i] = []int64{7, 100 + int64(i), -12}[i%3], int64(i)
	}
	divide := func(by Partitioning, sel []int32) (out [partitions][]int64) {
		b := &columnar.Batch{Len: rows, Sel: sel, Cols: []*columnar.Vector{vectest.IntVector(keys), vectest.IntVector(numbers)}}
		by.Keys, by.Partitions = []int{0}, partitions
		f := vectest.Must(NewPartitioner(t.Context(), &exectest.Source{Output: schema, Batches: []*columnar.Batch{b}}, by, 2, &operator.Env{}))
		defer f.Close()
		parts, errs := exectest.Consume(f.Outputs())
		for p, got := range parts {
			if errs[p] != nil {
				t.Fatal(errs[p])
			}
			for _, r := range got {
				out[p] = append(out[p], r[1].(int64))
			}
			slices.Sort(out[p])
		}
		return out
	}
	frequent := func(n int64) bool { return n%3 != 1 }
	// Keys of another width are the same keys.
	values := []*planner.Literal{{Value: int64(7), DataType: catalog.Integer}, {Value: int64(-12), DataType: catalog.Integer}}
	every := make([]int32, rows)
	for i := range every {
		every[i] = int32(i)
	}
	for name, sel := range map[string][]int32{"all rows": nil, "selected rows": every[rows/4:]} {
		plain := divide(Partitioning{}, sel)
		spread := divide(Partitioning{Spread: values}, sel)
		copied := divide(Partitioning{Copied: values}, sel)
		first := int64(0)
		if sel != nil {
			first = int64(sel[0])
		}
		var all, anywhere []int64
		for n := first; n < rows; n++ {
			if frequent(n) {
				all = append(all, n)
			}
		}
		for p := range partitions {
			home := slices.DeleteFunc(slices.Clone(plain[p]), frequent)
			others := func(n int64) bool { return !frequent(n) }
			if got := slices.DeleteFunc(slices.Clone(spread[p]), frequent); !slices.Equal(got, home) {
				t.Errorf("%s, partition %d: spreading moves rows without a frequent key", name, p)
			}
			if got := slices.DeleteFunc(slices.Clone(copied[p]), frequent); !slices.Equal(got, home) {
				t.Errorf("%s, partition %d: copying moves rows without a frequent key", name, p)
			}
			here := slices.DeleteFunc(slices.Clone(spread[p]), others)
			if want := len(all) / partitions; len(here) < want || len(here) > want+1 {
				t.Errorf("%s, partition %d has %d rows with a frequent key, of %d", name, p, len(here), len(all))
			}
			anywhere = append(anywhere, here...)
			if got := slices.DeleteFunc(slices.Clone(copied[p]), others); !slices.Equal(got, all) {
				t.Errorf("%s, partition %d has %d copies of %d rows with a frequent key", name, p, len(got), len(all))
			}
		}
		if slices.Sort(anywhere); !slices.Equal(anywhere, all) {
			t.Errorf("%s: %d rows with a frequent key became %d", name, len(all), len(anywhere))
		}
	}
}
