package kernel

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// numericColumn returns numbers of up to some bits. Most columns have one scale, so that they take the fast paths.
func numericColumn(r *rand.Rand, n int) *columnar.Vector {
	width, scale := []int{1, 8, 28, 30, 31, 32, 55, 56, 57, 58}[r.IntN(10)], []int{0, 2, 2, 11, 16, 31, 32}[r.IntN(7)]
	v := &columnar.Vector{Type: coltype.Numeric, Len: n, Const: r.IntN(4) == 0, Offsets: []int32{0}}
	odd := r.IntN(4 * n)
	for i := range n {
		x := numeric.FromInt64([]int64{1 << width, -1 << width, r.Int64() >> (63 - width)}[min(r.IntN(n), 2)], scale)
		if i == odd {
			x = []numeric.Value{numeric.NaN(), numeric.FromInt64(-1, scale+1), {}}[r.IntN(3)]
		}
		v.Data = x.Append(v.Data)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	return v
}

func TestNumericBatchesAgreeWithSingleValues(t *testing.T) {
	for op, single := range map[string]func(a, b numeric.Value) (numeric.Value, error){
		"+": numeric.Value.Add, "-": numeric.Value.Sub, "*": numeric.Value.Mul, "%": numeric.Value.Mod,
	} {
		r := rand.New(rand.NewPCG(1, uint64(op[0])))
		batched, scratch := NumericArith(op), new(Scratch)
		for range 3000 {
			n := 1 + r.IntN(70)
			a, b := numericColumn(r, n), numericColumn(r, n)
			f := &Frame{Args: []*columnar.Vector{a, b}, N: n, Out: &columnar.Vector{Type: coltype.Numeric, Len: n}, Scratch: scratch}
			for step, i := r.IntN(7), 0; step > 1 && i < n; i += step {
				f.Sel = append(f.Sel, int32(i))
			}
			divisorIsZero := func(row int32) bool {
				return op == "%" && numericvec.At(b, int(row)).IsZero() && !numericvec.At(a, int(row)).IsNaN()
			}
			if err := batched(f); slices.ContainsFunc(f.Rows(), divisorIsZero) {
				if err == nil {
					t.Fatal("a zero divisor passes")
				}
				continue
			} else if err != nil {
				t.Fatal(err)
			}
			comparison, passing := Comparison(r.IntN(6)), []int32(nil)
			for _, row := range f.Rows() {
				x, y := numericvec.At(a, int(row)), numericvec.At(b, int(row))
				if want, _ := single(x, y); !bytes.Equal(f.Out.BytesAt(int(row)), want.Append(nil)) {
					t.Fatalf("%s %s %s = %s, want %s", x, op, y, numericvec.At(f.Out, int(row)), want)
				}
				if comparison.holds(x.Cmp(y)) {
					passing = append(passing, row)
				}
			}
			if got := newNumericComparer(comparison).Select(f, nil); !slices.Equal(got, passing) {
				t.Fatalf("comparison %d selects %v, want %v", comparison, got, passing)
			}
		}
	}
}
