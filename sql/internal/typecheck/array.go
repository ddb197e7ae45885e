package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sqlstate"
)

// IntegerLiteral returns a constant of type INTEGER.
func IntegerLiteral(n int) planner.Expr {
	return &planner.Literal{Value: int64(n), DataType: catalog.Integer}
}

// EmptyArray returns the array of type dt that has no elements.
func EmptyArray(dt arrow.DataType) planner.Expr {
	return &planner.Literal{Value: datum.EmptyList(), DataType: dt}
}

// arrayType returns the type of an array with the given leaves and dimensions.
func (c *Checker) arrayType(leaf arrow.DataType, dims int, location int32) (arrow.DataType, error) {
	if dims > arrayfn.MaxDimensions {
		return nil, c.report.ErrorAt(sqlstate.ProgramLimitExceeded, location, "the array has %d dimensions, the limit is %d", dims, arrayfn.MaxDimensions)
	}
	return coltype.ArrayOf(leaf, dims), nil
}

// Array builds ARRAY[elements].
func (c *Checker) Array(elements []planner.Expr, location int32) (planner.Expr, error) {
	if len(elements) == 0 {
		return nil, c.report.ErrorAt(sqlstate.IndeterminateDatatype, location, "the type of an empty array is unknown").
			WithHint("Cast it, as in ARRAY[]::integer[].")
	}
	return c.arrayOf(elements, false, location)
}

// arrayOf builds an array with at least one element. ragged lets its subarrays differ in length.
func (c *Checker) arrayOf(elements []planner.Expr, ragged bool, location int32) (planner.Expr, error) {
	elements, dt, err := c.Unify("ARRAY", elements)
	if err != nil {
		return nil, err
	}
	leaf, dims := coltype.Leaf(dt)
	if dt, err = c.arrayType(leaf, dims+1, location); err != nil {
		return nil, err
	}
	function := "array"
	if ragged && dims > 0 {
		function = "ragged array"
	}
	array, err := c.build.Call(function, dt, false, location, elements...)
	if err == nil && c.reals[elements[0]] {
		c.reals.mark(array)
	}
	return array, err
}

// Elements returns the elements of an array that is a constructor or a constant other
// than NULL. It reports false for other expressions and for multidimensional arrays.
func Elements(array planner.Expr) (elements []planner.Expr, ok bool) {
	if _, dims := coltype.Leaf(array.Type()); dims != 1 {
		return nil, false
	}
	switch x := array.(type) {
	case *planner.Call:
		return x.Args, x.Func == "array"
	case *planner.Literal:
		for _, part := range x.Parts() {
			elements = append(elements, part)
		}
		return elements, x.Value != nil
	}
	return nil, false
}

// FillDimensions gives a call of array_fill one dimension for each length that it names.
func (c *Checker) FillDimensions(e planner.Expr, location int32) (planner.Expr, error) {
	call, ok := e.(*planner.Call)
	if !ok {
		return e, nil
	}
	lengths, ok := Elements(call.Args[1])
	if !ok || len(lengths) < 2 {
		return e, nil
	}
	dt, err := c.arrayType(call.Args[0].Type(), len(lengths), location)
	if err != nil {
		return nil, err
	}
	return c.build.Call(call.Func, dt, false, location, call.Args...)
}

// elementOf refers to the current element in the body of a loop over array.
func elementOf(array planner.Expr) planner.Expr {
	return &planner.Call{Func: planner.ElementFunc, DataType: coltype.Parts(array.Type())[0], Null: true}
}

// mapElements evaluates body, which reads elementOf(array), for each element.
func mapElements(array, body planner.Expr) planner.Expr {
	return &planner.Call{Func: planner.MapFunc, Args: []planner.Expr{array, body}, DataType: arrow.ListOf(body.Type()), Null: array.Nullable()}
}
