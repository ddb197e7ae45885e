package listfn

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// measure is a function of two vectors.
type measure func(simd.Products) float64

func init() {
	dot := ofVectors("list_inner_product", "The dot product of two vectors.", func(s simd.Products) float64 { return s.XY })
	dot.Aliases = []string{"list_dot_product"}
	scalar.Register(dot,
		ofVectors("list_distance", "The Euclidean distance of two vectors.", func(s simd.Products) float64 { return math.Sqrt(s.DD) }),
		ofVectors("list_cosine_similarity", "The cosine of the angle between two vectors.", cosine),
		ofVectors("list_cosine_distance", "1 minus list_cosine_similarity.", func(s simd.Products) float64 { return 1 - cosine(s) }),
	)
}

func cosine(s simd.Products) float64 { return max(-1, min(s.XY/math.Sqrt(s.XX*s.YY), 1)) }

func ofVectors(name, doc string, m measure) *scalar.Function {
	f := ofNumbers(name, doc, m.kernel, list, list)
	f.ReadsReals = true
	return f
}

func (m measure) kernel(site *kernel.CallSite) (kernel.Func, error) {
	isReal := func(arg int) bool { return elementType(site.Args[arg]).ID() == arrow.FLOAT32 }
	switch {
	case isReal(0) && isReal(1):
		return (&vectorPairs[float32, float32]{measure: m}).run, nil
	case isReal(0):
		return (&vectorPairs[float32, float64]{measure: m}).run, nil
	case isReal(1):
		return (&vectorPairs[float64, float32]{measure: m}).run, nil
	}
	return (&vectorPairs[float64, float64]{measure: m}).run, nil
}

// vectorPairs collects the arguments of four rows, which simd.SumProducts takes at once.
type vectorPairs[X, Y float32 | float64] struct {
	measure measure
	x       [4][]X
	y       [4][]Y
	rows    [4]int
	n       int
}

func (p *vectorPairs[X, Y]) run(f *kernel.Frame) error {
	const elementsPerCheck = 1 << 16
	xs, err := f.Args[0].Children[0].Flatten()
	if err != nil {
		return err
	}
	ys, err := f.Args[1].Children[0].Flatten()
	if err != nil {
		return err
	}
	out, unchecked := kernel.FixedOut[float64](f), 0
	defer p.flush(out)
	return f.Each(func(i int) error {
		x, xHasNull := vectorAt[X](f.Args[0], xs, i)
		y, yHasNull := vectorAt[Y](f.Args[1], ys, i)
		if len(x) != len(y) {
			return sqlstate.New(sqlstate.InvalidParameter, "the vectors must have the same length, not %d and %d", len(x), len(y))
		}
		if xHasNull || yHasNull {
			return sqlstate.New(sqlstate.NullValueNotAllowed, "a vector must not have NULL elements")
		}
		p.x[p.n], p.y[p.n], p.rows[p.n] = x, y, i
		p.n++
		if p.n == len(p.rows) {
			p.flush(out)
		}
		if unchecked += len(x); unchecked < elementsPerCheck {
			return nil
		}
		unchecked = 0
		return f.Interrupted()
	})
}

// flush writes the results of the collected rows, and forgets them.
func (p *vectorPairs[X, Y]) flush(out []float64) {
	var sums [4]simd.Products
	simd.SumProducts(&sums, &p.x, &p.y)
	for k, row := range p.rows[:p.n] {
		out[row] = p.measure(sums[k])
	}
	p.x, p.y, p.n = [4][]X{}, [4][]Y{}, 0
}

// vectorAt returns one row of lists, whose flat elements are given.
func vectorAt[T any](lists, elements *columnar.Vector, row int) (vector []T, hasNull bool) {
	from, to := lists.Elements(row)
	for i := from; elements.Valid != nil && i < to && !hasNull; i++ {
		hasNull = !columnar.Bit(elements.Valid, i)
	}
	return columnar.Values[T](elements)[from:to], hasNull
}
