package operators

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(&scalar.Function{
		Name: "recursive integer", Internal: true,
		Doc:       "Returns a decimal for an integer column of a recursive query. It fails if the decimal has a fraction.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Decimal}, Result: scalar.ReturnsArg(0), Make: makeRecursiveInteger}},
	})
}

func makeRecursiveInteger(site *kernel.CallSite) (kernel.Func, error) {
	scale := site.Args[0].(arrow.DecimalType).GetScale()
	check := func(x i128.Int) error {
		for rest, digits := x, scale; digits > 0; digits -= 18 {
			var fraction int64
			if rest, fraction = rest.DivMod64(uint64(i128.Pow10Int64[min(digits, 18)])); fraction != 0 {
				return sqlstate.New(sqlstate.DatatypeMismatch,
					"the recursive term computed %s for a column that is an integer in the non-recursive term", x.Num().ToString(scale)).
					WithHint("Cast the column of the non-recursive term to numeric or double precision.")
			}
		}
		return nil
	}
	if site.Args[0].ID() == arrow.DECIMAL64 {
		return kernel.PerRow(func(x int64) (int64, error) { return x, check(i128.From64(x)) }), nil
	}
	return kernel.PerRow(func(x i128.Int) (i128.Int, error) { return x, check(x) }), nil
}
