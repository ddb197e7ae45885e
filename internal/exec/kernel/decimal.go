package kernel

import (
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/exec/execerr"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// DecimalParts returns precision and scale of a decimal type, physical or not.
func DecimalParts(dt arrow.DataType) (precision, scale int, ok bool) {
	switch t := dt.(type) {
	case *arrow.Decimal64Type:
		return int(t.Precision), int(t.Scale), true
	case *arrow.Decimal128Type:
		return int(t.Precision), int(t.Scale), true
	}
	return 0, 0, false
}

// DecimalRangeError returns the overflow error for a decimal type.
func DecimalRangeError(precision, scale int) error {
	return numeric.FieldOverflow(precision, scale)
}

// InPrecision reports |x| < 10^precision.
func InPrecision(x i128.Int, precision int) bool {
	limit := i128.Pow10[min(precision, 38)]
	return x.Less(limit) && limit.Neg().Less(x)
}

// wideOperand reads a decimal of either width as 128-bit values.
type wideOperand struct {
	narrow operand[int64]
	wide   operand[i128.Int]
	buf    []i128.Int
}

func (o *wideOperand) of(v *columnar.Vector, n int, rows []int32) []i128.Int {
	if v.Type.ID() == arrow.DECIMAL128 {
		return o.wide.of(v, n, rows)
	}
	in := o.narrow.of(v, n, rows)
	o.buf = Sized(o.buf, len(in))
	for i := simd.ToWide(o.buf, in); i < len(in); i++ {
		o.buf[i] = i128.From64(in[i])
	}
	return o.buf
}

// WideBinary returns a kernel that applies fn to two decimals, widened to 128 bits.
func WideBinary(fn func(a, b i128.Int) (i128.Int, error)) Func {
	var oa, ob wideOperand
	return func(f *Frame) error {
		a, b := oa.of(f.Args[0], f.N, nil), ob.of(f.Args[1], f.N, nil)
		if f.Out.Type.ID() == arrow.DECIMAL64 {
			out := FixedOut[int64](f)
			return f.Each(func(i int) error {
				r, err := fn(a[i], b[i])
				out[i] = int64(r.Lo)
				return err
			})
		}
		out := FixedOut[i128.Int](f)
		return f.Each(func(i int) (err error) {
			out[i], err = fn(a[i], b[i])
			return err
		})
	}
}

// DecimalArith makes the kernel of + - * / % over decimals. A result type with fewer
// places than the exact result has rounds it once, half away from zero.
func DecimalArith(op string, site *CallSite) (Func, error) {
	_, s1, _ := DecimalParts(site.Args[0])
	_, s2, _ := DecimalParts(site.Args[1])
	p, s, ok := DecimalParts(site.Result)
	if !ok {
		return nil, execerr.Internalf("operator %s over decimals yields %s", op, site.Result)
	}
	switch op {
	case "+", "-":
		return decimalSum(op == "-", site, max(s1, s2)-s1, max(s1, s2)-s2, max(s1, s2)-s, p, s), nil
	case "*":
		if s < s1+s2 {
			return roundedProduct(s1+s2-s, p, s), nil
		}
		return decimalProduct(site, p, s), nil
	case "/":
		if exact := exactQuotient(site, s+s2-s1, p, s); exact != nil {
			return exact, nil
		}
		return shortQuotient(site, s+s2-s1, p, decimalQuotient(s+s2-s1, p, s)), nil
	case "%":
		general := decimalModulo(max(s1, s2)-s1, max(s1, s2)-s2, p, s)
		if !IsDecimal64(site.Result) {
			return general, nil
		}
		return scaledKernel(func(a, b numericvec.Scaled, out []int64) bool { return remainders(a, b, 0, out) }, general), nil
	}
	return nil, execerr.Internalf("no decimal operator %s", op)
}

// IsDecimal64 reports whether dt is a decimal stored in 64 bits.
func IsDecimal64(dt arrow.DataType) bool { return dt.ID() == arrow.DECIMAL64 }

// decimalSum adds values scaled up by 10^k1 and 10^k2, and drops digits from the sum.
// Within 18 digits of the result nothing can overflow.
func decimalSum(minus bool, site *CallSite, k1, k2, drop, p, s int) Func {
	if IsDecimal64(site.Result) && IsDecimal64(site.Args[0]) && IsDecimal64(site.Args[1]) {
		return shortSum(minus, k1, k2)
	}
	general := WideBinary(func(a, b i128.Int) (i128.Int, error) {
		if minus {
			b = b.Neg()
		}
		x, ok1 := a.Mul(i128.Pow10[k1])
		y, ok2 := b.Mul(i128.Pow10[k2])
		r, ok := x.Add(y), true
		if wraps := (x.Hi^r.Hi)&(y.Hi^r.Hi) < 0; wraps || !ok1 || !ok2 || drop > 0 {
			r, ok = i128.Product(a, i128.Pow10[k1]).Add(i128.Product(b, i128.Pow10[k2])).Round(drop)
		}
		return inRange(r, ok, p, s)
	})
	if drop != 0 || max(k1, k2) > 18 || IsDecimal64(site.Result) {
		return general
	}
	m1, m2 := i128.Pow10Int64[k1], i128.Pow10Int64[k2]
	if minus {
		m2 = -m2
	}
	return speculateShort(func(a, b []int64, out []i128.Int) {
		b, out = b[:len(a)], out[:len(a)]
		for i, x := range a {
			out[i] = i128.Mul64(x, m1).Add(i128.Mul64(b[i], m2))
		}
	}, p, general)
}

// inRange returns x, or the overflow error if it was not computed or exceeds the precision.
func inRange(x i128.Int, computed bool, p, s int) (i128.Int, error) {
	if !computed || !InPrecision(x, p) {
		return x, DecimalRangeError(p, s)
	}
	return x, nil
}

// roundedProduct multiplies in 256 bits, and drops digits from the product.
func roundedProduct(drop, p, s int) Func {
	return WideBinary(func(a, b i128.Int) (i128.Int, error) {
		r, ok := i128.Product(a, b).Round(drop)
		return inRange(r, ok, p, s)
	})
}

// shortSum is decimalSum in 64 bits.
func shortSum(minus bool, k1, k2 int) Func {
	sum := addLoop[int64]
	if minus {
		sum = subLoop[int64]
	}
	loop := binaryLoop(func(a, b, out []int64) bool { sum(a, b, out); return false }, nil)
	var scaled [2]columnar.Vector
	var args [2]*columnar.Vector
	return func(f *Frame) error {
		for k, digits := range [2]int{k1, k2} {
			args[k] = f.Args[k]
			if digits == 0 {
				continue
			}
			in, factor := columnar.Values[int64](args[k]), i128.Pow10Int64[digits]
			if !args[k].Const {
				in = in[:f.N]
			}
			scaled[k] = columnar.Vector{Const: args[k].Const, Data: ScratchBytes(scaled[k].Data, 8*len(in))}
			out := columnar.Values[int64](&scaled[k])
			if rows := f.compactRows(); rows != nil && !args[k].Const {
				for _, row := range rows {
					out[row] = in[row] * factor
				}
			} else {
				for i, x := range in {
					out[i] = x * factor
				}
			}
			args[k] = &scaled[k]
		}
		own := f.Args
		f.Args = args[:]
		err := loop(f)
		f.Args = own
		return err
	}
}

// shortProducts multiplies integers of 64 bits.
func shortProducts(a, b []int64, out []i128.Int) {
	a, b, out = after(simd.MultiplyToWide(out, a, b), a, b, out)
	for i, x := range a {
		out[i] = i128.Mul64(x, b[i])
	}
}

// decimalProduct multiplies the unscaled values.
func decimalProduct(site *CallSite, p, s int) Func {
	p1, _, _ := DecimalParts(site.Args[0])
	p2, _, _ := DecimalParts(site.Args[1])
	short1, short2 := IsDecimal64(site.Args[0]), IsDecimal64(site.Args[1])
	never64 := func(_, _ int64) error { return nil }
	switch {
	case short1 && short2 && IsDecimal64(site.Result):
		return binaryLoop(func(a, b, out []int64) bool {
			a, b, out = after(simd.Multiply(out, a, b), a, b, out)
			for i, x := range a {
				out[i] = x * b[i]
			}
			return false
		}, never64)
	case short1 && short2: // 36 digits at most: cannot overflow
		return binaryLoop(func(a, b []int64, out []i128.Int) bool {
			shortProducts(a, b, out)
			return false
		}, never64)
	case short2:
		return binaryLoop(wideProductLoop(p1+p2 > 38), func(a i128.Int, b int64) error {
			return checkProduct(a, i128.From64(b), p, s)
		})
	}
	general := WideBinary(func(a, b i128.Int) (i128.Int, error) {
		r, exact := a.Mul(b)
		return inRange(r, exact, p, s)
	})
	if IsDecimal64(site.Result) {
		return general
	}
	return speculateShort(shortProducts, p, general)
}

// wideProductLoop multiplies 128-bit by 64-bit values; capped asks for a check
// that the product has at most 38 digits.
func wideProductLoop(capped bool) func(a []i128.Int, b []int64, out []i128.Int) bool {
	return func(a []i128.Int, b []int64, out []i128.Int) bool {
		a, b, out = after(simd.MultiplyWide(out, a, b), a, b, out)
		bad := false
		for i, x := range a {
			y := b[i]
			if n := int64(x.Lo); n>>63 == x.Hi { // 126 bits are less than 38 digits
				out[i] = i128.Mul64(n, y)
				continue
			}
			r, exact := x.Mul(i128.From64(y))
			out[i] = r
			bad = bad || !exact || (capped && !InPrecision(r, 38))
		}
		return bad
	}
}

func checkProduct(a, b i128.Int, p, s int) error {
	if r, exact := a.Mul(b); !exact || !InPrecision(r, p) {
		return DecimalRangeError(p, s)
	}
	return nil
}

// exactQuotient multiplies instead, if the divisor is a constant that divides 10^shift, as
// 2, 100 and 1024 do. Otherwise it returns nil.
func exactQuotient(site *CallSite, shift, p, s int) Func {
	if len(site.Consts) < 2 || site.Consts[1] == nil || site.Consts[1].IsNull(0) || shift < 0 || shift > 38 || IsDecimal64(site.Result) {
		return nil
	}
	d, ok := WideAt(site.Consts[1], 0).Int64()
	if !ok || d <= 0 {
		return nil
	}
	factor, rest := i128.Pow10[shift].DivMod64(uint64(d))
	short, ok := factor.Int64()
	if !ok || rest != 0 {
		return nil
	}
	limit, never := i128.Pow10[min(p, 38)], p >= 38 // 126 bits are less than 38 digits
	if IsDecimal64(site.Args[0]) {
		return UnaryLoop(func(a []int64, out []i128.Int) (bad bool) {
			for i, x := range a {
				out[i] = i128.Mul64(x, short)
				bad = bad || !never && !out[i].Abs().Less(limit)
			}
			return bad
		}, func(x int64) error { return checkProduct(i128.From64(x), factor, p, s) })
	}
	return UnaryLoop(func(a, out []i128.Int) (bad bool) {
		for i, x := range a {
			if n := int64(x.Lo); n>>63 == x.Hi && never {
				out[i] = i128.Mul64(n, short)
				continue
			}
			r, exact := x.Mul(factor)
			out[i], bad = r, bad || !exact || !InPrecision(r, p)
		}
		return bad
	}, func(x i128.Int) error { return checkProduct(x, factor, p, s) })
}

// decimalQuotient computes round(a * 10^shift / b), half away from zero.
func decimalQuotient(shift, p, s int) Func {
	first := min(max(shift, 0), 38)
	return WideBinary(func(a, b i128.Int) (i128.Int, error) {
		if b.IsZero() {
			return b, DivisionByZero()
		}
		q, ok := i128.Product(a, i128.Pow10[first]).Quotient(shift-first, b)
		return inRange(q, ok, p, s)
	})
}

// decimalModulo has the sign of the dividend, as in PostgreSQL. The scaled
// operands may exceed 128 bits, so those few go through big integers.
func decimalModulo(k1, k2, p, s int) Func {
	return WideBinary(func(a, b i128.Int) (i128.Int, error) {
		if b.IsZero() {
			return b, DivisionByZero()
		}
		x, ok1 := a.Mul(i128.Pow10[k1])
		y, ok2 := b.Mul(i128.Pow10[k2])
		xs, n1 := x.Int64()
		ys, n2 := y.Int64()
		if ok1 && ok2 && n1 && n2 && ys != -1 {
			return i128.From64(xs % ys), nil
		}
		bx := new(big.Int).Mul(a.Big(), i128.Pow10[k1].Big())
		r, ok := i128.FromBig(bx.Rem(bx, new(big.Int).Mul(b.Big(), i128.Pow10[k2].Big())))
		if !ok || !InPrecision(r, p) {
			return r, DecimalRangeError(p, s)
		}
		return r, nil
	})
}

// RoundTo divides x by 10^digits and rounds the result by mode.
func RoundTo(x i128.Int, digits int, mode RoundMode) i128.Int {
	if digits <= 0 {
		return x
	}
	if digits > 38 {
		digits = 38 // the value has at most 38 digits
	}
	var q i128.Int
	var rest int // of 2*remainder against the divisor
	var sign int
	if digits <= 18 {
		d := i128.Pow10Int64[digits]
		var r int64
		q, r = x.DivMod64(uint64(d))
		if r != 0 {
			sign = 1
			if r < 0 {
				sign, r = -1, -r
			}
			rest = i128.From64(r).Add(i128.From64(r)).Cmp(i128.From64(d))
		}
	} else {
		bq, br := new(big.Int).QuoRem(x.Big(), i128.Pow10[digits].Big(), new(big.Int))
		q, _ = i128.FromBig(bq)
		sign = br.Sign()
		rest = br.Abs(br).Lsh(br, 1).Cmp(i128.Pow10[digits].Big())
	}
	if sign == 0 {
		return q
	}
	return adjust(q, rest, sign, mode)
}

// adjust moves a truncated quotient with a remainder of the given sign.
func adjust(q i128.Int, rest, sign int, mode RoundMode) i128.Int {
	away := false
	switch mode {
	case RoundHalfAway:
		away = rest >= 0
	case RoundCeil:
		away = sign > 0
	case RoundFloor:
		away = sign < 0
	}
	if away {
		return q.Add(i128.From64(int64(sign)))
	}
	return q
}

// RoundMode selects how RoundTo rounds.
type RoundMode uint8

// The rounding modes: half away from zero, toward zero, up and down.
const (
	RoundHalfAway RoundMode = iota
	RoundTruncate
	RoundCeil
	RoundFloor
)

// WideUnary returns a kernel that applies fn to one decimal, widened to 128 bits.
func WideUnary(fn func(a i128.Int) (i128.Int, error)) Func {
	var oa wideOperand
	return func(f *Frame) error {
		a := oa.of(f.Args[0], f.N, nil)
		if f.Out.Type.ID() == arrow.DECIMAL64 {
			out := FixedOut[int64](f)
			return f.Each(func(i int) error {
				r, err := fn(a[i])
				out[i] = int64(r.Lo)
				return err
			})
		}
		out := FixedOut[i128.Int](f)
		return f.Each(func(i int) (err error) {
			out[i], err = fn(a[i])
			return err
		})
	}
}
