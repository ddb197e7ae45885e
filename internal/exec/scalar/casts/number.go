package casts

import (
	"math"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// castNumber converts between numbers of any two kinds.
func castNumber(from, to arrow.DataType) kernel.Func {
	switch scalar.KindOf(from) {
	case scalar.Int2:
		return castInt[int16](to)
	case scalar.Int4:
		return castInt[int32](to)
	case scalar.Int8:
		return castInt[int64](to)
	case scalar.Real:
		return castFloat[float32](to, 6, 32)
	case scalar.Double:
		return castFloat[float64](to, 15, 64)
	}
	return castDecimal(from, to)
}

// widenLoop converts without checks: the target holds every value.
func widenLoop[A, R kernel.Signed | kernel.Float](a []A, out []R) bool {
	out = out[:len(a)]
	for i, x := range a {
		out[i] = R(x)
	}
	return false
}

func noCheck[A any](A) error { return nil }

// narrowLoop reports whether some integer does not survive the round trip.
func narrowLoop[A, R kernel.Signed](a []A, out []R) bool {
	done, bad := simd.Convert(out, a), false
	a, out = a[done:], out[done:len(a)]
	for i, x := range a {
		r := R(x)
		out[i] = r
		bad = bad || A(r) != x
	}
	return bad
}

func narrowCheck[A, R kernel.Signed](x A) error {
	if A(R(x)) != x {
		return kernel.IntRangeError[R]()
	}
	return nil
}

func castInt[A kernel.Signed](to arrow.DataType) kernel.Func {
	switch scalar.KindOf(to) {
	case scalar.Int2:
		return kernel.UnaryLoop(narrowLoop[A, int16], narrowCheck[A, int16])
	case scalar.Int4:
		return kernel.UnaryLoop(narrowLoop[A, int32], narrowCheck[A, int32])
	case scalar.Int8:
		return kernel.UnaryLoop(narrowLoop[A, int64], narrowCheck[A, int64])
	case scalar.Real:
		return kernel.UnaryLoop(widenLoop[A, float32], noCheck[A])
	case scalar.Double:
		return kernel.UnaryLoop(widenLoop[A, float64], noCheck[A])
	}
	p, s, _ := kernel.DecimalParts(to)
	if kernel.IsDecimal64(to) {
		limit, factor := i128.Pow10Int64[p-s], i128.Pow10Int64[s]
		if least := int64(kernel.MinOf[A]()); factor == 1 && least > -limit { // every integer fits
			return kernel.UnaryLoop(narrowLoop[A, int64], noCheck[A])
		}
		return kernel.UnaryLoop(func(a []A, out []int64) bool {
			out = out[:len(a)]
			bad := false
			for i, x := range a {
				v := int64(x)
				bad = bad || v >= limit || v <= -limit
				out[i] = v * factor
			}
			return bad
		}, func(x A) error {
			if int64(x) >= limit || int64(x) <= -limit {
				return kernel.DecimalRangeError(p, s)
			}
			return nil
		})
	}
	if p-s >= 19 && s <= 18 { // every integer fits
		factor := i128.Pow10Int64[s]
		return kernel.UnaryLoop(func(a []A, out []i128.Int) bool {
			done := 0
			if long, ok := any(a).([]int64); ok && factor == 1 {
				done = simd.ToWide(out, long)
			}
			for i := done; i < len(a); i++ {
				out[i] = i128.Mul64(int64(a[i]), factor)
			}
			return false
		}, noCheck[A])
	}
	return kernel.PerRow(func(x A) (i128.Int, error) { return fitDecimal(i128.From64(int64(x)), 0, p, s) })
}

// fitDecimal changes the scale of an unscaled value, rounding half away from
// zero, and checks the precision.
func fitDecimal(x i128.Int, scale, p, s int) (i128.Int, error) {
	ok := true
	if scale > s {
		x = kernel.RoundTo(x, scale-s, kernel.RoundHalfAway)
	} else if scale < s {
		x, ok = x.Mul(i128.Pow10[s-scale])
	}
	if !ok || !kernel.InPrecision(x, p) {
		return x, kernel.DecimalRangeError(p, s)
	}
	return x, nil
}

// castFloat rounds to integers half to even, and to decimals through the
// digits that the type is trusted with, as PostgreSQL does.
func castFloat[A kernel.Float](to arrow.DataType, digits, bits int) kernel.Func {
	switch scalar.KindOf(to) {
	case scalar.Int2:
		return floatsToInts[A, int16]()
	case scalar.Int4:
		return floatsToInts[A, int32]()
	case scalar.Int8:
		return floatsToInts[A, int64]()
	case scalar.Double:
		return kernel.UnaryLoop(widenLoop[A, float64], noCheck[A])
	case scalar.Real:
		return kernel.PerRow(func(x A) (float32, error) {
			r := float32(x)
			switch {
			case math.IsInf(float64(r), 0) && !math.IsInf(float64(x), 0):
				return 0, kernel.CheckFloat(r, 0, 0)
			case r == 0 && x != 0:
				return 0, kernel.FloatUnderflow()
			}
			return r, nil
		})
	}
	p, s, _ := kernel.DecimalParts(to)
	var buf []byte
	parse := func(x A) (i128.Int, error) {
		if n, scale, ok := i128.FloatDigits(float64(x), digits); ok {
			return fitDecimal(i128.From64(n), scale, p, s)
		}
		if f := float64(x); math.IsNaN(f) || math.IsInf(f, 0) {
			return i128.Int{}, kernel.DecimalRangeError(p, s)
		}
		buf = strconv.AppendFloat(buf[:0], float64(x), 'e', digits-1, bits)
		return ParseDecimal(buf, p, s)
	}
	if kernel.IsDecimal64(to) {
		return kernel.PerRow(func(x A) (int64, error) {
			r, err := parse(x)
			return int64(r.Lo), err
		})
	}
	return kernel.PerRow(parse)
}

func floatsToInts[A kernel.Float, R kernel.Signed]() kernel.Func {
	low := float64(kernel.MinOf[R]())
	return kernel.Speculate(0, func(a []A, out []R) bool {
		out, fits := out[:len(a)], true
		for i, x := range a {
			f := math.RoundToEven(float64(x))
			out[i], fits = R(f), fits && f >= low && f < -low
		}
		return fits
	}, kernel.PerRow(floatToInt[A, R]))
}

func floatToInt[A kernel.Float, R kernel.Signed](x A) (R, error) {
	f := math.RoundToEven(float64(x))
	low := float64(kernel.MinOf[R]())
	if !(f >= low && f < -low) {
		return 0, kernel.IntRangeError[R]()
	}
	return R(f), nil
}

func castDecimal(from, to arrow.DataType) kernel.Func {
	p1, s1, _ := kernel.DecimalParts(from)
	switch scalar.KindOf(to) {
	case scalar.Int2:
		return decimalToInt[int16](from, s1)
	case scalar.Int4:
		return decimalToInt[int32](from, s1)
	case scalar.Int8:
		return decimalToInt[int64](from, s1)
	case scalar.Real:
		return fromWide(func(x i128.Int) (float32, error) { return float32(decimalToFloat(x, s1)), nil })
	case scalar.Double:
		general := fromWide(func(x i128.Int) (float64, error) { return decimalToFloat(x, s1), nil })
		unit := math.Pow10(s1)
		divide := func(a []int64, out []float64) bool {
			seen := uint64(0)
			for i := simd.Quotients(out, a, &unit); i < len(a); i++ {
				out[i], seen = float64(a[i])/unit, seen|uint64(max(a[i], -a[i]))
			}
			return seen < 1<<53
		}
		if kernel.IsDecimal64(from) {
			return kernel.Speculate(0, divide, general)
		}
		var short []int64
		return kernel.Speculate(0, func(a []i128.Int, out []float64) bool {
			short = kernel.Sized(short, len(a))
			return s1 <= 22 && kernel.Shorten(short, a) && divide(short, out)
		}, general)
	}
	p, s, _ := kernel.DecimalParts(to)
	if kernel.IsDecimal64(from) && kernel.IsDecimal64(to) && s >= s1 && p-s >= p1-s1 {
		factor := i128.Pow10Int64[s-s1]
		return kernel.UnaryLoop(func(a, out []int64) bool {
			out = out[:len(a)]
			for i, x := range a {
				out[i] = x * factor
			}
			return false
		}, noCheck[int64])
	}
	return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return fitDecimal(x, s1, p, s) })
}

// fromWide makes a kernel from a decimal of either width.
func fromWide[R any](fn func(x i128.Int) (R, error)) kernel.Func {
	return func(f *kernel.Frame) error {
		v, out := f.Args[0], kernel.FixedOut[R](f)
		return f.Each(func(i int) (err error) {
			out[i], err = fn(kernel.WideAt(v, i))
			return err
		})
	}
}

func decimalToInt[R kernel.Signed](from arrow.DataType, scale int) kernel.Func {
	general := fromWide(func(x i128.Int) (R, error) {
		n, ok := kernel.RoundTo(x, scale, kernel.RoundHalfAway).Int64()
		if !ok || int64(R(n)) != n {
			return 0, kernel.IntRangeError[R]()
		}
		return R(n), nil
	})
	if !kernel.IsDecimal64(from) {
		return general
	}
	return kernel.Speculate(0, kernel.DropDigits[R](scale, kernel.RoundHalfAway), general)
}

// decimalToFloat is the nearest double.
func decimalToFloat(x i128.Int, scale int) float64 {
	if n, ok := x.Int64(); ok && scale <= 22 && n > -1<<53 && n < 1<<53 {
		return float64(n) / math.Pow10(scale) // both exact, so rounded once
	}
	return x.ScaledFloat(scale)
}
