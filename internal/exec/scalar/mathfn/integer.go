package mathfn

import (
	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(integerFunctions()...)
	scalar.Extend(scalar.MathFamily, &scalar.Function{Name: "~", Doc: "With one operand, bitwise NOT.", Overloads: bitNot()})
}

// integerFunctions are number theory and bits.
func integerFunctions() []*scalar.Function {
	return []*scalar.Function{
		{Name: "gcd", Doc: "Greatest common divisor.", Overloads: integerForms(gcdOf[int16], gcdOf[int32], gcdOf[int64])[1:]},
		{Name: "lcm", Doc: "Least common multiple.", Overloads: integerForms(lcmOf[int16], lcmOf[int32], lcmOf[int64])[1:]},
		{Name: "&", Infix: true, Doc: "Bitwise AND.", Overloads: integerForms(and[int16], and[int32], and[int64])},
		{Name: "|", Infix: true, Doc: "Bitwise OR.", Overloads: integerForms(or[int16], or[int32], or[int64])},
		{Name: "#", Infix: true, Doc: "Bitwise XOR.", Overloads: integerForms(xor[int16], xor[int32], xor[int64])},
		{Name: "<<", Infix: true, Doc: "Left shift. The shift count is taken modulo the width.", Overloads: shifts(shiftLeft[int16], shiftLeft[int32], shiftLeft[int64])},
		{Name: ">>", Infix: true, Doc: "Arithmetic right shift. The shift count is taken modulo the width.", Overloads: shifts(shiftRight[int16], shiftRight[int32], shiftRight[int64])},
		{Name: "div", Doc: "Integer quotient of decimals, truncated towards zero.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Decimal, scalar.Decimal}, Result: scalar.Returns(catalog.Decimal(catalog.MaxDecimalPrecision, 0)), Make: makeDecimalDiv}}},
	}
}

// integerForms are the overloads of a function of two integers of one type.
func integerForms(f2 func(a, b int16) (int16, error), f4 func(a, b int32) (int32, error), f8 func(a, b int64) (int64, error)) []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Int2, scalar.Int2}, Result: scalar.Returns(catalog.SmallInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f2), nil }},
		{Params: []scalar.Kind{scalar.Int4, scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f4), nil }},
		{Params: []scalar.Kind{scalar.Int8, scalar.Int8}, Result: scalar.Returns(catalog.BigInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f8), nil }},
	}
}

func shifts(f2 func(a int16, n int32) (int16, error), f4 func(a, n int32) (int32, error), f8 func(a int64, n int32) (int64, error)) []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Int2, scalar.Int4}, Result: scalar.Returns(catalog.SmallInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f2), nil }},
		{Params: []scalar.Kind{scalar.Int4, scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f4), nil }},
		{Params: []scalar.Kind{scalar.Int8, scalar.Int4}, Result: scalar.Returns(catalog.BigInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f8), nil }},
	}
}

func and[T kernel.Signed](a, b T) (T, error) { return a & b, nil }
func or[T kernel.Signed](a, b T) (T, error)  { return a | b, nil }
func xor[T kernel.Signed](a, b T) (T, error) { return a ^ b, nil }

// places reduces a shift count modulo the operand's width. PostgreSQL shifts smallints as integers.
func places[T kernel.Signed](n int32) int32 {
	var t T
	if _, wide := any(t).(int64); wide {
		return n & 63
	}
	return n & 31
}

func shiftLeft[T kernel.Signed](a T, n int32) (T, error)  { return a << places[T](n), nil }
func shiftRight[T kernel.Signed](a T, n int32) (T, error) { return a >> places[T](n), nil }

func gcdOf[T kernel.Signed](a, b T) (T, error) {
	for b != 0 {
		a, b = b, remainder(a, b)
	}
	if a < 0 {
		a = -a
		if a < 0 {
			return 0, kernel.IntRangeError[T]()
		}
	}
	return a, nil
}

// remainder is a % b without the trap of the least integer and -1.
func remainder[T kernel.Signed](a, b T) T {
	if b == -1 {
		return 0
	}
	return a % b
}

func lcmOf[T kernel.Signed](a, b T) (T, error) {
	if a == 0 || b == 0 {
		return 0, nil
	}
	g, err := gcdOf(a, b)
	if err != nil {
		return 0, err
	}
	wide := i128.Mul64(int64(a/g), int64(b)).Abs()
	r, ok := wide.Int64()
	if !ok || r != int64(T(r)) {
		return 0, kernel.IntRangeError[T]()
	}
	return T(r), nil
}

// bitNot is the unary ~, an overload beside the regular expression operator's.
func bitNot() []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Int2}, Result: scalar.Returns(catalog.SmallInt), Make: notKernel[int16]},
		{Params: []scalar.Kind{scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: notKernel[int32]},
		{Params: []scalar.Kind{scalar.Int8}, Result: scalar.Returns(catalog.BigInt), Make: notKernel[int64]},
	}
}

func notKernel[T kernel.Signed](*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow(func(x T) (T, error) { return ^x, nil }), nil
}
