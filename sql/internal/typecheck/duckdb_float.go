package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// FloatKind says which float a value is in DuckDB. The common type of two values has the greater kind.
type FloatKind uint8

const (
	AsFloatTyped FloatKind = iota // the same float as in Skein, or none
	Single                        // FLOAT, which DuckDB keeps beside integers and decimals
	Double                        // DOUBLE
)

// floatKind replaces AsFloatTyped by what a type says.
func (t Traits) floatKind(dt arrow.DataType) FloatKind {
	switch leaf, _ := coltype.Leaf(dt); {
	case t.Exponent:
		return Double
	case t.Float != AsFloatTyped:
		return t.Float
	case leaf.ID() == arrow.FLOAT32:
		return Single
	case leaf.ID() == arrow.FLOAT64:
		return Double
	}
	return AsFloatTyped
}

// isWidened reports whether e is a DOUBLE PRECISION here and a FLOAT in DuckDB, as coalesce(score, 0) is.
func (d *DuckDB) isWidened(e planner.Expr) bool {
	return e.Type().ID() == arrow.FLOAT64 && d.types.Traits.Of(e).Float == Single
}

// fitsSingle reports whether DuckDB compares e with a FLOAT as FLOAT.
func (d *DuckDB) fitsSingle(e planner.Expr) bool {
	return isExactNumber(e.Type()) && !d.types.Traits.Of(e).Exponent || e.Type().ID() == arrow.FLOAT32 || d.isWidened(e)
}

// singles rounds the operands of a comparison to the digits of a REAL, if one is widened and DuckDB has no DOUBLE among them.
func (d *DuckDB) singles(operands []planner.Expr, location int32) (_ []planner.Expr, err error) {
	if !d.mayApply() || !slices.ContainsFunc(operands, d.isWidened) {
		return operands, nil
	}
	isOther := func(e planner.Expr) bool { return !IsUntyped(e) && !d.fitsSingle(e) }
	if slices.ContainsFunc(operands, isOther) || slices.ContainsFunc(operands, IsUntypedParam) || !d.applies() {
		return operands, nil
	}
	operands = slices.Clone(operands)
	for i, e := range operands {
		operands[i], err = d.rounded(e, location)
		if err != nil {
			return nil, err
		}
	}
	return operands, nil
}

// rounded returns the DOUBLE PRECISION of the nearest REAL. A value beyond the range of REAL stays as it is.
func (d *DuckDB) rounded(e planner.Expr, location int32) (_ planner.Expr, err error) {
	if e.Type().ID() == arrow.FLOAT32 {
		return e, nil
	}
	c, shared := d.types, d.types.Let()
	if e, err = c.Convert(e, catalog.Double); err != nil {
		return nil, err
	}
	e = shared.Share(e, 2)
	near, err := c.TryCast(e, sqltype.Type{DataType: catalog.Real}, location)
	if err == nil {
		near, err = c.Convert(near, catalog.Double)
	}
	if err == nil {
		e, err = c.Call("coalesce", []planner.Expr{near, e}, location)
	}
	if err != nil {
		return nil, err
	}
	return shared.Around(e), nil
}

// withExponents returns the common type of some branches. That is a double if one has a constant with an exponent, and
// another is too large for the places of their common decimal, as in VALUES (6.6e-34), (3e8).
func (d *DuckDB) withExponents(common arrow.DataType, exprs []planner.Expr) arrow.DataType {
	wide, isDecimal := common.(*arrow.Decimal128Type)
	if !isDecimal || !d.mayApply() {
		return common
	}
	c := d.types
	hasExponent := func(e planner.Expr) bool { return c.Traits.Of(e).Exponent }
	overflows := func(e planner.Expr) bool {
		_, isConstant := e.(*planner.Literal)
		isLikely := isConstant || hasExponent(e) || wide.Scale > scalar.UnboundedScale // Most columns leave that many digits unused.
		return isLikely && !IsUntyped(e) && isExact(e.Type()) && c.Decimals.digitsOf(e).Room() < int(wide.Scale)
	}
	if slices.ContainsFunc(exprs, hasExponent) && slices.ContainsFunc(exprs, overflows) && d.applies() {
		return catalog.Double
	}
	return common
}
