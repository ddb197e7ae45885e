package keyindex

import (
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

func TestKeysInStretchesNeedNoHashTable(t *testing.T) {
	vector := func(keys []int64) []*columnar.Vector {
		return []*columnar.Vector{{Type: catalog.BigInt, Len: len(keys), Data: columnar.Bytes(keys)}}
	}
	for _, c := range []struct {
		step, stretch   int64
		copies          int
		presence, paged bool
	}{{50, 1e6, 1, false, true}, {50, 1e6, 2, false, true}, {50, 1e6, 1, true, true}, {999, 1e6, 1, false, false}, {50, 1e9, 1, false, false}} {
		var keys []int64
		rowOf, probes := map[int64]int32{}, []int64{math.MinInt64, math.MaxInt64}
		for i := range int64(8000) {
			key := (i/1000-3)*c.stretch + i%1000*c.step
			keys, probes, rowOf[key] = append(keys, key), append(probes, key-1, key, key+1, key+c.stretch/2), int32(i)
		}
		keys, acct := slices.Repeat(keys, c.copies), &mem.Account{}
		store, err := rowstore.New(arrow.NewSchema([]arrow.Field{{Type: catalog.BigInt}}, nil), acct)
		if err != nil || store.Append(vector(keys), nil, len(keys)) != nil {
			t.Fatal("storing the keys:", err)
		}
		x, err := Build(t.Context(), Keys{Cols: store.Cols, NullSafe: []bool{false}, OnlyPresence: c.presence}, 2, acct)
		if err != nil || (x.packing.pages != nil) != c.paged {
			t.Fatalf("%+v: %v, or the other kind of index", c, err)
		}
		finder := x.NewFinder()
		for batch := range slices.Chunk(probes, columnar.BatchRows) {
			ids := make([]int32, len(batch))
			finder.Find(vector(batch), nil, ids)
			for i, key := range batch {
				want, stored := rowOf[key]
				if x.KeyOf != nil {
					want = x.KeyOf[want]
				}
				if ids[i] >= 0 != stored || stored && !c.presence && ids[i] != want {
					t.Fatalf("%+v: key %d has id %d", c, key, ids[i])
				}
			}
		}
	}
}
