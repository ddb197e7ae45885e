package operators

import (
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(&scalar.Function{
		Name: "pivot complete", Internal: true,
		Doc: "Returns a count of the rows for which a PIVOT has no column. It fails unless that is 0.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Int8}, Result: scalar.ReturnsArg(0), Make: func(*kernel.CallSite) (kernel.Func, error) {
			return kernel.PerRow(checkPivot), nil
		}}},
	})
}

func checkPivot(missed int64) (int64, error) {
	if missed == 0 {
		return 0, nil
	}
	return 0, sqlstate.New(sqlstate.ObjectNotInState, "PIVOT has met a value that was not there when it chose its columns").
		WithHint("The source has changed, or is random. Run the statement again, use a REPEATABLE READ transaction, or list the values with IN.")
}
