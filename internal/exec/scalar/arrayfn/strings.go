package arrayfn

import (
	"bytes"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	text, texts := scalar.Text, scalar.Returns(arrow.ListOf(catalog.Text))
	splits := []scalar.Overload{
		{Params: []scalar.Kind{text, text}, Result: texts, Make: values(split)},
		{Params: []scalar.Kind{text, text, text}, Result: texts, Make: values(split)},
	}
	scalar.Register(
		&scalar.Function{Name: "string_to_array", NonStrict: true, Overloads: splits,
			Doc: "Splits at a delimiter, or into characters if that is NULL. Pieces equal to the third argument become NULL."},
		&scalar.Function{Name: "string_to_table", NonStrict: true, SetReturning: true, Overloads: splits,
			Doc: "One row for each element of string_to_array."},
		&scalar.Function{Name: "array_to_string", NonStrict: true,
			Doc:       "Joins the elements with a delimiter. NULLs are skipped, or written as the third argument.",
			Overloads: []scalar.Overload{joinForm(scalar.List, text), joinForm(scalar.List, text, text)}},
	)
}

func split(f *kernel.Frame, b *columnar.Builder, i int) error {
	if f.Args[0].IsNull(i) {
		return nil
	}
	hasNull := len(f.Args) > 2 && !f.Args[2].IsNull(i)
	rest := f.Args[0].BytesAt(i)
	for more := len(rest) > 0; more; {
		piece := rest
		switch {
		case f.Args[1].IsNull(i):
			_, size := utf8.DecodeRune(rest)
			piece, rest, more = rest[:size], rest[size:], size < len(rest)
		case len(f.Args[1].BytesAt(i)) == 0:
			more = false
		default:
			piece, rest, more = bytes.Cut(rest, f.Args[1].BytesAt(i))
		}
		if hasNull && bytes.Equal(piece, f.Args[2].BytesAt(i)) {
			b.Child(0).AppendNull()
		} else if err := b.Child(0).AppendBytes(piece); err != nil {
			return err
		}
		if err := f.Fits(0); err != nil {
			return err
		}
	}
	b.EndValue()
	return nil
}

// joinForm has the binder cast the leaves to text, in the session's time zone.
func joinForm(params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: scalar.Returns(catalog.Text), Make: scalar.Plain(join),
		Match: func(args []arrow.DataType) []arrow.DataType {
			types := match(params, args)
			if types != nil {
				types[0] = PrintedType(types[0])
			}
			return types
		}}
}

func join(f *kernel.Frame) error {
	valid := f.WritableValid()
	for i := range f.N {
		if f.Args[0].IsNull(i) || f.Args[1].IsNull(i) {
			columnar.ClearBit(valid, i)
		}
	}
	return f.Text(func(dst []byte, i int) ([]byte, error) {
		var delimiter []byte
		err := eachLeaf(f.Args[0], i, func(leaves *columnar.Vector, at int) (err error) {
			if leaves.IsNull(at) && len(f.Args) > 2 {
				leaves, at = f.Args[2], i
			}
			if leaves.IsNull(at) {
				return nil
			}
			item := printed(leaves, at)
			if dst, err = f.Grow(dst, len(delimiter)+len(item)); err == nil {
				dst, delimiter = append(append(dst, delimiter...), item...), f.Args[1].BytesAt(i)
			}
			return err
		})
		return dst, err
	})
}
