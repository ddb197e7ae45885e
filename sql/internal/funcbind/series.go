package funcbind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// Series builds generate_series. A series of numbers is computed from the position of
// each row, so it needs no list.
func (b *Binder) Series(args []planner.Expr, location int32) (planner.Expr, error) {
	if len(args) < 2 || len(args) > 3 || slices.ContainsFunc(args, func(a planner.Expr) bool {
		return !typecheck.IsUntyped(a) && !sqltype.IsInteger(a.Type()) && !sqltype.IsDecimalOrNumeric(a.Type())
	}) {
		list, err := b.timeSeries("generate_series", args, location)
		if err != nil {
			return nil, err
		}
		return typecheck.SetValue(list), nil
	}
	// The added 1 is the default step. It also makes the type at least INTEGER.
	args, dt, err := b.types.Unify("generate_series", append(args, typecheck.IntegerLiteral(1)))
	for i := 0; i < 3 && err == nil && sqltype.IsInteger(dt); i++ {
		args[i], err = b.types.Convert(args[i], catalog.BigInt)
	}
	if err != nil {
		return nil, err
	}
	return b.numberSeries("series_length", args[:3], dt, location)
}

// Range builds range: a list, or with rows the set of its elements.
func (b *Binder) Range(args []planner.Expr, rows bool, location int32) (list planner.Expr, err error) {
	switch {
	case len(args) == 0 || len(args) > 3 || slices.ContainsFunc(args, func(a planner.Expr) bool { return !typecheck.IsUntyped(a) && !sqltype.IsInteger(a.Type()) }):
		if list, err = b.timeSeries("range", args, location); err != nil || !rows {
			return list, err
		}
		return typecheck.SetValue(list), nil
	case len(args) == 1:
		args = []planner.Expr{typecheck.IntegerLiteral(0), args[0]}
	}
	args = append(args, typecheck.IntegerLiteral(1))[:3]
	for i := range args {
		args[i], err = b.types.Convert(args[i], catalog.BigInt)
		if err != nil {
			return nil, err
		}
	}
	if !rows {
		return b.types.Call("range", args, location)
	}
	return b.numberSeries("range_length", args, catalog.BigInt, location)
}

// numberSeries builds the set of a start, a stop and a step. count is the function of its length.
func (b *Binder) numberSeries(count string, args []planner.Expr, dt arrow.DataType, location int32) (_ planner.Expr, err error) {
	start, step := args[0], args[2]
	if planner.IsVolatile(start) || planner.IsVolatile(step) {
		return nil, b.Unsupported(location, "a random value as the start or step of generate_series or range").WithHint("Compute it in a subquery in FROM.")
	}
	var length planner.Expr = &planner.Call{Func: count, Args: args, DataType: catalog.BigInt, Null: true}
	if !slices.ContainsFunc(args, func(a planner.Expr) bool { _, ok := a.(*planner.Literal); return !ok }) {
		if length, err = ir.Evaluate(length); err != nil {
			return nil, b.WithLocation(err, location)
		}
	}
	value := &planner.Call{Func: "series_value", Args: []planner.Expr{start, step, typecheck.SetValue(length)}, DataType: start.Type(), Null: true}
	return typecheck.CastIfNeeded(value, dt), nil
}

// timeSeries builds the list of a series of timestamps.
func (b *Binder) timeSeries(name string, args []planner.Expr, location int32) (_ planner.Expr, err error) {
	if err := b.postgresArguments(name, args, location); err != nil {
		return nil, err
	}
	if len(args) == 3 {
		if typecheck.HasZone(args[0].Type()) || typecheck.HasZone(args[1].Type()) || typecheck.IsUntyped(args[0]) && typecheck.IsUntyped(args[1]) {
			args = append(args, b.types.Zone())
		} else if untyped := slices.IndexFunc(args[:2], typecheck.IsUntyped); untyped >= 0 {
			args[untyped], err = b.types.Convert(args[untyped], catalog.Timestamp)
			if err != nil {
				return nil, err
			}
		}
	}
	return b.types.Call(name, args, location)
}
