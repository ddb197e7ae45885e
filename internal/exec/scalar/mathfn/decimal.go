package mathfn

import (
	"encoding/binary"
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/numericmath"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

func init() {
	decimal := []scalar.Kind{scalar.Decimal}
	scalar.Register(
		&scalar.Function{Name: "scale", Doc: "The number of decimal places.", Overloads: scaleForm(func(_ i128.Int, scale int) int { return scale })},
		&scalar.Function{Name: "min_scale", Doc: "The number of decimal places without trailing zeros.", Overloads: scaleForm(minScale)},
		&scalar.Function{Name: "trim_scale", Doc: "Removes trailing zeros from a numeric or a constant. Other decimals keep the scale of their type.", Overloads: []scalar.Overload{
			{Params: decimal, Result: scalar.ReturnsArg(0), Make: scalar.Plain(scalar.Identity)}}},
		&scalar.Function{Name: "factorial", Doc: "The factorial of a number up to 33, or up to 32,177 under PostgreSQL's rules.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Int8}, Result: scalar.Returns(catalog.Decimal(catalog.MaxDecimalPrecision, 0)), Make: makeFactorial}}},
	)
	scalar.Extend(scalar.MathFamily,
		&scalar.Function{Name: "gcd", Overloads: []scalar.Overload{alignedForm(func(z, a, b *big.Int) error {
			z.GCD(nil, nil, a, b)
			return nil
		})}},
		&scalar.Function{Name: "lcm", Overloads: []scalar.Overload{alignedForm(func(z, a, b *big.Int) error {
			if z.GCD(nil, nil, a, b).Sign() != 0 {
				z.Abs(z.Mul(a.Quo(a, z), b))
			}
			return nil
		})}},
	)
}

// scaleOf returns the scale of a decimal type, and 0 for other types.
func scaleOf(dt arrow.DataType) int {
	_, scale, _ := kernel.DecimalParts(dt)
	return scale
}

func scaleForm(fn func(x i128.Int, scale int) int) []scalar.Overload {
	return []scalar.Overload{scalar.IntForm(func(a []*columnar.Vector, i int) int32 {
		return int32(fn(kernel.WideAt(a[0], i), scaleOf(a[0].Type)))
	}, scalar.Decimal)}
}

func minScale(x i128.Int, scale int) int {
	for x = x.Abs(); scale > 0; scale-- {
		var digit int64
		if x, digit = x.DivMod64(10); digit != 0 {
			break
		}
	}
	return scale
}

// makeFactorial returns a numeric if the binder has given the call that type.
func makeFactorial(site *kernel.CallSite) (kernel.Func, error) {
	if !coltype.IsNumeric(site.Result) {
		return kernel.PerRow(factorial), nil
	}
	return func(f *kernel.Frame) error {
		return f.Numerics(func(i int) (numeric.Value, error) { return numericmath.Factorial(kernel.At[int64](f.Args[0], i)) })
	}, nil
}

func factorial(n int64) (i128.Int, error) {
	const largest = 33 // 34! has 39 digits
	product := i128.From64(1)
	if n < 0 || n > largest {
		return product, sqlstate.New(sqlstate.NumericOutOfRange, "factorial takes a number from 0 to %d, not %d", largest, n)
	}
	for ; n > 1; n-- {
		product, _ = product.Mul(i128.From64(n))
	}
	return product, nil
}

// aligner reads decimals of different scales as integers of one scale. It reuses its memory.
type aligner struct{ value, factor big.Int }

// read sets z to row i of v times 10^scale.
func (a *aligner) read(z *big.Int, v *columnar.Vector, i, scale int) *big.Int {
	return z.Mul(setBig(&a.value, kernel.WideAt(v, i)), setBig(&a.factor, i128.Pow10[scale-scaleOf(v.Type)]))
}

func setBig(z *big.Int, x i128.Int) *big.Int {
	var buf [16]byte
	size := x.Abs()
	binary.BigEndian.PutUint64(buf[:], uint64(size.Hi))
	binary.BigEndian.PutUint64(buf[8:], size.Lo)
	if z.SetBytes(buf[:]); x.Hi < 0 {
		z.Neg(z)
	}
	return z
}

// alignedForm is an overload on two decimals whose result has the larger scale. fn sets z
// and may change a and b.
func alignedForm(fn func(z, a, b *big.Int) error) scalar.Overload {
	result := scalar.ResultRule{Name: "decimal", Of: func(args []arrow.DataType) (arrow.DataType, error) {
		return catalog.Decimal(catalog.MaxDecimalPrecision, max(scaleOf(args[0]), scaleOf(args[1]))), nil
	}}
	return scalar.Overload{Params: []scalar.Kind{scalar.Decimal, scalar.Decimal}, Result: result, Make: func(site *kernel.CallSite) (kernel.Func, error) {
		var in aligner
		var z, a, b big.Int
		scale := scaleOf(site.Result)
		return func(f *kernel.Frame) error {
			out := kernel.FixedOut[i128.Int](f)
			return f.Each(func(i int) error {
				if err := fn(&z, in.read(&a, f.Args[0], i, scale), in.read(&b, f.Args[1], i, scale)); err != nil {
					return err
				}
				x, ok := i128.FromBig(&z)
				out[i] = x
				if !ok || !kernel.InPrecision(x, catalog.MaxDecimalPrecision) {
					return kernel.DecimalRangeError(catalog.MaxDecimalPrecision, scale)
				}
				return nil
			})
		}, nil
	}}
}

func makeDecimalDiv(site *kernel.CallSite) (kernel.Func, error) {
	_, s1, _ := kernel.DecimalParts(site.Args[0])
	_, s2, _ := kernel.DecimalParts(site.Args[1])
	return kernel.WideBinary(func(a, b i128.Int) (i128.Int, error) {
		if b.IsZero() {
			return a, kernel.DivisionByZero()
		}
		x, y := a.Big(), b.Big()
		if s1 < s2 {
			x.Mul(x, i128.Pow10[s2-s1].Big())
		} else {
			y.Mul(y, i128.Pow10[s1-s2].Big())
		}
		q, ok := i128.FromBig(x.Quo(x, y))
		if !ok || !kernel.InPrecision(q, catalog.MaxDecimalPrecision) {
			return q, kernel.DecimalRangeError(catalog.MaxDecimalPrecision, 0)
		}
		return q, nil
	}), nil
}
