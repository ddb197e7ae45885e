package aggregate

import (
	"errors"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
)

// merged folds the arguments into seven partial states and returns their merged result.
func merged[T any](t *testing.T, name string, args ...*columnar.Vector) T {
	t.Helper()
	check := func(errs ...error) {
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	const parts = 7
	f, acct := Get(name), mem.NewBudget("test", 0, nil).Account("test")
	fold := func(merge bool, cols []*columnar.Vector, ids []int32) (Accumulator, []arrow.DataType) {
		in := Input{Merge: merge, Account: acct}
		for i, v := range cols {
			in.Columns, in.Types = append(in.Columns, i), append(in.Types, v.Type)
		}
		state, err := f.New(in)
		check(err)
		check(state.Reserve(parts), state.Update(&columnar.Batch{Cols: cols, Len: cols[0].Len}, ids))
		return state, in.Types
	}
	ids := make([]int32, args[0].Len)
	for i := range ids {
		ids[i] = int32(i % parts)
	}
	partial, types := fold(false, args, ids)
	var states []*columnar.Vector
	for _, column := range f.State {
		states = append(states, &columnar.Vector{Type: column.Type(types)})
	}
	partial.EmitState(0, parts, states)
	if size := len(states[0].Data) / parts; size > 16<<10 {
		t.Errorf("a state of %s has %d bytes", name, size)
	}
	final, _ := fold(true, states, nil)
	out := &columnar.Vector{Type: f.Result(types)}
	check(final.EmitResult(0, 1, out))
	partial.Free()
	final.Free()
	if acct.Held() != 0 {
		t.Errorf("%s still holds %d bytes", name, acct.Held())
	}
	return columnar.Values[T](out)[0]
}

func generate[T any](dt arrow.DataType, n int, value func(i int) T) *columnar.Vector {
	v := &columnar.Vector{Type: dt}
	for i := range n {
		appendFixed(v, value(i))
	}
	return v
}

func TestApproxCountDistinct(t *testing.T) {
	for _, n := range []int{1, sparseHashes, sparseHashes + 1, 5000, 40_000, 200_000} {
		got := merged[int64](t, "approx_count_distinct", generate(catalog.BigInt, 2*n, func(i int) int64 { return int64(i / 2) }))
		if miss := math.Abs(float64(got)/float64(n) - 1); miss > 0.025 || n <= sparseHashes && miss != 0 {
			t.Errorf("got %d for %d values", got, n)
		}
	}
}

func TestApproxQuantile(t *testing.T) {
	const n = 30_000
	r := rand.New(rand.NewPCG(1, 2))
	for name, value := range map[string]func(int) float64{
		"ascending": func(i int) float64 { return float64(i) },
		"skewed":    func(int) float64 { return math.Exp(5 * r.NormFloat64()) },
		"extreme":   func(int) float64 { return (2*r.Float64() - 1) * math.MaxFloat64 },
	} {
		v := generate(catalog.Double, n, value)
		sorted := slices.Sorted(slices.Values(columnar.Values[float64](v)))
		for _, f := range []float64{0, 0.01, 0.5, 0.999, 1} {
			got := merged[float64](t, "approx_quantile", v, columnar.NewConst(catalog.Double, columnar.Bytes([]float64{f}), n))
			if rank, _ := slices.BinarySearch(sorted, got); math.Abs(float64(rank)-f*(n-1)) > 0.01*n*math.Sqrt(f*(1-f)) {
				t.Errorf("%s: quantile %g has rank %d", name, f, rank)
			}
		}
	}
}

func TestVarianceIsCorrectlyRounded(t *testing.T) {
	const n = 101
	r := rand.New(rand.NewPCG(3, 4))
	for shift := range 64 {
		var sum, squares big.Rat
		got := merged[float64](t, "var_pop", generate(catalog.BigInt, n, func(int) int64 {
			x := math.MaxInt64 - int64(r.Uint64()>>shift)
			sum.Add(&sum, big.NewRat(x, n))
			squares.Add(&squares, new(big.Rat).Mul(big.NewRat(x, n), big.NewRat(x, 1)))
			return x
		}))
		if want, _ := squares.Sub(&squares, sum.Mul(&sum, &sum)).Float64(); got != want {
			t.Errorf("spread of %d bits: got %g, want %g", 64-shift, got, want)
		}
	}
}
