package kernel

import (
	"skein/internal/base/numeric"
	"skein/internal/numericvec"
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
	return NumericBinary(numeric.Value.Mod)
}

// ToNumeric makes the kernel that converts integers or decimals to numerics of the same scale.
func ToNumeric() Func {
	return wordKernel(func(a, _ numericvec.Scaled, out []int64) bool {
		a.Offset(out, numeric.Bias(a.Scale))
		return true
	}, NumericUnary(func(v numeric.Value) (numeric.Value, error) { return v, nil }))
}

// wordLoop computes words from one or two arguments. It returns false if a result might not fit a word.
type wordLoop func(a, b numericvec.Scaled, out []int64) bool

// wordKernel runs loop if each argument has short values of one scale, and otherwise general.
func wordKernel(loop wordLoop, general Func) Func {
	var readers [2]numericvec.Reader
	var packed []int64
	try := func(f *Frame, rows []int32, out []int64) (ok bool) {
		var args [2]numericvec.Scaled
		for k, v := range f.Args {
			if args[k], ok = readers[k].Read(v, rows, len(out)); !ok {
				return false
			}
		}
		return loop(args[0], args[1], out)
	}
	return func(f *Frame) error {
		out := FixedOut[int64](f)
		f.Out.Offsets = numericvec.WordOffsets(f.N)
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
