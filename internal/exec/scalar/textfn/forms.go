package textfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// byteaForm is an overload that returns bytea.
func byteaForm(fn scalar.RowText, params ...scalar.Kind) scalar.Overload {
	return returningBytea(scalar.TextForm(fn, params...))
}

func returningBytea(o scalar.Overload) scalar.Overload {
	o.Result = scalar.Returns(catalog.Bytea)
	return o
}

// fixedForm is an overload with a result of fixed width.
func fixedForm[R any](result arrow.DataType, fn func(args []*columnar.Vector, i int) (R, error), params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: scalar.Returns(result), Make: scalar.Plain(func(f *kernel.Frame) error {
		out := kernel.FixedOut[R](f)
		return f.Each(func(i int) (err error) {
			out[i], err = fn(f.Args, i)
			return err
		})
	})}
}

// testForm is the overload of a predicate on two texts.
func testForm(test func(a, b []byte) bool) scalar.Overload {
	return fixedForm(catalog.Boolean, func(a []*columnar.Vector, i int) (byte, error) {
		return kernel.BoolToByte(test(a[0].BytesAt(i), a[1].BytesAt(i))), nil
	}, scalar.Text, scalar.Text)
}

// function declares a strict function that may fail.
func function(name, doc string, overloads ...scalar.Overload) *scalar.Function {
	return &scalar.Function{Name: name, Doc: doc, Overloads: overloads}
}
