package operators

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

func init() { scalar.Register(arithmeticFunctions()...) }

func arithmeticFunctions() []*scalar.Function {
	doc := map[string]string{
		"+": "Addition. Integer overflow is an error. Decimals keep the larger scale and gain one digit.",
		"-": "Subtraction; with one operand, negation.",
		"*": "Multiplication. Decimal precisions and scales add up, to 38 digits.",
		"/": "Division. Integers truncate towards zero; decimals keep at least 16 places, rounded half away from zero.",
		"%": "Remainder with the sign of the dividend.",
	}
	properties := map[string]scalar.Properties{
		"+": scalar.Arithmetic | scalar.ShiftsTime,
		"-": scalar.Arithmetic | scalar.ShiftsTime,
		"*": scalar.Arithmetic,
		"/": scalar.Arithmetic | scalar.OftenFails,
		"%": scalar.OftenFails,
	}
	var fs []*scalar.Function
	for _, op := range []string{"+", "-", "*", "/", "%"} {
		f := &scalar.Function{Name: op, Infix: true, Properties: scalar.PropagatesNulls | properties[op], Doc: doc[op]}
		if op == "%" {
			f.Aliases = []string{"mod"}
		}
		f.Overloads = []scalar.Overload{{Params: []scalar.Kind{scalar.Number, scalar.Number}, Result: arithmeticResult(op), Make: makeArithmetic(op)}}
		if op == "+" || op == "-" {
			f.Overloads = append(f.Overloads, scalar.Overload{Params: []scalar.Kind{scalar.Number}, Result: signResult(op), Make: makeSign(op)})
		}
		fs = append(fs, f)
	}
	return append(fs, &scalar.Function{Name: "float_divide", Internal: true, Total: true, Properties: scalar.PropagatesNulls | scalar.NeverFails | scalar.Arithmetic,
		Doc: "Division that gives an infinity or NaN for a zero divisor.",
		Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Real, scalar.Real}, Result: scalar.Returns(catalog.Real),
				Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.FloatDivide[float32](), nil }},
			{Params: []scalar.Kind{scalar.Double, scalar.Double}, Result: scalar.Returns(catalog.Double),
				Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.FloatDivide[float64](), nil }},
		}})
}

// arithmeticResult is the typing rule of numbers.
func arithmeticResult(op string) scalar.ResultRule {
	return scalar.ResultRule{Name: "number", Of: func(args []arrow.DataType) (arrow.DataType, error) {
		if slices.ContainsFunc(args, coltype.IsNumeric) {
			return coltype.Numeric, nil
		}
		if scalar.KindOf(args[0]) != scalar.Decimal {
			return args[0], nil
		}
		if scalar.KindOf(args[1]) != scalar.Decimal {
			return nil, scalar.Undefined(op, args)
		}
		return scalar.ArithmeticDigits(op, scalar.DigitsOf(args[0]), scalar.DigitsOf(args[1]), catalog.SkeinNumerics).Type(), nil
	}}
}

func makeArithmetic(op string) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		if coltype.IsNumeric(site.Result) {
			return kernel.NumericArith(op), nil
		}
		var k kernel.Func
		switch scalar.KindOf(site.Args[0]) {
		case scalar.Int2:
			k = kernel.IntArith[int16](op)
		case scalar.Int4:
			k = kernel.IntArith[int32](op)
		case scalar.Int8:
			k = kernel.IntArith[int64](op)
		case scalar.Real:
			k = kernel.FloatArith[float32](op)
		case scalar.Double:
			k = kernel.FloatArith[float64](op)
		case scalar.Decimal:
			return kernel.DecimalArith(op, site)
		}
		if k == nil {
			return nil, execerr.Internalf("no kernel for operator %s over %s", op, site.Args[0])
		}
		return k, nil
	}
}

// signResult types unary plus and minus.
func signResult(string) scalar.ResultRule { return scalar.ReturnsArg(0) }

func makeSign(op string) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		if op == "+" {
			return scalar.Identity, nil
		}
		switch scalar.KindOf(site.Args[0]) {
		case scalar.Int2:
			return kernel.Negate[int16](), nil
		case scalar.Int4:
			return kernel.Negate[int32](), nil
		case scalar.Int8:
			return kernel.Negate[int64](), nil
		case scalar.Real:
			return kernel.FloatUnary(func(x float32) float32 { return -x }), nil
		case scalar.Double:
			return kernel.FloatUnary(func(x float64) float64 { return -x }), nil
		case scalar.Decimal:
			return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return x.Neg(), nil }), nil
		case scalar.Numeric:
			return kernel.NumericUnary(func(x numeric.Value) (numeric.Value, error) { return x.Neg(), nil }), nil
		}
		return nil, execerr.Internalf("no kernel for unary minus over %s", site.Args[0])
	}
}
