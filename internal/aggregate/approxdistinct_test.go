package aggregate

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/internal/base/coltype"
)

// Nodes of different releases merge their sketches, so a value must keep its hash.
func TestHashIntegerEqualsHashOfKey(t *testing.T) {
	r, values := rand.New(rand.NewPCG(1, 2)), []int64{0, 1, -1, math.MinInt64, math.MaxInt64}
	for range 1000 {
		values = append(values, int64(r.Uint64()))
	}
	for _, x := range values {
		if key, err := catalog.AppendKeyValue(nil, catalog.BigInt, x); err != nil || hashInteger(x) != xxhash.Sum64(key) {
			t.Fatalf("%d has another hash: %v", x, err)
		}
		f := math.Float64frombits(uint64(x))
		if key, err := catalog.AppendKeyValue(nil, catalog.Double, f); err != nil || hashInteger(coltype.FloatKey(f)) != xxhash.Sum64(key) {
			t.Fatalf("%g has another hash: %v", f, err)
		}
	}
}
