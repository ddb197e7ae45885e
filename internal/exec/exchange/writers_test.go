package exchange

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func TestDividersOfWrites(t *testing.T) {
	keys := []*columnar.Vector{{Type: catalog.BigInt, Len: 6, Data: columnar.Bytes([]int64{-5, 0, 9, 10, 20, 19})}}
	batch := &columnar.Batch{Cols: keys, Len: 6, Sel: []int32{0, 2, 3, 4, 5}}
	lows := [][]byte{catalog.AppendKey(nil, keys, 4), nil, catalog.AppendKey(nil, keys, 3)}
	for name, test := range map[string]struct {
		by   Partitioning
		want []int32 // for the batch, twice
	}{
		"runs":   {Partitioning{Partitions: 2, RunRows: 3}, []int32{0, 0, 0, 1, 1, 1, 0, 0, 0, 1}},
		"ranges": {Partitioning{Partitions: 3, Keys: []int{0}, KeyLows: lows}, []int32{1, 1, 2, 0, 2, 1, 1, 2, 0, 2}},
	} {
		d := newDivider(test.by)
		if got := d.divide(batch, d.divide(batch, nil)); !slices.Equal(got, test.want) {
			t.Errorf("%s: partitions %v, want %v", name, got, test.want)
		}
	}
}
