package arrayfn

import (
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(
		neverNull("row", values(makeRow)),
		internal("field", false, values(field)),
		neverNull("fields_null", values(allFields(true))),
		neverNull("fields_not_null", values(allFields(false))),
	)
}

func makeRow(f *kernel.Frame, b *columnar.Builder, i int) error {
	for k, v := range f.Args {
		if err := f.AppendRow(b.Child(k), v, i); err != nil {
			return err
		}
	}
	b.EndValue()
	return nil
}

// field takes a struct and the position of a field, from 1.
func field(f *kernel.Frame, b *columnar.Builder, i int) error {
	v := f.Args[0]
	return b.AppendRow(v.Children[scalar.IntArg(f.Args[1], i)-1], i&kernel.RowMask(v))
}

// allFields tests whether all fields are NULL, or none. Those of a NULL row are NULL.
func allFields(null bool) rowFunc {
	return func(f *kernel.Frame, b *columnar.Builder, i int) error {
		v, all := f.Args[0], true
		for _, child := range v.Children {
			all = all && (v.IsNull(i) || child.IsNull(i&kernel.RowMask(v))) == null
		}
		columnar.AppendFixed(b, all)
		return nil
	}
}
