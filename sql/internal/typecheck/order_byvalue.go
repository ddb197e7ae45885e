package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// ByValue takes the place of the categories for a variant and for a text that holds a number. Both sort by the values
// that they spell, through the keys of jsonfn.SortKey. A column stores this order in its shape.
const ByValue catalog.Categories = "by value"

// Ordering returns the categories of a value of some type, or ByValue.
func (t Traits) Ordering(dt arrow.DataType) catalog.Categories {
	if t.Order != "" || t.ArrowType == "" {
		return t.Order
	}
	shape := arrowtype.ShapeOf(t.ArrowType)
	leaf, dimensions := coltype.Leaf(dt)
	for range dimensions {
		shape = shape.Part(0)
	}
	if shape.Variant && leaf == catalog.JSON || shape.Numbers && sqltype.IsText(leaf) {
		return ByValue
	}
	return ""
}

// valueKey is Key for ByValue.
func (o *Orders) valueKey(e planner.Expr) (planner.Expr, error) {
	if e.Type().ID() == arrow.LIST {
		key, err := o.valueKey(elementOf(e))
		if err != nil {
			return nil, err
		}
		return mapElements(e, key), nil
	}
	if e.Type() != catalog.JSON && !sqltype.IsText(e.Type()) { // It was converted to a number, as in greatest(v, 0).
		return e, nil
	}
	return o.types.CallInternal(jsonfn.SortKey, []planner.Expr{e}, -1)
}

// compareNumbers is compare for ByValue. Two texts compare as numbers if both are numbers, and otherwise as texts.
func (o *Orders) compareNumbers(op string, operands []planner.Expr, location int32) (planner.Expr, error) {
	if !sqltype.IsText(operands[0].Type()) || !sqltype.IsText(operands[1].Type()) {
		return o.types.Call(op, operands, location)
	}
	return evaluatedOnce(operands, func(texts []planner.Expr) (_ planner.Expr, err error) {
		keys := make([]planner.Expr, len(texts))
		for i, text := range texts {
			keys[i], err = o.types.CallInternal(jsonfn.ComparisonKey, []planner.Expr{text}, location)
			if err != nil {
				return nil, err
			}
		}
		asNumbers, err := o.types.Call(op, keys, location)
		if err != nil {
			return nil, err
		}
		asTexts, err := o.types.Call(op, texts, location)
		if err != nil {
			return nil, err
		}
		return o.types.Call("coalesce", []planner.Expr{asNumbers, asTexts}, location)
	})
}
