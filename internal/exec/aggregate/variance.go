package aggregate

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	register(variance(statistic{sample: true}, "var_samp", "variance"))
	register(variance(statistic{}, "var_pop"))
	register(variance(statistic{sample: true, root: true}, "stddev_samp", "stddev"))
	register(variance(statistic{root: true}, "stddev_pop"))
}

func variance(stat statistic, name string, aliases ...string) Func {
	return Func{
		Name:        name,
		Aliases:     aliases,
		Params:      []Param{{Accepts: isNumeric, Untyped: catalog.Double, Convert: widenReal}},
		Result:      ifNumeric(coltype.Numeric, catalog.Double),
		Decimal:     stat.decimalType,
		State:       []StateColumn{{Type: ifNumeric(exactMomentsType, catalog.Bytea), Nullable: true}},
		SharedState: "moments",
		LargeState:  true,
		New: func(in Input) (Accumulator, error) {
			if coltype.IsNumeric(in.Types[0]) || arrow.TypeEqual(in.Types[0], exactMomentsType) {
				return &exactVariance{stat: stat, in: in}, nil
			}
			var small smallIntegers
			return &fixedState[moments]{
				in: in, returns: arrow.FLOAT64, decimal: true, merge: (*moments).merge, result: stat.result, prefetches: true,
				add: func(groups []moments, b *columnar.Batch, ids []int32) {
					addMoments(groups, b.Cols[in.Columns[0]], b, ids, &small)
				},
			}, nil
		},
	}
}

// ifNumeric chooses a type by whether the first argument is a numeric.
func ifNumeric(then, otherwise arrow.DataType) TypeRule {
	return func(args []arrow.DataType) arrow.DataType {
		if coltype.IsNumeric(args[0]) {
			return then
		}
		return otherwise
	}
}

// statistic selects the result that is computed from moments.
type statistic struct {
	sample bool // divide by n-1 instead of n
	root   bool // return the standard deviation
}

func (s statistic) decimalType(dt arrow.DataType) arrow.DataType {
	if s.root {
		return statisticType(dt, 1)
	}
	return statisticType(dt, 2)
}

func (s statistic) result(m *moments, out *columnar.Vector) error {
	n := m.n
	if s.sample {
		n--
	}
	if n <= 0 {
		appendNull(out)
		return nil
	}
	squares, err := centered(m.squares, m, m)
	result := squares.div(fromCount(n))
	if m.scale > 0 {
		unit := fromInteger(i128.Pow10[m.scale])
		result = result.div(unit).div(unit)
	}
	if s.root {
		result = result.sqrt()
	}
	if t, ok := out.Type.(*arrow.Decimal128Type); ok && err == nil {
		return appendStatistic(out, t, result)
	}
	appendFixed(out, result.hi)
	return err
}

// appendStatistic rounds x, which is not negative, to a decimal.
func appendStatistic(out *columnar.Vector, t *arrow.Decimal128Type, x doubleDouble) error {
	x = x.mul(fromInteger(i128.Pow10[t.Scale]))
	if !(x.hi < 1e38) {
		return statisticOverflow("variance or deviation", t)
	}
	whole, fraction := math.Modf(x.hi)
	appendInteger(out, truncate(whole).Add(truncate(math.Floor(fraction+x.lo+0.5))))
	return nil
}

// moments holds the sums of the differences from an origin, and of their squares. The
// origin is the first value, so an offset that all values share costs no precision.
type moments struct {
	n            int64
	origin       float64  // of floats
	exactOrigin  i128.Int // of integers and unscaled decimals
	scale        int64    // of decimals
	sum, squares doubleDouble
	nonFinite    float64 // sum of the infinities and NaNs
}

func addMoments(groups []moments, v *columnar.Vector, b *columnar.Batch, ids []int32, small *smallIntegers) {
	if v.Type.ID() == arrow.FLOAT64 {
		addFloatMoments(groups, v, b, ids, small)
		return
	}
	simd.Prefetch(groups, ids)
	width, scale := columnar.Width(v.Type), int64(0)
	if decimal, ok := v.Type.(arrow.DecimalType); ok {
		scale = int64(decimal.GetScale())
	}
	forEachValue(v, b, ids, func(row int, id int32) {
		m, x := &groups[id], integerAt(v.Data, width, row)
		if m.n == 0 {
			m.exactOrigin, m.scale = x, scale
		}
		m.add(integerDifference(x, m.exactOrigin))
	})
}

// addFloat adds x and returns its difference from the origin.
func (m *moments) addFloat(x float64) (d doubleDouble) {
	switch {
	case !isFinite(x):
		m.nonFinite += x
	case m.n == 0:
		m.origin = x
	default:
		d = twoSum(x, -m.origin)
	}
	m.n++ // add, without the cost of a call
	m.sum, m.squares = m.sum.accumulate(d.hi, d.lo), m.squares.accumulate(product(d, d))
	return d
}

func (m *moments) add(d doubleDouble) {
	m.n++
	m.sum, m.squares = m.sum.accumulate(d.hi, d.lo), m.squares.accumulate(product(d, d))
}

// offset returns the difference of o's origin from m's.
func (m *moments) offset(o *moments) doubleDouble {
	if m.exactOrigin != o.exactOrigin {
		return integerDifference(o.exactOrigin, m.exactOrigin)
	}
	return twoSum(o.origin, -m.origin)
}

func (m *moments) merge(o *moments) {
	if m.n == 0 {
		*m = *o
	} else if o.n == 1 { // Its value is its origin.
		m.add(m.offset(o))
		m.nonFinite += o.nonFinite
	} else if o.n > 0 {
		d := m.offset(o)
		m.squares = m.squares.add(shifted(o.squares, o, o, d, d))
		m.sum = m.sum.add(o.sum).add(d.mul(fromCount(o.n)))
		m.n += o.n
		m.nonFinite += o.nonFinite
	}
}

// shifted converts the sum of x*y to the sum of (x+dx)*(y+dy).
func shifted(products doubleDouble, x, y *moments, dx, dy doubleDouble) doubleDouble {
	return products.add(dx.mul(y.sum)).add(dy.mul(x.sum)).add(dx.mul(dy).mul(fromCount(x.n)))
}

// centered converts a sum of products of differences from the origins to one of
// differences from the means. The result is NaN if a value was not finite.
func centered(products doubleDouble, x, y *moments) (doubleDouble, error) {
	if x.nonFinite != 0 || y.nonFinite != 0 {
		return doubleDouble{hi: math.NaN()}, nil
	}
	result := products.sub(x.sum.div(fromCount(x.n)).mul(y.sum))
	if !isFinite(result.hi) {
		return result, sqlstate.New(sqlstate.NumericOutOfRange, "the sum of squares overflows double precision").
			WithHint("Scale the argument of the aggregate down.")
	}
	if x == y && result.hi < 0 { // the squares underflowed
		return doubleDouble{}, nil
	}
	return result, nil
}

// mean returns the mean of floats.
func (m *moments) mean() doubleDouble {
	if m.nonFinite != 0 {
		return doubleDouble{hi: m.nonFinite}
	}
	return m.sum.div(fromCount(m.n)).add(doubleDouble{hi: m.origin})
}
