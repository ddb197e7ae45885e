package aggregate

import (
	"math"
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func oneReversibleSum() *reversibleSumState {
	return &reversibleSumState{pairs: make([]floatPair, 1), rests: sliceState[superaccumulator]{vals: make([][]superaccumulator, 1)}}
}

// mergeSums returns the sum of two, by way of their encoded states.
func mergeSums(t *testing.T, parts ...*reversibleSumState) *reversibleSumState {
	total, state := oneReversibleSum(), &columnar.Vector{Type: catalog.Bytea}
	for _, s := range parts {
		if s.EmitState(0, 1, []*columnar.Vector{state}); !state.IsNull(0) && !total.merge(state.BytesAt(0), 0) {
			t.Fatalf("the state %x is refused", state.Data)
		}
	}
	return total
}

func TestReversibleSumDoesNotDrift(t *testing.T) {
	r, out := rand.New(rand.NewPCG(1, 2)), &columnar.Vector{Type: catalog.Double}
	special := []float64{math.NaN(), math.Inf(1), math.Inf(-1), math.MaxFloat64, -math.MaxFloat64, math.SmallestNonzeroFloat64}
	for round := range 300 {
		var exact superaccumulator
		sum, values := oneReversibleSum(), make([]float64, 30)
		change := func(x float64, sign int64) {
			difference := oneReversibleSum()
			difference.add(0, x, sign)
			exact.add(x, sign)
			sum = mergeSums(t, difference, sum)
			_ = sum.EmitResult(0, 1, out)
			if got, want := columnar.Values[float64](out)[0], exact.rounded(); got != want && !(math.IsNaN(got) && math.IsNaN(want)) {
				t.Fatalf("the sum of some of %v is %g, want %g", values, got, want)
			}
		}
		spread := []int{10, 150, 2040}[round%3]
		for i := range values {
			if values[i] = math.Ldexp(r.Float64()-0.5, r.IntN(spread)-spread/2); r.IntN(20) == 0 {
				values[i] = special[r.IntN(len(special))]
			}
			change(values[i], 1)
		}
		for _, i := range r.Perm(len(values)) {
			change(values[i], -1)
		}
	}
}

func FuzzReversibleSumState(f *testing.F) {
	f.Add(columnar.Bytes([]int64{1, 2}))
	f.Add(columnar.Bytes([]int64{1, 2, 0, 0, floatDigits - 2, math.MaxInt64, -1}))
	f.Fuzz(func(t *testing.T, state []byte) {
		if s := oneReversibleSum(); s.merge(state, 0) {
			_ = mergeSums(t, s).EmitResult(0, 1, &columnar.Vector{Type: catalog.Double})
		}
	})
}
