package floats

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestKernelsEqualPortableLoops(t *testing.T) {
	if !enabled {
		t.Skip("the processor has no AVX-512")
	}
	defer func() { enabled = true }()
	total := func(fn func(a, out []float64)) func(a, _, out []float64) bool {
		return func(a, _, out []float64) bool { fn(a, out); return false }
	}
	special := []float64{0, math.Copysign(0, -1), 1, -1, 0.5, -2.5, 1e-200, 1e200, 5e-324, math.MaxFloat64, math.Inf(1), math.Inf(-1), math.NaN()}
	r := rand.New(rand.NewPCG(1, 2))
	for name, fn := range map[string]func(a, b, out []float64) bool{
		"add": Add, "subtract": Subtract, "multiply": Multiply, "divide": Divide,
		"sqrt":  func(a, _, out []float64) bool { return Sqrt(a, out) },
		"round": total(RoundToEven), "floor": total(Floor), "ceil": total(Ceil), "trunc": total(Trunc),
		"log": total(func(a, out []float64) { Log(a, out, 1, 0) }),
	} {
		for range 3000 {
			n := 1 + r.IntN(30)
			a, b, got, want := make([]float64, n), make([]float64, n), make([]float64, n), make([]float64, n)
			for i := range a {
				a[i], b[i] = r.ExpFloat64()*9, r.NormFloat64()
			}
			at := r.IntN(n)
			a[at], b[at] = special[r.IntN(len(special))], special[r.IntN(len(special))]
			enabled = true
			flagged := fn(a, b, got)
			enabled = false
			if fn(a, b, want) != flagged {
				t.Fatalf("%s of %v and %v: the kernel reports %v", name, a, b, flagged)
			}
			for i := range a {
				x, y := math.IsNaN(got[i]), math.IsNaN(want[i])
				if undecided := name == "log" && isPlusNormal(a[i]) && x != y; !undecided && !(x && y) && math.Float64bits(got[i]) != math.Float64bits(want[i]) {
					t.Fatalf("%s of %v and %v: %v, want %v", name, a[i], b[i], got[i], want[i])
				}
			}
		}
	}
}
