package logical

import (
	"slices"

	"skein/internal/exec/scalar"
)

// A call records whether it may be NULL, which depends on its arguments. RebuildExpr derives that
// again, so no rewrite leaves a call marked NOT NULL above an argument that has become nullable.

// withArgs returns a copy of the call with other arguments. A nullable call stays nullable.
func (e *Call) withArgs(args []Expr) *Call {
	out := &Call{Func: e.Func, Args: args, DataType: e.DataType, Null: e.Null}
	becameNullable := func(i int) bool { return args[i].Nullable() && !e.Args[i].Nullable() }
	properties := propertiesOf(e.Func)
	switch {
	case e.Func == LetFunc:
		for i, body := 0, len(args)-1; i < body; i++ {
			if becameNullable(i) {
				args[body] = withLetValues(args[body], args[:body])
				break
			}
		}
	case e.Null || properties.Has(scalar.IsNeverNull):
	case properties.Has(scalar.NullOnlyIfAllNull):
		out.Null = !slices.ContainsFunc(args, func(a Expr) bool { return !a.Nullable() }) &&
			slices.ContainsFunc(e.Args, func(a Expr) bool { return !a.Nullable() })
	default:
		for i := range args {
			out.Null = out.Null || becameNullable(i)
		}
	}
	return out
}

// withLetValues gives the references in the body of a let expression the nullability of values.
func withLetValues(body Expr, values []Expr) Expr {
	own := -1 // how many operands see the values, if not all do
	if c, ok := body.(*Call); ok && c.Func == LetValueFunc {
		position := int(c.Args[0].(*Literal).Value.(int64))
		return &Call{Func: c.Func, Args: c.Args, DataType: c.DataType, Null: c.Null || values[position].Nullable()}
	} else if ok && c.Func == LetFunc {
		own = len(c.Args) - 1
	}
	out, _ := RebuildExpr(body, func(operand Expr) (Expr, error) {
		if own == 0 {
			return operand, nil
		}
		own--
		return withLetValues(operand, values), nil
	})
	return out
}
