package exchange

import (
	"fmt"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
)

// TestRowsWithoutAKeyAreSpread divides rows of which every second one has no key, by
// each of the ways that there are: the others go where they always do.
func TestRowsWithoutAKeyAreSpread(t *testing.T) {
	const partitions, rows = 3, 5000
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	divide := func(by Partitioning) (with [partitions][]string, without [partitions]int) {
		keys := make([]int64, rows)
		for i := range keys {
			keys[i] = int64(i / 8)
		}
		b := &columnar.Batch{Len: rows, Cols: []*columnar.Vector{vectest.IntVector(keys), vectest.IntVector(keys)}}
		b.Cols[0].Valid = make([]byte, (rows+7)/8)
		for i := range b.Cols[0].Valid {
			b.Cols[0].Valid[i] = 0x55
		}
		by.Keys, by.Partitions = []int{0}, partitions
		f := vectest.Must(NewPartitioner(t.Context(), &exectest.Source{Output: schema, Batches: []*columnar.Batch{b}}, by, 2, &operator.Env{}))
		defer f.Close()
		parts, errs := exectest.Consume(f.Outputs())
		for p, rows := range parts {
			if errs[p] != nil {
				t.Fatal(errs[p])
			}
			for _, r := range rows {
				if r[0] == nil {
					without[p]++
				} else {
					with[p] = append(with[p], r.Text())
				}
			}
		}
		return with, without
	}
	for name, by := range map[string]Partitioning{"hash": {}, "grain": {Grain: 2}, "buckets": {Owners: []int32{0, 1, 2, 0}}} {
		want, together := divide(by)
		by.SpreadNulls = true
		got, apart := divide(by)
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: rows with a key have gone elsewhere", name)
		}
		for p, n := range apart {
			if n < rows/2/partitions || n > rows/2/partitions+1 || together[p] != 0 && together[p] != rows/2 {
				t.Errorf("%s: partition %d of %d has %d rows without a key, and %d where they stay together", name, p, partitions, n, together[p])
			}
		}
	}
}
