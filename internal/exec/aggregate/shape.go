package aggregate

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

func init() {
	register(ofFloats("sem", (*centralMoments).add, (*centralMoments).merge, (*centralMoments).standardError))
	register(ofFloats("skewness", (*centralMoments).add, (*centralMoments).merge, (*centralMoments).skewness))
	register(ofFloats("kurtosis", (*centralMoments).add, (*centralMoments).merge, (*centralMoments).kurtosis))
	register(ofFloats("kurtosis_pop", (*centralMoments).add, (*centralMoments).merge, (*centralMoments).populationKurtosis))
}

// ofFloats describes a function from floats to a float. Its result is NULL unless ok.
func ofFloats[S any](name string, add func(*S, float64), merge func(s, other *S), result func(*S) (x float64, ok bool), aliases ...string) Func {
	return Func{
		Name:    name,
		Aliases: aliases,
		Params:  []Param{doubleParam},
		Result:  always(catalog.Double),
		State:   opaqueState,
		New: func(in Input) (Accumulator, error) {
			return &fixedState[S]{
				in: in, returns: arrow.FLOAT64, merge: merge,
				add: func(groups []S, b *columnar.Batch, ids []int32) {
					v := b.Cols[in.Columns[0]]
					values := columnar.Values[float64](v)
					forEachValue(v, b, ids, func(row int, id int32) { add(&groups[id], values[row]) })
				},
				result: func(s *S, out *columnar.Vector) error {
					if x, ok := result(s); ok {
						appendFixed(out, x)
					} else {
						appendNull(out)
					}
					return nil
				},
			}, nil
		},
	}
}

// centralMoments holds the sums of the second to fourth powers of the differences from the mean. The mean
// counts from the first value, so an offset that all values share costs no precision.
type centralMoments struct{ n, origin, mean, m2, m3, m4 float64 }

func (m *centralMoments) add(x float64) {
	one := centralMoments{n: 1, origin: x}
	if !isFinite(x) {
		one.m2 = math.NaN()
	}
	m.merge(&one)
}

func (m *centralMoments) merge(o *centralMoments) {
	if m.n == 0 {
		*m = *o
	} else if o.n > 0 {
		n := m.n + o.n
		d := (o.origin - m.origin) + (o.mean - m.mean)
		a, b := -d*o.n/n, d*m.n/n // how far the mean of each part lies from the new one
		m.m4 += o.m4 + 4*(a*m.m3+b*o.m3) + 6*(a*a*m.m2+b*b*o.m2) + m.n*a*a*a*a + o.n*b*b*b*b
		m.m3 += o.m3 + 3*(a*m.m2+b*o.m2) + m.n*a*a*a + o.n*b*b*b
		m.m2 += o.m2 + m.n*a*a + o.n*b*b
		m.n, m.mean = n, m.mean-a
	}
}

func (m *centralMoments) standardError() (float64, bool) { return math.Sqrt(m.m2) / m.n, m.n > 0 }

func (m *centralMoments) skewness() (float64, bool) {
	return m.n * math.Sqrt(m.n-1) / (m.n - 2) * m.m3 / m.m2 / math.Sqrt(m.m2), m.n > 2 && m.m2 != 0
}

func (m *centralMoments) populationKurtosis() (float64, bool) {
	return m.n*(m.m4/m.m2)/m.m2 - 3, m.n > 1 && m.m2 != 0
}

func (m *centralMoments) kurtosis() (float64, bool) {
	excess, ok := m.populationKurtosis()
	return (m.n - 1) / ((m.n - 2) * (m.n - 3)) * ((m.n+1)*excess + 6), ok && m.n > 3
}
