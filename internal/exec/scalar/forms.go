package scalar

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/sqlstate"
)

// Identity returns its argument, sharing its memory.
func Identity(f *kernel.Frame) error {
	dt, valid := f.Out.Type, f.Out.Valid
	*f.Out = *f.Args[0]
	f.Out.Type, f.Out.Valid = dt, valid
	return nil
}

// Plain returns a constructor that gives every call site the same kernel. Use it only for kernels without scratch
// state.
func Plain(k kernel.Func) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) { return k, nil }
}

// RowText computes row i of a text function from its arguments.
type RowText func(dst []byte, args []*columnar.Vector, i int) ([]byte, error)

func textKernel(fn RowText) func(*kernel.CallSite) (kernel.Func, error) {
	return Plain(func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) { return fn(dst, f.Args, i) })
	})
}

// TextForm is an overload that returns text.
func TextForm(fn RowText, params ...Kind) Overload {
	return Overload{Params: params, Result: Returns(catalog.Text), Make: textKernel(fn)}
}

// SameLengthForm is an overload of one text that returns a text of about the same length.
func SameLengthForm(fn RowText) Overload {
	return Overload{Params: []Kind{Text}, Result: Returns(catalog.Text), Make: Plain(func(f *kernel.Frame) error {
		mayBeLong := f.OneRow()
		return f.Text(func(dst []byte, i int) (_ []byte, err error) {
			if mayBeLong && len(f.Args[0].BytesAt(i)) > kernel.SmallBytes {
				if dst, err = f.Grow(dst, len(f.Args[0].BytesAt(i))); err != nil {
					return dst, err
				}
			}
			return fn(dst, f.Args, i)
		})
	})}
}

// ExpandingForm is TextForm for a function that may replace each character of its first argument by several.
func ExpandingForm(fn RowText, params ...Kind) Overload {
	return GrowingForm(func(f *kernel.Frame, dst []byte, i int) (_ []byte, err error) {
		if text := f.Args[0]; text.Type.ID() != arrow.NULL && !text.IsNull(i) && len(text.BytesAt(i)) > kernel.SmallBytes {
			var failed error // The call on the whole text reports it.
			dst, err = f.GrowFor(dst, text.BytesAt(i), func(dst, piece []byte) []byte {
				if failed == nil {
					args := slices.Concat([]*columnar.Vector{columnar.NewConst(text.Type, piece, f.N)}, f.Args[1:])
					dst, failed = fn(dst, args, i)
				}
				return dst
			})
		}
		if err != nil {
			return dst, err
		}
		return fn(dst, f.Args, i)
	}, params...)
}

// GrowingText is a RowText whose result can be much larger than its arguments, or
// take much longer than reading them. It asks the frame for room.
type GrowingText func(f *kernel.Frame, dst []byte, i int) ([]byte, error)

// GrowingKernel makes the kernel of a GrowingText.
func GrowingKernel(fn GrowingText) func(*kernel.CallSite) (kernel.Func, error) {
	return Plain(func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) { return fn(f, dst, i) })
	})
}

// GrowingForm is TextForm for a GrowingText.
func GrowingForm(fn GrowingText, params ...Kind) Overload {
	return Overload{Params: params, Result: Returns(catalog.Text), Make: GrowingKernel(fn)}
}

// IntForm is an overload that returns an integer and cannot fail.
func IntForm(fn func(args []*columnar.Vector, i int) int32, params ...Kind) Overload {
	return Overload{Params: params, Result: Returns(catalog.Integer), Make: Plain(func(f *kernel.Frame) error {
		out := kernel.FixedOut[int32](f)
		return f.Each(func(i int) error {
			out[i] = fn(f.Args, i)
			return nil
		})
	})}
}

// IntArg reads row i of an integer argument.
func IntArg(v *columnar.Vector, i int) int { return int(kernel.At[int32](v, i)) }

// TooLong returns the error for a result above the size limit of text.
func TooLong(name string) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the text returned by %s exceeds %d bytes", name, mem.MaxText).
		WithHint("Compute a shorter value.")
}
