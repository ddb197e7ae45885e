package aggregate

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

func init() {
	register(variance(statistic{sample: true}, "var_samp", "variance"))
	register(variance(statistic{}, "var_pop"))
	register(variance(statistic{sample: true, root: true}, "stddev_samp", "stddev"))
	register(variance(statistic{root: true}, "stddev_pop"))
}

// statistic selects the result that is computed from a moment.
type statistic struct {
	sample bool // divide by n-1 instead of n
	root   bool // return the standard deviation
}

func variance(result statistic, name string, aliases ...string) Func {
	return Func{
		Name:    name,
		Aliases: aliases,
		Params:  []Param{doubleParam},
		Result:  always(catalog.Double),
		State: []StateColumn{
			{Suffix: "_count", Type: always(catalog.BigInt)},
			{Suffix: "_mean", Type: always(catalog.Double)},
			{Suffix: "_m2", Type: always(catalog.Double)},
		},
		SharedState: "moments",
		New: func(in Input) (Accumulator, error) {
			return &momentState{acct: in.Account, col: in.Columns[0], merge: in.Merge, result: result}, nil
		},
	}
}

// moment is the count, the mean and the sum of squared differences from the
// mean of a group's values.
type moment struct {
	n    int64
	mean float64
	m2   float64
}

func (m *moment) add(x float64) {
	m.n++
	d := x - m.mean
	m.mean += d / float64(m.n)
	m.m2 += d * (x - m.mean)
}

// combine adds the values that o stands for.
func (m *moment) combine(o moment) {
	if o.n == 0 {
		return
	}
	if m.n == 0 {
		*m = o
		return
	}
	n := float64(m.n + o.n)
	d := o.mean - m.mean
	m.mean += d * float64(o.n) / n
	m.m2 += o.m2 + d*d*float64(m.n)*float64(o.n)/n
	m.n += o.n
}

// momentState is the state of variances and standard deviations.
type momentState struct {
	acct   *mem.Account
	col    int
	merge  bool // fold the three columns from col on, states of partial aggregates
	result statistic
	vals   []moment
}

func (s *momentState) Reserve(n int) error { return mem.Extend(s.acct, &s.vals, n) }
func (s *momentState) Free()               { s.vals = mem.Free(s.acct, s.vals) }

func (s *momentState) CanReturn(dt arrow.DataType) bool { return dt.ID() == arrow.FLOAT64 }

func (s *momentState) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.col]
	if !s.merge {
		vals := columnar.Values[float64](v)
		forEachValue(v, b, ids, func(row int, id int32) { s.vals[id].add(vals[row]) })
		return nil
	}
	means, squares := b.Cols[s.col+1], b.Cols[s.col+2]
	for i := range b.Rows() {
		row := vec.RowAt(b.Sel, i)
		id := int32(0)
		if ids != nil {
			id = ids[i]
		}
		s.vals[id].combine(moment{n: fixedAt[int64](v, row), mean: fixedAt[float64](means, row), m2: fixedAt[float64](squares, row)})
	}
	return nil
}

func (s *momentState) EmitState(lo, hi int, out []*columnar.Vector) {
	counts := columnar.Values[int64](vec.FixedOutput(out[0], hi-lo))
	means := columnar.Values[float64](vec.FixedOutput(out[1], hi-lo))
	squares := columnar.Values[float64](vec.FixedOutput(out[2], hi-lo))
	for i, m := range s.vals[lo:hi] {
		counts[i], means[i], squares[i] = m.n, m.mean, m.m2
	}
}

func (s *momentState) EmitResult(lo, hi int, out *columnar.Vector) error {
	vals := columnar.Values[float64](vec.FixedOutput(out, hi-lo))
	for i, m := range s.vals[lo:hi] {
		over := m.n
		if s.result.sample {
			over--
		}
		if over <= 0 {
			vals[i] = 0
			vec.SetNull(out, i)
			continue
		}
		vals[i] = m.m2 / float64(over)
		if s.result.root {
			vals[i] = math.Sqrt(vals[i])
		}
	}
	return nil
}
