package operators

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(nullCount("num_nulls", "Counts the arguments that are NULL.", true), nullCount("num_nonnulls", "Counts the arguments that are not NULL.", false))
}

func nullCount(name, doc string, null bool) *scalar.Function {
	o := scalar.IntForm(func(args []*columnar.Vector, i int) (n int32) {
		for _, v := range args {
			if (v.Type.ID() == arrow.NULL || v.IsNull(i)) == null {
				n++
			}
		}
		return n
	}, scalar.Any)
	o.Variadic = true
	o.Match = func(args []arrow.DataType) []arrow.DataType {
		types := slices.Clone(args)
		for i, dt := range types {
			if dt.ID() == arrow.NULL {
				types[i] = catalog.Text
			}
		}
		return types
	}
	return &scalar.Function{Name: name, Doc: doc, NonStrict: true, NeverNull: true, Overloads: []scalar.Overload{o}}
}
