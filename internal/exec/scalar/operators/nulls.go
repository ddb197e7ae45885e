package operators

import (
	"github.com/apache/arrow-go/v18/arrow"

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
	return &scalar.Function{Name: name, Doc: doc, NonStrict: true, NeverNull: true, Overloads: []scalar.Overload{o}}
}
