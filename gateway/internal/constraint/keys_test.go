package constraint

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

// keysOf returns the Keys of some values of one BIGINT column.
func keysOf(values ...int64) *Keys {
	keys := &Keys{}
	for part := range slices.Chunk(values, columnar.BatchRows) {
		keys.Add(&columnar.Batch{Len: len(part), Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: len(part), Data: columnar.Bytes(part)}}}, []int{0})
	}
	return keys
}

func TestKeysKeepTheirHashesBeyondTheList(t *testing.T) {
	few, _ := keysOf(0, 1, 2, 1).Hashes()
	for _, rows := range []int{MaxListed, MaxListed + 1, MaxHashed, MaxHashed + 1} {
		values := make([]int64, rows)
		for i := range values {
			values[i] = int64(i % 3)
		}
		keys := keysOf(values[:rows/2]...)
		keys.Merge(keysOf(values[rows/2:]...))
		hashes, all := keys.Hashes()
		if keys.Listed() != (rows <= MaxListed) || all != (rows > MaxHashed) || !all && (len(hashes) != 3 || !slices.Equal(hashes, few)) {
			t.Errorf("%d rows: listed %t, all %t, hashes %v", rows, keys.Listed(), all, hashes)
		}
	}
}

func TestBeyondKeepsTheValuesThatHaveGainedRows(t *testing.T) {
	got, _ := keysOf(1, 1, 2, 2, 3).minus(keysOf(1, 2, 2, 4)).Hashes()
	if want, _ := keysOf(1, 3).Hashes(); !slices.Equal(got, want) {
		t.Errorf("the hashes are %v, want %v", got, want)
	}
}
