package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
)

// PlainScale returns the scale of a column, and whether a writer with the given rules treats it as a plain NUMERIC or
// an array of it. Such a column refuses the values that it cannot hold exactly, whereas other decimals round them.
func PlainScale(c *catalog.Column, rules catalog.NumericRules) (scale int, plain bool) {
	leaf, _ := coltype.Leaf(c.Type)
	d, ok := leaf.(*arrow.Decimal128Type)
	if !ok {
		return 0, false
	}
	// Release 0.4 did not mark these columns.
	return int(d.Scale), c.Declared.Plain || rules == catalog.PostgreSQLNumerics && ColumnTraits(c).Plain
}

// ParamPlain marks a parameter that is stored into a plain NUMERIC.
const ParamPlain = ParamConverted << 1

// Places keeps values from silently losing digits when they are converted to a plain NUMERIC.
type Places struct {
	// Checkable reports whether plans may call casts.CheckedPlaces.
	Checkable func() bool
	// Rounded says that the casts which are being bound need no check.
	Rounded bool

	types   *Checker
	checked bool // some cast has a check
}

// assigned returns e with the check that a column needs.
func (p *Places) assigned(e planner.Expr, column *catalog.Column) (planner.Expr, error) {
	// The finalization has also converted the DECIMAL(38,19) of release 0.4 and of ingests, which Skein's rules round.
	wasDecimal := arrow.TypeEqual(column.Type, coltype.Numeric) && !column.Declared.Plain
	if ds := &p.types.Decimals; wasDecimal && ds.Available && !coltype.IsNumeric(e.Type()) && !ds.OwnScales() {
		e, err := p.types.Convert(e, coltype.FixedType(column.Type))
		if err != nil {
			return nil, err
		}
		return p.types.build.FoldConstant(WithoutZeros(e))
	}
	scale, plain := PlainScale(column, p.types.Decimals.Rules())
	if !plain {
		if cast, ok := e.(*planner.Cast); ok && checkedArg(cast.Arg) != nil && isExact(column.Type) &&
			sqltype.AsDecimal(column.Type).Scale < scalar.UnboundedScale { // The column rounds anyway.
			return p.types.report.At(&planner.Cast{Arg: checkedArg(cast.Arg), DataType: cast.DataType}, p.types.report.LocationOf(e)), nil
		}
		return e, nil
	}
	p.types.Params.noteUse(ParamPlain, e)
	if cast, ok := e.(*planner.Cast); ok && hasFloats(cast.Arg) && p.types.Traits.Of(e).Plain && arrow.TypeEqual(cast.DataType, column.Type) {
		e = cast.Arg // The column's own cast does the same, after the check.
	}
	return p.check(e, scale, !p.types.Traits.Of(e).Exact, p.Checkable())
}

// cast returns the operand of a cast to plain NUMERIC with its check. A float is approximate, so it is checked only when it is stored.
func (p *Places) cast(e planner.Expr, dt arrow.DataType) (planner.Expr, error) {
	leaf, _ := coltype.Leaf(dt)
	if p.Rounded || coltype.IsNumeric(leaf) || hasFloats(e) || p.types.Decimals.Rules() != catalog.PostgreSQLNumerics || !p.Checkable() {
		return e, nil
	}
	out, err := p.check(e, int(sqltype.AsDecimal(leaf).Scale), false, true)
	p.checked = p.checked || out != e
	return out, err
}

// check returns an expression that fails if e does not pass a casts.PlacesCheck. Without inPlan, it checks only a constant.
func (p *Places) check(e planner.Expr, scale int, rounds, inPlan bool) (planner.Expr, error) {
	location := p.types.report.LocationOf(e)
	if u, ok := e.(*untyped); ok {
		check := casts.PlacesCheck{Scale: scale}
		return e, p.types.report.WithLocation(check.Text([]byte(u.text)), location)
	}
	switch leaf, _ := coltype.Leaf(e.Type()); {
	case sqltype.IsText(leaf), coltype.IsJSON(leaf):
		rounds = false
	case sqltype.IsFloat(leaf), coltype.IsNumeric(leaf):
	case !sqltype.IsDecimal(leaf) || int(sqltype.AsDecimal(leaf).Scale) <= scale:
		return e, nil
	}
	call := &planner.Call{Func: casts.CheckedPlaces, DataType: e.Type(), Null: e.Nullable(), Args: []planner.Expr{
		e, &planner.Literal{Value: int64(scale), DataType: catalog.Integer}, planner.BoolLiteral(rounds),
	}}
	if _, constant := e.(*planner.Literal); constant {
		_, err := ir.Evaluate(call)
		return e, p.types.report.WithLocation(err, location)
	}
	if !inPlan {
		return e, nil
	}
	if p.types.reals.widened(e) {
		p.types.reals.mark(call)
	}
	return p.types.report.At(call, location), nil
}

// hasFloats reports whether e is a float or an array of floats.
func hasFloats(e planner.Expr) bool {
	leaf, _ := coltype.Leaf(e.Type())
	return !IsUntyped(e) && sqltype.IsFloat(leaf)
}

// checkedArg returns the value that e checks, or nil if e is no check.
func checkedArg(e planner.Expr) planner.Expr {
	if call, ok := e.(*planner.Call); ok && call.Func == casts.CheckedPlaces {
		return call.Args[0]
	}
	return nil
}

// Equal is like planner.EqualExpr, but ignores the checks of casts, which depend on the context of a cast.
func (p *Places) Equal(a, b planner.Expr) bool {
	return planner.EqualExpr(a, b) || p.checked && planner.EqualExpr(unchecked(a), unchecked(b))
}

func unchecked(e planner.Expr) planner.Expr {
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		if arg := checkedArg(x); arg != nil {
			return unchecked(arg)
		}
		return nil
	})
}
