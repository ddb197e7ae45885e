package segment

import (
	"bytes"
	"math/big"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// A block's zone has only eight bytes of a numeric's key, which may be much longer.
func TestKeysAroundBoundTheNumericsOfABlock(t *testing.T) {
	r, decoded := rand.New(rand.NewPCG(1, 1)), 0
	for range 30 {
		values, err := columnar.NewBuilder(coltype.Numeric)
		if err != nil {
			t.Fatal(err)
		}
		base, scale := new(big.Int).Lsh(big.NewInt(r.Int64N(7)-3), r.UintN(130)), r.IntN(40)
		for range 3 { // Each block repeats one value.
			offset := new(big.Int).Lsh(big.NewInt(r.Int64N(200)-100), r.UintN(70))
			value := numeric.FromBig(offset.Add(offset, base), scale).Append(nil)
			for range BlockRows {
				if err := values.AppendBytes(value); err != nil {
					t.Fatal(err)
				}
			}
		}
		v := values.Finish()
		zone, blocks := zonesOf(v)
		for b, z := range blocks {
			key := catalog.AppendKey(nil, []*columnar.Vector{v}, b*BlockRows)
			f := Filter{test: func(low, high any) (some, all bool) {
				least, _ := catalog.AppendKeyValue(nil, v.Type, low)
				most, _ := catalog.AppendKeyValue(nil, v.Type, high)
				decoded++
				return bytes.Compare(least, key) <= 0 && bytes.Compare(key, most) <= 0, false
			}}
			least, most := (&ColumnMeta{Zone: zone}).keysAround(v.Type, z)
			if some, _ := f.testKeys(v.Type, least, most); !some {
				t.Fatalf("%x is not between %x and %x", key, least, most)
			}
		}
	}
	if decoded < 30 {
		t.Errorf("only %d blocks have bounds", decoded)
	}
}
