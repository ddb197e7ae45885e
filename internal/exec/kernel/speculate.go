package kernel

import (
	"math"
	"math/bits"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/vec"
)

// Speculate returns a kernel that runs a dense loop over one fixed-width argument. loop also
// sees NULL and unselected rows. If it returns false, general computes the batch instead.
func Speculate[A comparable, R any](arg int, loop func(a []A, out []R) bool, general Func) Func {
	var oa operand[A]
	var packed []R
	return func(f *Frame) error {
		out, rows := FixedOut[R](f), f.compactRows()
		a := oa.of(f.Args[arg], f.N, rows)
		if rows != nil {
			packed = Sized(packed, len(rows))
			if !loop(a, packed) {
				return general(f)
			}
			for k, i := range rows {
				out[i] = packed[k]
			}
		} else if !loop(a, out) {
			return general(f)
		}
		return nil
	}
}

// PerPeriod speeds up a loop of Speculate whose result is the same throughout each period. Periods
// have a width, and one begins at origin. The loop runs once for each piece of rows in one period.
// The width must be below 2^60.
func PerPeriod[R any](width, origin int64, loop func(a []int64, out []R) bool) func(a []int64, out []R) bool {
	const far = 1 << 60
	origin %= width
	together := func(x, y int64) bool {
		start := x - ((x-origin)%width+width)%width
		return -far < x && x <= y && y < far && y-start < width
	}
	return func(a []int64, out []R) bool {
		piece, done := threshold.PeriodRows.Int(), 0
		for from := 0; from+piece <= len(a); from += piece {
			values := a[from : from+piece]
			if x, y := values[0], values[piece-1]; !together(min(x, y), max(x, y)) || !together(simd.MinMax(values)) {
				continue
			}
			if !loop(a[done:from+1], out[done:from+1]) {
				return false
			}
			done = from + piece
			Repeat(out[from:done], 1)
		}
		return loop(a[done:], out[done:len(a)])
	}
}

// Shorten narrows integers to 64 bits. It returns false if one does not fit.
func Shorten(out []int64, a []i128.Int) bool {
	lost := int64(0)
	for i := simd.FromWide(out, a); i < len(a); i++ {
		out[i] = int64(a[i].Lo)
		lost |= out[i]>>63 ^ a[i].Hi
	}
	return lost == 0
}

// shortOperand reads a decimal of either width as 64-bit values.
type shortOperand struct {
	narrow operand[int64]
	wide   operand[i128.Int]
	buf    []int64
}

func (o *shortOperand) of(v *columnar.Vector, n int, rows []int32) (_ []int64, fits bool) {
	if IsDecimal64(v.Type) {
		return o.narrow.of(v, n, rows), true
	}
	in := o.wide.of(v, n, rows)
	o.buf = Sized(o.buf, len(in))
	return o.buf, Shorten(o.buf, in)
}

// speculateShort runs a dense loop over two decimals, if their values fit 64 bits and its results
// fit the precision. Otherwise general computes the batch. The results of loop are at most 2^126 in size.
func speculateShort(loop func(a, b []int64, out []i128.Int), precision int, general Func) Func {
	var oa, ob shortOperand
	var packed []i128.Int
	return func(f *Frame) error {
		out, rows := FixedOut[i128.Int](f), f.compactRows()
		a, aFits := oa.of(f.Args[0], f.N, rows)
		b, bFits := ob.of(f.Args[1], f.N, rows)
		if !aFits || !bFits {
			return general(f)
		}
		results := out
		if rows != nil {
			packed = Sized(packed, len(rows))
			results = packed
		}
		loop(a, b, results)
		if limit := i128.Pow10[min(precision, 38)]; precision < 38 {
			for _, r := range results {
				if (precision < 19 || r.Hi != int64(r.Lo)>>63) && !r.Abs().Less(limit) {
					return general(f)
				}
			}
		}
		for k, i := range rows {
			out[i] = results[k]
		}
		return nil
	}
}

// Refined returns a kernel of one or two doubles. loop computes most rows, and leaves NaN in
// the others. exact computes those. With one argument, b is a.
func Refined(loop func(a, b, out []float64), exact func(a, b float64) (float64, error)) Func {
	var oa, ob operand[float64]
	var packed []float64
	return func(f *Frame) (err error) {
		out, rows := FixedOut[float64](f), f.Sel
		a := oa.of(f.Args[0], f.N, rows)
		b, results := a, out
		if len(f.Args) > 1 {
			b = ob.of(f.Args[1], f.N, rows)
		}
		if rows != nil {
			packed = Sized(packed, len(rows))
			results = packed
		}
		loop(a, b, results)
		for k, r := range results {
			if math.IsNaN(r) && (f.Out.Valid == nil || columnar.Bit(f.Out.Valid, vec.RowAt(rows, k))) {
				results[k], err = exact(a[k], b[k])
				if err != nil {
					return err
				}
			}
		}
		for k, i := range rows {
			out[i] = results[k]
		}
		return nil
	}
}

// roundedDivision divides magnitudes by one positive number, and rounds by a mode.
type roundedDivision struct {
	d, reciprocal uint64
	bias          [2]uint64 // added to the magnitude of a positive and of a negative number
}

func newRoundedDivision(d uint64, mode RoundMode) roundedDivision {
	r := roundedDivision{d: d, reciprocal: math.MaxUint64 / d}
	switch mode {
	case RoundHalfAway:
		r.bias = [2]uint64{d / 2, d / 2}
	case RoundCeil:
		r.bias[0] = d - 1
	case RoundFloor:
		r.bias[1] = d - 1
	}
	return r
}

// short returns the quotient of a number of up to 18 digits.
func (r *roundedDivision) short(x int64) int64 {
	sign := x >> 63
	n := uint64(x^sign-sign) + r.bias[sign&1]
	q, _ := bits.Mul64(n, r.reciprocal) // at most 1 too low
	q += uint64(BoolToInt(n-q*r.d >= r.d))
	return int64(q) ^ sign - sign
}

// long returns the quotient of any number.
func (r *roundedDivision) long(x i128.Int) i128.Int {
	n := x.Abs().Add(i128.Int{Lo: r.bias[x.Hi>>63&1]})
	high, rest := uint64(0), uint64(n.Hi)
	if rest >= r.d {
		high, rest = rest/r.d, rest%r.d
	}
	low, _ := bits.Div64(rest, n.Lo, r.d)
	q := i128.Int{Lo: low, Hi: int64(high)}
	if x.Hi < 0 {
		return q.Neg()
	}
	return q
}

// DropDigits returns a loop that is RoundTo for decimals of 64 bits. It returns false if a
// result does not fit R. digits must not exceed 18.
func DropDigits[R Signed](digits int, mode RoundMode) func(a []int64, out []R) bool {
	r := newRoundedDivision(uint64(i128.Pow10Int64[digits]), mode)
	return func(a []int64, out []R) bool {
		lost := int64(0)
		for i, x := range a {
			q := r.short(x)
			out[i], lost = R(q), lost|(int64(R(q))^q)
		}
		return lost == 0
	}
}

// RoundDecimals returns the kernel that rounds the decimals of a call to integers.
func RoundDecimals(site *CallSite, mode RoundMode) Func {
	_, s, _ := DecimalParts(site.Args[0])
	general := WideUnary(func(x i128.Int) (i128.Int, error) { return RoundTo(x, s, mode), nil })
	switch short := IsDecimal64(site.Args[0]); {
	case s > 18 || short != IsDecimal64(site.Result):
		return general
	case short:
		return Speculate(0, DropDigits[int64](s, mode), general)
	}
	r := newRoundedDivision(uint64(i128.Pow10Int64[s]), mode)
	return Speculate(0, func(a, out []i128.Int) bool {
		for i, x := range a {
			out[i] = r.long(x)
		}
		return true
	}, general)
}

// shortQuotient speeds up general, which is decimalQuotient, for a dividend of 64 bits and a
// positive constant divisor.
func shortQuotient(site *CallSite, shift, p int, general Func) Func {
	if len(site.Consts) < 2 || site.Consts[1] == nil || site.Consts[1].IsNull(0) || shift < 0 || shift > 18 ||
		!IsDecimal64(site.Args[0]) || IsDecimal64(site.Result) {
		return general
	}
	d, ok := WideAt(site.Consts[1], 0).Int64()
	if !ok || d <= 0 {
		return general
	}
	r, factor, limit := newRoundedDivision(uint64(d), RoundHalfAway), i128.Pow10Int64[shift], i128.Pow10[min(p, 38)]
	return Speculate(0, func(a []int64, out []i128.Int) bool {
		fits := true
		for i, x := range a {
			out[i] = r.long(i128.Mul64(x, factor))
			fits = fits && out[i].Abs().Less(limit)
		}
		return fits
	}, general)
}
