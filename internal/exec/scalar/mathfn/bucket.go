package mathfn

import (
	"cmp"
	"math"
	"sort"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
	"skein/sqlstate"
)

func init() {
	integer := scalar.Returns(catalog.Integer)
	scalar.Register(&scalar.Function{Name: "width_bucket",
		Doc: "The bucket number in a histogram. The arguments are value, two bounds and bucket count, or value and a sorted array of lower bounds.",
		Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Double, scalar.Double, scalar.Double, scalar.Int4}, Result: integer, Make: scalar.Plain(widthBucketKernel)},
			{Params: []scalar.Kind{scalar.Decimal, scalar.Decimal, scalar.Decimal, scalar.Int4}, Result: integer, Make: scalar.Plain(exactBuckets)},
			{Params: []scalar.Kind{scalar.Numeric, scalar.Numeric, scalar.Numeric, scalar.Int4}, Result: integer, Make: scalar.Plain(exactBuckets)},
			{Params: []scalar.Kind{scalar.Any, scalar.List}, Match: matchThresholds, Result: integer, Make: makeThresholdBucket},
		}})
}

// exactBuckets takes decimals or numerics. A value on a boundary belongs to the bucket that starts there.
func exactBuckets(f *kernel.Frame) error {
	out := kernel.FixedOut[int32](f)
	return f.Each(func(i int) (err error) {
		shift := numericvec.At(f.Args[1], i).Neg()
		x, width := numericvec.At(f.Args[0], i).Plus(shift), numericvec.At(f.Args[2], i).Plus(shift)
		out[i], err = exactBucket(x, width, kernel.At[int32](f.Args[3], i))
		return cmp.Or(err, interruptIfWide(f, x), interruptIfWide(f, width))
	})
}

// exactBucket returns the bucket of x between 0 and width.
func exactBucket(x, width numeric.Value, count int32) (int32, error) {
	if x.IsNaN() || !width.IsFinite() {
		return 0, sqlstate.New(invalidBuckets, "the bounds of width_bucket must be finite, and its operand cannot be NaN")
	}
	if inside := x.Sign() == width.Sign() && x.Abs().Cmp(width.Abs()) < 0; !inside || count <= 0 { // Only the signs matter.
		return widthBucket(float64(x.Sign()), 0, float64(width.Sign()), count)
	}
	before, err := x.Times(numeric.FromInt64(int64(count), 0)).DivWhole(width)
	n, _ := before.Small()
	return int32(n.Lo) + 1, err
}

func matchThresholds(args []arrow.DataType) []arrow.DataType {
	element := args[1]
	if list, ok := element.(*arrow.ListType); ok {
		element = list.Elem()
	} else if element.ID() != arrow.NULL {
		return nil
	}
	common, err := scalar.CommonType(args[0], element)
	if err != nil {
		return nil
	}
	return []arrow.DataType{common, arrow.ListOf(common)}
}

func makeThresholdBucket(*kernel.CallSite) (kernel.Func, error) {
	order := vec.KeyOrder()
	return func(f *kernel.Frame) error {
		out, bounds := kernel.FixedOut[int32](f), vec.Narrow(f.Args[1].Children[0])
		return f.Each(func(i int) error {
			from, to := f.Args[1].Elements(i)
			for k := from; k < to && bounds.Valid != nil; k++ {
				if bounds.IsNull(k) {
					return sqlstate.New(sqlstate.Code("22004"), "the bounds of width_bucket must not contain NULL")
				}
			}
			out[i] = int32(sort.Search(to-from, func(k int) bool { return order(bounds, from+k, f.Args[0], i) > 0 }))
			return nil
		})
	}, nil
}

func widthBucketKernel(f *kernel.Frame) error {
	out := kernel.FixedOut[int32](f)
	return f.Each(func(i int) (err error) {
		out[i], err = widthBucket(kernel.At[float64](f.Args[0], i), kernel.At[float64](f.Args[1], i), kernel.At[float64](f.Args[2], i), kernel.At[int32](f.Args[3], i))
		return err
	})
}

// invalidBuckets is PostgreSQL's invalid_argument_for_width_bucket_function.
const invalidBuckets = sqlstate.Code("2201G")

func widthBucket(x, low, high float64, count int32) (int32, error) {
	switch {
	case count <= 0:
		return 0, sqlstate.New(invalidBuckets, "count must be greater than zero")
	case math.IsNaN(x) || math.IsNaN(low) || math.IsNaN(high):
		return 0, sqlstate.New(invalidBuckets, "operand, lower bound, and upper bound cannot be NaN")
	case math.IsInf(low, 0) || math.IsInf(high, 0):
		return 0, sqlstate.New(invalidBuckets, "lower and upper bounds must be finite")
	case low == high:
		return 0, sqlstate.New(invalidBuckets, "lower bound cannot equal upper bound")
	}
	if low > high {
		x, low, high = -x, -low, -high
	}
	switch {
	case x < low:
		return 0, nil
	case x >= high:
		if count == math.MaxInt32 {
			return 0, kernel.IntRangeError[int32]()
		}
		return count + 1, nil
	}
	if math.IsInf(high-low, 0) { // Halves keep the differences of extreme bounds finite.
		x, low, high = x/2, low/2, high/2
	}
	return min(int32(float64(count)*((x-low)/(high-low))), count-1) + 1, nil
}
