package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// Quotients is the state of the operator // in a statement.
type Quotients struct {
	// ByTypes makes Skein's types alone decide whether a quotient is truncated. The expressions of a table's definition
	// keep this rule of release 0.4, because their indexes may have been built with it.
	ByTypes bool
	// Corrected has the quotients that differ under that rule, and says whether each is truncated.
	Corrected map[QuotientSite]bool
}

// QuotientSite is the place of a // in the text of a statement, a view or a function.
type QuotientSite struct {
	Statement *parse.Statement
	Location  int32
}

// Quotient applies DuckDB's //. It truncates the quotient of operands that are integers in DuckDB, and divides other
// numbers as floats.
func (o *Operators) Quotient(left, right planner.Expr, location int32) (_ planner.Expr, err error) {
	if err := o.checkNumbers("//", left, right, location); err != nil {
		return nil, err
	}
	// Under PostgreSQL's rules, sum and extract return such decimals in place of integers.
	decimalsForIntegers := o.types.Decimals.Rules() == catalog.PostgreSQLNumerics || o.types.Divisions.actual != nil
	operands := []planner.Expr{left, right}
	wholeTypes, integers := true, true
	for _, e := range operands {
		d, ok := coltype.FixedType(e.Type()).(arrow.DecimalType)
		whole := ok && d.GetScale() == 0 && decimalsForIntegers
		wholeTypes = wholeTypes && (whole || IsUntyped(e) || sqltype.IsInteger(e.Type()))
		integers = integers && o.types.Traits.Of(e).Resolved(e.Type()).Number != NonInteger
	}
	if integers != wholeTypes {
		o.types.Quotients.Corrected[QuotientSite{o.report.Statement(), location}] = integers
	}
	if o.types.Quotients.ByTypes {
		integers = wholeTypes
	}
	switch {
	case integers && !wholeTypes:
		return o.truncatedQuotient(operands, location)
	case integers && anyDecimal(operands):
		return o.types.Call("div", operands, location)
	}
	for i, e := range operands {
		if sqltype.IsDecimalOrNumeric(e.Type()) || wholeTypes && !integers {
			operands[i], err = o.types.Convert(e, catalog.Double)
			if err != nil {
				return nil, err
			}
		}
	}
	return o.Arithmetic("/", operands[0], operands[1], location)
}

// truncatedQuotient divides floats or decimals that stand for integers.
func (o *Operators) truncatedQuotient(operands []planner.Expr, location int32) (e planner.Expr, err error) {
	result := o.truncatedType(operands)
	exact := !slices.ContainsFunc(operands, func(e planner.Expr) bool { return sqltype.IsFloat(e.Type()) || IsUntyped(e) })
	for i, operand := range operands {
		if IsUntyped(operand) {
			operands[i], err = o.types.Convert(operand, catalog.BigInt)
		} else if !sqltype.IsInteger(operand.Type()) { // DuckDB's seconds have no fraction.
			operands[i], err = o.types.Call("trunc", []planner.Expr{operand}, location)
		}
		if err != nil {
			return nil, err
		}
	}
	if exact {
		if e, err = o.types.Call("div", operands, location); err != nil {
			return nil, err
		}
		return o.types.Convert(e, result)
	}
	operands[0], err = o.types.Convert(operands[0], catalog.Double)
	if err != nil {
		return nil, err
	}
	if e, err = o.Arithmetic("/", operands[0], operands[1], location); err != nil {
		return nil, err
	}
	if e, err = o.types.Call("trunc", []planner.Expr{e}, location); err != nil {
		return nil, err
	}
	return o.Arithmetic("+", e, &planner.Literal{Value: 0.0, DataType: catalog.Double}, location) // -0 becomes 0
}

// truncatedType returns the type of truncatedQuotient for exact operands. That is DOUBLE PRECISION, except that DuckDB's
// dialect keeps all digits of a uint64 and of what is computed from it.
// Programs rely on the double for 38 digits, as of factorial.
func (o *Operators) truncatedType(operands []planner.Expr) arrow.DataType {
	digits := 0
	for _, e := range operands {
		if d, ok := e.Type().(*arrow.Decimal128Type); ok && d.Scale == 0 {
			digits = max(digits, int(d.Precision))
		}
	}
	isWide := digits >= uint64Digits && digits < catalog.MaxDecimalPrecision
	if isWide && !syntax.DefinesExpressions(o.report) && !o.types.Quotients.ByTypes && o.report.FollowsDuckDB() {
		return catalog.Decimal(digits, 0)
	}
	return catalog.Double
}

// Divide applies the / that a statement has written. Under FloatDivision it follows DuckDB: the quotient of two numbers is
// a REAL if that is their only float type, and otherwise a DOUBLE PRECISION.
func (o *Operators) Divide(left, right planner.Expr, location int32) (_ planner.Expr, err error) {
	number := func(e planner.Expr) bool { return IsUntyped(e) || sqltype.IsNumber(e.Type()) }
	if !number(left) || !number(right) || !o.report.Follows(semantics.FloatDivision) {
		return o.Arithmetic("/", left, right, location)
	}
	o.types.Params.noteArithmetic("/", left, right)
	has := func(id arrow.Type) bool { return left.Type().ID() == id || right.Type().ID() == id }
	operands, dt := []planner.Expr{left, right}, catalog.Double
	if has(arrow.FLOAT32) && !has(arrow.FLOAT64) && !slices.ContainsFunc(operands, IsUntypedParam) {
		dt = catalog.Real
	}
	for i, e := range operands {
		operands[i], err = o.types.Convert(e, dt)
		if err != nil {
			return nil, err
		}
	}
	return o.types.CallInternal("float_divide", operands, location)
}

// Power applies DuckDB's **, whose result is a DOUBLE PRECISION under all numeric rules.
func (o *Operators) Power(left, right planner.Expr, location int32) (_ planner.Expr, err error) {
	if err := o.checkNumbers("**", left, right, location); err != nil {
		return nil, err
	}
	operands := []planner.Expr{left, right}
	for i, e := range operands {
		operands[i], err = o.types.Convert(e, catalog.Double)
		if err != nil {
			return nil, err
		}
	}
	return o.types.Call("power", operands, location)
}

func (o *Operators) checkNumbers(op string, left, right planner.Expr, location int32) error {
	for _, e := range []planner.Expr{left, right} {
		if !IsUntyped(e) && !sqltype.IsNumber(e.Type()) {
			return o.UndefinedOperator(op, left.Type(), right.Type(), location)
		}
	}
	return nil
}
