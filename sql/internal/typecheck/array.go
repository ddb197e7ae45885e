package typecheck

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/datum"
	"skein/internal/exec/scalar/arrayfn"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// construct builds a call of an internal function, and folds it if its arguments are literals.
func (c *Checker) construct(name string, dt arrow.DataType, null bool, location int32, args ...planner.Expr) (planner.Expr, error) {
	e := c.report.At(&planner.Call{Func: name, Args: args, DataType: dt, Null: null}, location)
	for _, a := range args {
		if _, ok := a.(*planner.Literal); !ok {
			return e, nil
		}
	}
	return c.build.Fold(e)
}

func integerLiteral(n int) planner.Expr {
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
	array, err := c.construct(function, dt, false, location, elements...)
	if err == nil && c.reals[elements[0]] {
		c.markWidened(array)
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
	return c.construct(call.Func, dt, false, location, call.Args...)
}

// subscripts checks that array has enough dimensions, and returns it followed by the
// bounds as integers. A nil bound of a slice is open.
func (c *Checker) subscripts(array planner.Expr, location int32, bounds ...planner.Expr) ([]planner.Expr, error) {
	if _, dims := coltype.Leaf(array.Type()); 2*dims < len(bounds) {
		return nil, c.report.ErrorAt(sqlstate.DatatypeMismatch, location, "a value of type %s has no dimension for this subscript", catalog.TypeName(array.Type()))
	}
	args := []planner.Expr{array}
	for i, bound := range bounds {
		if bound == nil {
			bound = integerLiteral([]int{1, math.MaxInt32}[i%2])
		}
		if !IsUntyped(bound) && !sqltype.IsNumeric(bound.Type()) {
			return nil, c.report.ErrorAt(sqlstate.DatatypeMismatch, c.report.LocationOf(bound), "an array subscript must be an integer, not %s", catalog.TypeName(bound.Type()))
		}
		converted, err := c.Convert(bound, catalog.Integer)
		if err != nil {
			return nil, err
		}
		args = append(args, converted)
	}
	return args, nil
}

// Subscript builds array[index].
func (c *Checker) Subscript(array, index planner.Expr, location int32) (planner.Expr, error) {
	args, err := c.subscripts(array, location, index)
	if err != nil {
		return nil, err
	}
	return c.construct("subscript", coltype.Parts(array.Type())[0], true, location, args...)
}

// Slice builds array[lower:upper]..., given two bounds per dimension. A nil bound is open.
func (c *Checker) Slice(array planner.Expr, bounds []planner.Expr, location int32) (planner.Expr, error) {
	args, err := c.subscripts(array, location, bounds...)
	if err != nil {
		return nil, err
	}
	return c.construct("slice", array.Type(), true, location, args...)
}

// WithElements returns array with one element or one slice replaced by value, which has
// the type of that part. bounds is the subscript, or the two bounds.
func (c *Checker) WithElements(array planner.Expr, bounds []planner.Expr, value planner.Expr, location int32) (planner.Expr, error) {
	args, err := c.subscripts(array, location, bounds...)
	if err != nil {
		return nil, err
	}
	name := "set_element"
	if len(bounds) > 1 {
		name = "set_slice"
	}
	return c.construct(name, array.Type(), false, location, append(args, value)...)
}

// elementOf refers to the current element in the body of a loop over array.
func elementOf(array planner.Expr) planner.Expr {
	return &planner.Call{Func: planner.ElementFunc, DataType: coltype.Parts(array.Type())[0], Null: true}
}

// mapElements evaluates body, which reads elementOf(array), for each element.
func mapElements(array, body planner.Expr) planner.Expr {
	return &planner.Call{Func: planner.MapFunc, Args: []planner.Expr{array, body}, DataType: arrow.ListOf(body.Type()), Null: array.Nullable()}
}

// QuantifiedOperands types the two sides of ANY or ALL. It flattens the array to one
// dimension.
func (c *Checker) QuantifiedOperands(operand, array planner.Expr, location int32) (_, _ planner.Expr, err error) {
	if IsUntyped(array) {
		if operand, err = c.DefaultToText(operand); err == nil {
			element := operand.Type()
			if t, ok := element.(*arrow.TimestampType); ok && !array.Nullable() { // The constants keep their digits.
				element = withUnit(t, max(t.Unit, arrow.Microsecond))
			}
			array, err = c.castToArray(array, sqltype.Type{DataType: arrow.ListOf(element), Unbounded: sqltype.IsDecimal(operand.Type())}, location)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	leaf, dims := coltype.Leaf(array.Type())
	if dims == 0 {
		return nil, nil, c.report.ErrorAt(sqlstate.WrongObjectType, location, "ANY and ALL need an array or a subquery, not a value of type %s", catalog.TypeName(leaf))
	}
	if dims > 1 {
		array, err = c.Call("unnest", []planner.Expr{array}, location)
	}
	if err == nil && IsUntyped(operand) {
		operand, err = c.Infer(operand, leaf)
	}
	return c.retypeRow(operand, leaf), array, err
}

// Quantified builds "operand op ANY (array)" or ALL from the results of QuantifiedOperands.
// test applies the operator.
func (c *Checker) Quantified(all bool, operand, array planner.Expr, location int32, test func(left, right planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	// Casts outside the loop let a constant array fold to an IN list.
	leaf, _ := coltype.Leaf(array.Type())
	if common, ok := sqltype.Common(operand.Type(), leaf); ok && !sqltype.IsDecimal(common) && !isNanoseconds(common) {
		var err error
		if operand, err = c.Convert(operand, common); err == nil {
			array, err = c.Convert(array, arrow.ListOf(common))
		}
		if err != nil {
			return nil, err
		}
	}
	body, err := test(&planner.Call{Func: planner.OperandFunc, DataType: operand.Type(), Null: true}, elementOf(array))
	if err != nil {
		return nil, err
	}
	name := planner.AnyFunc
	if all {
		name = planner.AllFunc
	}
	return c.report.At(&planner.Call{Func: name, Args: []planner.Expr{array, operand, body}, DataType: catalog.Boolean, Null: true}, location), nil
}
