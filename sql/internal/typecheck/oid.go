package typecheck

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// assignOID is Assign for a column of type oid. It checks a constant at once, because the default of an added column
// reaches the existing rows without a write.
func (c *Checker) assignOID(e planner.Expr, column *catalog.Column) (_ planner.Expr, err error) {
	location := c.report.LocationOf(e)
	if leaf, _ := coltype.Leaf(e.Type()); !IsUntyped(e) && sqltype.IsNumber(leaf) && !sqltype.IsInteger(leaf) && !isWholeDecimal(leaf) {
		return nil, c.report.ErrorAt(sqlstate.DatatypeMismatch, location,
			"column %q is of type oid but the expression is of type %s", column.Name, catalog.TypeName(e.Type())).WithHint("Cast the expression to bigint.")
	}
	if IsUntypedParam(e) {
		if e, err = c.Convert(e, ValueType(column)); err != nil {
			return nil, err
		}
	}
	isOID := sqltype.SameAlias(e.Type(), ValueType(column))
	if e, err = c.Assign(e, &catalog.Column{Name: column.Name, Type: column.Type}); err != nil {
		return nil, err
	}
	e = c.Aliases.Retype(e, column.Type)
	constant, ok := e.(*planner.Literal)
	switch {
	case !ok && isOID:
		return e, nil
	case !ok:
		shared := c.Let()
		return shared.Around(c.report.At(unsigned(shared.Share(e, 5)), location)), nil
	}
	if n, isNumber := constant.Value.(int64); isNumber && !pgtypes.IsOID(n) && (n < math.MinInt32 || n > 0) {
		return nil, c.report.WithLocation(pgtypes.OIDOutOfRange(n, column.Name), location)
	}
	return c.build.FoldConstant(c.report.At(unsigned(e), location))
}

// isWholeDecimal reports whether dt is the type of an integer that exceeds BIGINT, or of a sum of integers.
func isWholeDecimal(dt arrow.DataType) bool {
	d, ok := dt.(arrow.DecimalType)
	return ok && d.GetScale() == 0
}

// unsigned turns a BIGINT that is a negative INTEGER, or those of an array, into the oid with the same 32 bits.
func unsigned(e planner.Expr) planner.Expr {
	if e.Type().ID() == arrow.LIST {
		return mapElements(e, unsigned(elementOf(e)))
	}
	with := func(operator string, n int64, dt arrow.DataType) planner.Expr {
		return &planner.Call{Func: operator, Args: []planner.Expr{e, &planner.Literal{Value: n, DataType: catalog.BigInt}}, DataType: dt, Null: e.Nullable()}
	}
	return &planner.Case{
		Whens: []planner.When{{Cond: with(">=", 0, catalog.Boolean), Then: e}, {Cond: with("<", math.MinInt32, catalog.Boolean), Then: e}},
		Else:  with("+", pgtypes.OIDCount, catalog.BigInt), DataType: catalog.BigInt,
	}
}
