package aggregate

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func TestMomentLoopsAgreeWithSingleRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	digit := func() float64 { return float64(rng.IntN(19) - 9) }
	for name, c := range map[string]struct {
		later func() float64 // the values after two batches of digits
		small bool
	}{
		"digits":       {digit, true},
		"thousands":    {func() float64 { return float64(rng.IntN(1 << 14)) }, true},
		"many large":   {func() float64 { return float64(rng.IntN(1 << 17)) }, false},
		"huge":         {func() float64 { return float64(rng.Int32() - math.MaxInt32/2) }, false},
		"the least":    {func() float64 { return math.MinInt32 }, false},
		"beyond int32": {func() float64 { return float64(rng.Int64()) }, false},
		"fractions":    {rng.NormFloat64, false},
		"infinite":     {func() float64 { return []float64{1, math.Inf(1)}[rng.IntN(2)] }, false},
	} {
		const groups, rows = 5000, 1000 // enough for prefetches
		pairs, wantPairs, singles := make([]comoments, groups), make([]comoments, groups), make([]moments, groups)
		var smallPairs, smallSingles smallIntegers
		for batch := range 12 {
			draw := c.later
			if batch < 2 || batch == 11 {
				draw = digit
			}
			xs, ys, b := make([]float64, rows), make([]float64, rows), &columnar.Batch{Len: rows}
			var ids []int32
			for row := range rows {
				if xs[row], ys[row] = draw(), draw(); row%5 > 0 {
					id := []int32{rng.Int32N(3), groups - 1 - rng.Int32N(groups/2)}[row%2]
					b.Sel, ids = append(b.Sel, int32(row)), append(ids, id)
					wantPairs[id].add(xs[row], ys[row])
				}
			}
			x := &columnar.Vector{Type: catalog.Double, Len: rows, Data: columnar.Bytes(xs)}
			y := &columnar.Vector{Type: catalog.Double, Len: rows, Data: columnar.Bytes(ys)}
			addComoments(pairs, x, y, b, ids, &smallPairs)
			addMoments(singles, x, b, ids, &smallSingles)
		}
		if smallPairs.failed == c.small || smallSingles.failed == c.small {
			t.Errorf("%s: the watchers ended as %+v and %+v", name, smallPairs, smallSingles)
		}
		for g, want := range wantPairs {
			if !bytes.Equal(columnar.Bytes(pairs[g:g+1]), columnar.Bytes(wantPairs[g:g+1])) || singles[g] != want.x {
				t.Fatalf("%s: group %d has %v and %v, want %v", name, g, pairs[g], singles[g], want)
			}
		}
	}
}
