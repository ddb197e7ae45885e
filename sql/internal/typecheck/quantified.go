package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// QuantifiedOperands types the two sides of ANY or ALL. It flattens the array to one
// dimension.
func (o *Operators) QuantifiedOperands(operand, array planner.Expr, location int32) (_, _ planner.Expr, err error) {
	if IsUntyped(array) {
		if operand, err = o.types.DefaultToText(operand); err == nil {
			element := sqltype.WithoutPrecision(operandType(operand.Type()))
			if t, ok := element.(*arrow.TimestampType); ok && !array.Nullable() { // The constants keep their digits.
				element = withUnit(t, max(t.Unit, arrow.Microsecond))
			}
			if sqltype.IsDecimal(element) && !array.Nullable() && narrowestDecimal(array.(*untyped).text, 1) == nil && o.types.Decimals.OwnScales() {
				element = coltype.Numeric
			}
			array, err = o.types.castToArray(array, sqltype.Type{DataType: arrow.ListOf(element), Unbounded: sqltype.IsDecimal(element)}, location)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	leaf, dims := coltype.Leaf(array.Type())
	if dims == 0 {
		return nil, nil, o.report.ErrorAt(sqlstate.WrongObjectType, location, "ANY and ALL need an array or a subquery, not a value of type %s", catalog.TypeName(leaf))
	}
	if dims > 1 {
		array, err = o.types.Call("unnest", []planner.Expr{array}, location)
	}
	if err == nil && IsUntyped(operand) {
		operand, err = o.types.Infer(operand, leaf)
	}
	if err == nil {
		operand, array, err = o.types.Aliases.comparedCharacters(operand, array)
	}
	if err != nil {
		return nil, nil, err
	}
	return o.types.Constructors.retypeRow(operand, leaf), array, nil
}

// Quantified builds "operand op ANY (array)" or ALL from the results of QuantifiedOperands.
// test applies the operator.
func (o *Operators) Quantified(all bool, operand, array planner.Expr, location int32, test func(left, right planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	orders := &o.types.Orders
	ofOperand, ofArray := orders.Of(operand), orders.Of(array)
	// Casts outside the loop let a constant array fold to an IN list.
	leaf, _ := coltype.Leaf(array.Type())
	if common, ok := sqltype.Common(operand.Type(), leaf); ok && !sqltype.IsDecimal(common) && !isNanoseconds(common) {
		var err error
		if operand, err = o.types.Convert(operand, common); err == nil {
			array, err = o.types.Convert(array, arrow.ListOf(common))
		}
		if err != nil {
			return nil, err
		}
	}
	body, err := test(orders.Set(&planner.Call{Func: planner.OperandFunc, DataType: operand.Type(), Null: true}, ofOperand), orders.Set(elementOf(array), ofArray))
	if err != nil {
		return nil, err
	}
	name := planner.AnyFunc
	if all {
		name = planner.AllFunc
	}
	return o.report.At(&planner.Call{Func: name, Args: []planner.Expr{array, operand, body}, DataType: catalog.Boolean, Null: true}, location), nil
}
