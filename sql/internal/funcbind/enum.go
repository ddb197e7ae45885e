package funcbind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// enumCall binds enum_first, enum_last and enum_range.
func (b *Binder) enumCall(name string, args []planner.Expr, location int32) (planner.Expr, error) {
	types := make([]arrow.DataType, len(args))
	for i, a := range args {
		types[i] = a.Type()
	}
	common, _ := scalar.CommonType(types...)
	enum, ok := common.(*coltype.EnumType)
	if !ok || len(args) > 2 || len(args) == 2 && name != "enum_range" {
		return nil, b.WithLocation(scalar.Undefined(name, types).WithHint("Pass a value of an enum type, as in %s(NULL::mood).", name), location)
	}
	values := make([]planner.Expr, len(enum.Values))
	for i, v := range enum.Values {
		values[i] = b.At(&planner.Literal{Value: v.Key, DataType: enum}, location)
	}
	switch {
	case name == "enum_range":
		return b.enumRange(enum, values, args, location)
	case len(values) == 0:
		return nil, b.ErrorAt(sqlstate.ObjectNotInState, location, "enum %s contains no values", catalog.TypeName(enum))
	case name == "enum_first":
		return values[0], nil
	}
	return values[len(values)-1], nil
}

// enumRange returns the array of all values, or its slice between two arguments. A NULL bound is open.
func (b *Binder) enumRange(enum *coltype.EnumType, values, args []planner.Expr, location int32) (planner.Expr, error) {
	if len(values) == 0 {
		return b.At(typecheck.EmptyArray(arrow.ListOf(enum)), location), nil
	}
	all, err := b.types.Array(values, location)
	if err != nil || len(args) == 1 {
		return all, err
	}
	bounds := []planner.Expr{values[0], values[len(values)-1]}
	for i, open := range bounds {
		value, err := b.types.Call("coalesce", []planner.Expr{args[i], open}, location)
		if err != nil {
			return nil, err
		}
		bounds[i], err = b.types.Call("array_position", []planner.Expr{all, value}, location)
		if err != nil {
			return nil, err
		}
	}
	return b.types.Parts.Slice(all, bounds, location)
}
