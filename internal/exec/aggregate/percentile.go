package aggregate

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

func init() {
	for name, q := range map[string]quantile{"percentile_cont": {continuous: true}, "percentile_disc": {}} {
		f := q.describe(name, orderedParam, fractionParam)
		f.OrderedSet, f.Sorted = true, false
		if q.continuous {
			f.Params[0] = additiveParam
			f.Params[0].Convert = func(dt arrow.DataType) arrow.DataType { return numberToDouble(timeToInterval(dt)) }
			// Released versions accept an ungrouped column, so emit checks the values instead.
			f.Params[1].Direct = false
		}
		register(f)
	}
	value := Param{Accepts: canInterpolate, Untyped: catalog.Double, Convert: interpolatedType}
	register(quantile{continuous: true, least: -1}.describe("quantile_cont", value, fractionParam))
	value.Accepts = catalog.KeyableType
	register(quantile{continuous: true}.describe("median", value))
	discrete := quantile{least: -1}.describe("quantile_disc", orderedParam, fractionParam)
	discrete.Aliases = []string{"quantile"}
	register(discrete)
}

// fractionParam takes a fraction or an array of fractions.
var fractionParam = Param{Accepts: isFraction, Untyped: catalog.Double, Convert: numberToDouble, Direct: true}

func isFraction(dt arrow.DataType) bool {
	if list, ok := dt.(*arrow.ListType); ok {
		return isFraction(list.Elem())
	}
	return isNumeric(dt)
}

// numberToDouble replaces a numeric type, also as the element of arrays.
func numberToDouble(dt arrow.DataType) arrow.DataType {
	if !isFraction(dt) {
		return dt
	}
	return shapedLike(dt, catalog.Double)
}

// shapedLike nests element in as many arrays as shape has.
func shapedLike(shape, element arrow.DataType) arrow.DataType {
	if list, ok := shape.(*arrow.ListType); ok {
		return arrow.ListOf(shapedLike(list.Elem(), element))
	}
	return element
}

func quantileResult(args []arrow.DataType) arrow.DataType {
	if len(args) == 1 {
		return args[0]
	}
	return shapedLike(args[1], args[0])
}

func canInterpolate(dt arrow.DataType) bool {
	return isAdditive(dt) || isInstant(dt) || dt.ID() == arrow.DECIMAL64
}

// interpolatedType returns the type of a value between two values of type dt.
func interpolatedType(dt arrow.DataType) arrow.DataType {
	switch {
	case arrow.IsInteger(dt.ID()):
		return catalog.Double
	case coltype.IsNumeric(dt):
		return coltype.Numeric
	case dt.ID() == arrow.DATE32:
		return catalog.Timestamp
	}
	return dt
}

// forEachFraction appends a result with the shape of one value of fractions. It calls f
// for each fraction that is not NULL. A fraction must be between least and 1.
func forEachFraction(fractions *columnar.Vector, row int, least float64, out *columnar.Vector, f func(float64, *columnar.Vector) error) error {
	if fractions.IsNull(row) {
		appendNull(out)
		return nil
	}
	if fractions.Type.ID() != arrow.LIST {
		x := fixedAt[float64](fractions, row)
		if !(x >= least && x <= 1) {
			return sqlstate.New(sqlstate.NumericOutOfRange, "percentile value %g is not between %g and 1", x, least)
		}
		return f(x, out)
	}
	for i := fractions.Offsets[row]; i < fractions.Offsets[row+1]; i++ {
		if err := forEachFraction(fractions.Children[0], int(i), least, out.Children[0], f); err != nil {
			return err
		}
	}
	endValue(out)
	return nil
}

// quantile computes exact quantiles. Without a second argument it computes the median.
type quantile struct {
	continuous bool            // interpolate if the type allows it
	least      float64         // the lowest valid fraction; negative ones count from the last row
	fraction   columnar.Vector // of the current group
}

func (q quantile) describe(name string, params ...Param) Func {
	return Func{
		Name: name, Params: params, Sorted: true, Result: quantileResult,
		Holistic:  &Holistic{Selects: true, Supports: resultIs(quantileResult), Emit: q.emit, Ranks: q.ranks},
		Slide:     &Sliding{New: q.slide},
		Selection: q.addSelection(name, len(params)),
	}
}

func (q quantile) emit(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	for g := range groups.len() {
		rows := groups.rows(g)
		if len(groups.Args) > 1 && !allSame(groups.Args[1], rows) {
			return FractionsDiffer()
		}
		nth := func(k int) int32 { return rows[k] }
		if len(rows) > 0 {
			q.loadFraction(groups.Args, rows[0])
		}
		if groups.Selector != nil {
			if err := groups.Selector.Load(rows, countValues(&q.fraction)); err != nil {
				return err
			}
			nth = groups.Selector.Nth
		}
		if err := q.appendResult(groups.Args, len(rows), nth, out); err != nil {
			return err
		}
	}
	return nil
}

// FractionsDiffer returns the error for a group whose rows have several fractions.
func FractionsDiffer() error {
	return sqlstate.New(sqlstate.GroupingError, "the fraction of a percentile differs between the rows of a group").
		WithHint("Use a constant or a column of GROUP BY.")
}

func (q quantile) ranks() RankFunc {
	return func(args []*rowstore.Column, direct int32, n int, nth func(int) int32, out *columnar.Vector) error {
		if n > 0 {
			q.loadFraction(args, direct)
		}
		return q.appendResult(args, n, nth, out)
	}
}

// loadFraction reads the fraction of a row's group. A median has none.
func (q *quantile) loadFraction(args []*rowstore.Column, row int32) {
	if len(args) > 1 {
		args[1].Gather([]int32{row}, &q.fraction)
	}
}

// countValues returns the length of a vector, or of its innermost list.
func countValues(v *columnar.Vector) int {
	for len(v.Children) > 0 {
		v = v.Children[0]
	}
	return v.Len
}

func allSame(col *rowstore.Column, rows []int32) bool {
	if col.IsConstant() {
		return true
	}
	if col.Width() == 8 && col.Valid() == nil {
		words := vec.BytesAs[uint64](col.Fixed())
		return !slices.ContainsFunc(rows, func(row int32) bool { return words[row] != words[rows[0]] })
	}
	return !slices.ContainsFunc(rows, func(row int32) bool { return !col.SameBytes(int(rows[0]), int(row)) })
}

// appendResult appends the result for n rows, at the loaded fraction. nth returns the row
// of a rank, from 0.
func (q *quantile) appendResult(args []*rowstore.Column, n int, nth func(int) int32, out *columnar.Vector) error {
	if n == 0 {
		appendNull(out)
		return nil
	}
	values := args[0]
	one := func(f float64, out *columnar.Vector) error {
		origin, step := 0, 1
		if f < 0 {
			f, origin, step = -f, n-1, -1
		}
		rank, share := max(math.Ceil(f*float64(n))-1, 0), 0.0
		if q.continuous && canInterpolate(values.Type()) {
			rank, share = math.Modf(f * float64(n-1))
		}
		at := origin + step*int(rank)
		if share > 0 && coltype.IsNumeric(values.Type()) {
			position := numeric.FromFloat(f, 64).Times(numeric.FromInt64(int64(n-1), 0))
			a, b := numeric.Decode(values.BytesAt(int(nth(at)))), numeric.Decode(values.BytesAt(int(nth(at+step))))
			appendNumeric(out, interpolateNumerics(a, b, position.Plus(numeric.FromInt64(-int64(rank), 0))))
			return nil
		}
		if share > 0 {
			return appendInterpolated(out, values, nth(at), nth(at+step), share)
		}
		appendStored(out, values, nth(at))
		return nil
	}
	if len(args) == 1 {
		return one(0.5, out)
	}
	return forEachFraction(&q.fraction, 0, q.least, out, one)
}

// appendInterpolated appends the value at a share of the way from row i to row j. A
// decimal is truncated, and a time is rounded.
func appendInterpolated(out *columnar.Vector, values *rowstore.Column, i, j int32, share float64) error {
	switch data := values.Fixed(); values.Type().ID() {
	case arrow.FLOAT64:
		v := vec.BytesAs[float64](data)
		appendFixed(out, v[i]+share*(v[j]-v[i]))
	case arrow.FLOAT32:
		v := vec.BytesAs[float32](data)
		appendFixed(out, float32(float64(v[i])+share*(float64(v[j])-float64(v[i]))))
	case arrow.INTERVAL_MONTH_DAY_NANO:
		v := vec.BytesAs[arrow.MonthDayNanoInterval](data)
		result, err := interpolateIntervals(v[i], v[j], share)
		appendFixed(out, result)
		return err
	default:
		a, b := integerAt(data, values.Width(), int(i)), integerAt(data, values.Width(), int(j))
		if from, to := coltype.InfinitySign(values.Type(), int64(a.Lo)), coltype.InfinitySign(values.Type(), int64(b.Lo)); from*to < 0 {
			return calendar.InfinityError("cannot interpolate between -infinity and infinity")
		} else if from != 0 {
			b = a
		} else if to != 0 {
			a = b
		}
		if share > 0.5 { // the step must fit 128 bits
			a, b, share = b, a, 1-share
		}
		step := integerDifference(b, a).hi * share
		// A step within a rounding error of an integer is that integer.
		if nearest := math.Round(step); isInstant(values.Type()) || math.Abs(step-nearest) < 1e-6 {
			step = nearest
		}
		result := a.Add(truncate(math.Floor(step)))
		if result.Hi < 0 {
			result = a.Add(truncate(math.Ceil(step)))
		}
		appendInteger(out, result)
	}
	return nil
}

// interpolateNumerics has the greater scale of a and b, and more places if the exact result needs them.
func interpolateNumerics(a, b, share numeric.Value) numeric.Value {
	switch {
	case share.Sign() <= 0:
		return a
	case share.Cmp(numeric.FromInt64(1, 0)) >= 0:
		return b
	case !a.IsFinite(), !b.IsFinite():
		return a.Plus(b)
	}
	x := a.Plus(b.Plus(a.Neg()).Times(share)).Trim()
	return x.Round(min(max(x.Scale(), a.Scale(), b.Scale()), numeric.MaxScale), numeric.HalfAway)
}

func interpolateIntervals(a, b arrow.MonthDayNanoInterval, share float64) (arrow.MonthDayNanoInterval, error) {
	if x, y := calendar.IntervalSign(a), calendar.IntervalSign(b); share == 0 {
		return a, nil
	} else if x|y != 0 {
		return calendar.InfiniteSum(x, y)
	}
	sum := intervalTerm(b, 1)
	sum.merge(new(intervalTerm(a, -1)))
	step, err := sum.quotient(1)
	if err != nil {
		return step, err
	}
	if step, err = calendar.ScaleInterval(step, share); err != nil {
		return step, err
	}
	sum = intervalTerm(a, 1)
	sum.merge(new(intervalTerm(step, 1)))
	return sum.quotient(1)
}

// quantileSlider computes the quantiles of frames. All rows of a window have the same fraction.
type quantileSlider struct {
	quantile
	rankTree
}

func (q quantile) slide(all Groups) (Slider, error) {
	s := &quantileSlider{quantile: q}
	if len(all.Order) > 0 {
		s.loadFraction(all.Args, 0)
	}
	return s, s.init(all)
}

func (s *quantileSlider) AppendResult(out *columnar.Vector) error {
	return s.appendResult(s.all.Args, s.n, s.nth, out)
}
