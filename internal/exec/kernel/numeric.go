package kernel

import (
	"math"

	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// Numerics builds a result of the type numeric from the value of each row.
func (f *Frame) Numerics(value func(i int) (numeric.Value, error)) error {
	const rowsPerCheck = 64 // A wide argument may take milliseconds too.
	rows := 0
	return f.Text(func(dst []byte, i int) ([]byte, error) {
		v, err := value(i)
		rows++
		if _, small := v.Small(); err == nil && (!small || rows%rowsPerCheck == 0) { // A wide value may take milliseconds.
			err = f.Interrupted()
		}
		return v.Append(dst), err
	})
}

// NumericUnary makes a kernel of a function of one numeric, decimal or integer.
func NumericUnary(fn func(numeric.Value) (numeric.Value, error)) Func {
	return func(f *Frame) error {
		return f.Numerics(func(i int) (numeric.Value, error) { return fn(numericvec.At(f.Args[0], i)) })
	}
}

// NumericBinary is NumericUnary for two arguments.
func NumericBinary(fn func(a, b numeric.Value) (numeric.Value, error)) Func {
	return func(f *Frame) error {
		return f.Numerics(func(i int) (numeric.Value, error) {
			return fn(numericvec.At(f.Args[0], i), numericvec.At(f.Args[1], i))
		})
	}
}

// FromNumeric makes a kernel of a function from a numeric to a fixed-width value.
func FromNumeric[R any](fn func(numeric.Value) (R, error)) Func {
	return PerText(func(p []byte) (R, error) { return fn(numeric.Decode(p)) })
}

// NumericArith makes the kernel of + - * / or % with a numeric result. Each argument is a numeric or a decimal.
func NumericArith(op string) Func {
	switch op {
	case "+":
		return wordKernel(numericvec.Add, NumericBinary(numeric.Value.Add))
	case "-":
		return wordKernel(numericvec.Subtract, NumericBinary(numeric.Value.Sub))
	case "*":
		return wordKernel(numericvec.Multiply, NumericBinary(numeric.Value.Mul))
	case "/":
		return NumericBinary(numeric.Value.Div)
	}
	return wordKernel(remainderWords, NumericBinary(numeric.Value.Mod))
}

// ToNumeric makes the kernel that converts integers or decimals to numerics of the same scale.
func ToNumeric() Func {
	return wordKernel(func(a, _ numericvec.Scaled, out []int64) bool {
		a.Offset(out, numeric.Bias(a.Scale))
		return true
	}, NumericUnary(func(v numeric.Value) (numeric.Value, error) { return v, nil }))
}

// NumericToDouble speeds up general, which converts numerics to doubles.
func NumericToDouble(general Func) Func {
	return scaledKernel(func(a, _ numericvec.Scaled, out []float64) bool {
		if a.Bound > 1<<53 || a.Scale > 22 { // Otherwise the coefficient and the unit are exact, so the quotient rounds once.
			return false
		}
		unit := math.Pow10(a.Scale)
		for i, x := range a.Values[:len(out)] {
			out[i] = float64(x-a.Bias) / unit
		}
		return true
	}, general)
}

func remainderWords(a, b numericvec.Scaled, out []int64) bool {
	return remainders(a, b, numeric.Bias(max(a.Scale, b.Scale)), out)
}

// remainders writes the coefficients of a % b at the greater scale, plus a bias. It returns false for a zero divisor, and
// if a number does not fit a word at that scale.
func remainders(a, b numericvec.Scaled, bias int64, out []int64) bool {
	scale := max(a.Scale, b.Scale)
	aFactor, aFits := a.Factor(scale)
	bFactor, bFits := b.Factor(scale)
	if !aFits || !bFits {
		return false
	}
	var d divisor
	for i := range out {
		x, y := (a.Values[i]-a.Bias)*aFactor, (b.Values[i]-b.Bias)*bFactor
		if y == 0 {
			return false
		}
		if y != d.value {
			d.set(y)
		}
		out[i] = x - d.divide(x)*y + bias
	}
	return true
}

// wordKernel is scaledKernel for a loop that writes the words of a numeric result.
func wordKernel(loop func(a, b numericvec.Scaled, out []int64) bool, general Func) Func {
	compute := scaledKernel(loop, general)
	return func(f *Frame) error {
		f.Out.Offsets = numericvec.WordOffsets(f.N)
		return compute(f)
	}
}

// scaledKernel runs loop if each of one or two arguments has short values of one scale. If not, or if loop returns
// false, it runs general.
func scaledKernel[R any](loop func(a, b numericvec.Scaled, out []R) bool, general Func) Func {
	var readers [2]numericvec.Reader
	var packed []R
	try := func(f *Frame, rows []int32, out []R) (ok bool) {
		var args [2]numericvec.Scaled
		for k, v := range f.Args {
			args[k], ok = readers[k].Read(v, rows, len(out))
			if !ok {
				return false
			}
		}
		return loop(args[0], args[1], out)
	}
	return func(f *Frame) error {
		out := FixedOut[R](f)
		if f.compactRows() == nil && try(f, nil, out) {
			return nil
		}
		// NULLs and unselected rows may have any value, so leave them out.
		rows := f.Rows()
		packed = Sized(packed, len(rows))
		if len(rows) == f.N || !try(f, rows, packed) {
			return general(f)
		}
		for k, i := range rows {
			out[i] = packed[k]
		}
		return nil
	}
}
