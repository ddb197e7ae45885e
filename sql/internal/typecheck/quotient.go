package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// Quotient applies DuckDB's //. It truncates the quotient of integers, and divides other numbers as floats.
func (o *Operators) Quotient(left, right planner.Expr, location int32) (_ planner.Expr, err error) {
	if err := o.checkNumbers("//", left, right, location); err != nil {
		return nil, err
	}
	// Under PostgreSQL's rules, sum and extract return such decimals in place of integers.
	decimalsForIntegers := o.types.Decimals.Rules == catalog.PostgreSQLNumerics || o.types.Divisions.actual != nil
	whole := func(e planner.Expr) bool {
		d, ok := e.Type().(arrow.DecimalType)
		return IsUntyped(e) || sqltype.IsInteger(e.Type()) || ok && d.GetScale() == 0 && decimalsForIntegers
	}
	operands := []planner.Expr{left, right}
	if whole(left) && whole(right) && (sqltype.IsDecimal(left.Type()) || sqltype.IsDecimal(right.Type())) {
		return o.types.Call("div", operands, location)
	}
	for i, e := range operands {
		if sqltype.IsDecimal(e.Type()) {
			if operands[i], err = o.types.Convert(e, catalog.Double); err != nil {
				return nil, err
			}
		}
	}
	return o.Arithmetic("/", operands[0], operands[1], location)
}

// Power applies DuckDB's **, whose result is a DOUBLE PRECISION under all numeric rules.
func (o *Operators) Power(left, right planner.Expr, location int32) (_ planner.Expr, err error) {
	if err := o.checkNumbers("**", left, right, location); err != nil {
		return nil, err
	}
	operands := []planner.Expr{left, right}
	for i, e := range operands {
		if operands[i], err = o.types.Convert(e, catalog.Double); err != nil {
			return nil, err
		}
	}
	return o.types.Call("power", operands, location)
}

func (o *Operators) checkNumbers(op string, left, right planner.Expr, location int32) error {
	for _, e := range []planner.Expr{left, right} {
		if !IsUntyped(e) && !sqltype.IsNumeric(e.Type()) {
			return o.UndefinedOperator(op, left.Type(), right.Type(), location)
		}
	}
	return nil
}
