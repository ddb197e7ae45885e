package typecheck

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// castToArray is ExplicitCast for an array type. An array or a string constant keeps its
// own dimensions, however many the type names.
func (c *Checker) castToArray(e planner.Expr, t sqltype.Type, location int32) (planner.Expr, error) {
	leaf, dims := coltype.Leaf(t.DataType)
	from, own := coltype.Leaf(e.Type())
	text, constant := constantText(e)
	dims = cmp.Or(own, arrayfn.TextDimensions(text), dims)
	if _, err := c.arrayType(leaf, dims, location); err != nil {
		return nil, err
	}
	switch {
	case t.Unbounded && constant:
		leaf = cmp.Or(narrowestDecimal(text, dims), leaf)
		if _, err := c.Places.cast(e, leaf); err != nil {
			return nil, err
		}
	case t.Unbounded && own > 0:
		leaf = sqltype.UnboundedNumeric(&planner.Column{DataType: from})
	}
	dt := coltype.ArrayOf(leaf, dims)
	if !IsUntyped(e) && !exec.CanCast(e.Type(), dt, true) {
		return nil, c.report.ErrorAt(sqlstate.CannotCoerce, location, "type %s cannot be cast to %s", catalog.TypeName(e.Type()), catalog.TypeName(dt))
	}
	e, err := c.roundedForCast(e, dt, t.Declared)
	if err == nil {
		e, err = c.Convert(e, dt)
	}
	if err != nil || t.MaxLength == 0 {
		return e, err
	}
	element := sqltype.Type{DataType: coltype.Parts(dt)[0], MaxLength: t.MaxLength}
	cut, err := c.ExplicitCast(elementOf(e), element, location)
	if err != nil {
		return nil, err
	}
	return c.build.FoldConstant(c.report.At(mapElements(e, cut), location))
}

// constantText returns the value of a string constant.
func constantText(e planner.Expr) (text string, ok bool) {
	switch x := e.(type) {
	case *untyped:
		return x.text, !x.Nullable()
	case *planner.Literal:
		if !coltype.IsEnum(x.DataType) {
			text, ok = x.Value.(string)
		}
	}
	return text, ok
}

// narrowestDecimal returns the narrowest type that holds all elements of an array's
// text. It returns nil unless they are plain decimal numbers.
func narrowestDecimal(text string, dims int) (dt arrow.DataType) {
	array, err := ir.Evaluate(&planner.Cast{Arg: &planner.Literal{Value: text, DataType: catalog.Text}, DataType: coltype.ArrayOf(catalog.Text, dims)})
	if err != nil {
		return nil
	}
	for queue := array.Parts(); len(queue) > 0; queue = append(queue[1:], queue[0].Parts()...) {
		if item, ok := queue[0].Value.(string); ok {
			number, ok := sqltype.ParseDecimal(item)
			if !ok {
				return nil
			}
			dt = sqltype.CommonNumeric(cmp.Or(dt, number.DataType), number.DataType)
		}
	}
	return dt
}

// holdsZone reports whether dt is an array or row with a TIMESTAMPTZ or a TIMETZ inside.
func holdsZone(dt arrow.DataType) bool {
	return slices.ContainsFunc(coltype.Parts(dt), func(part arrow.DataType) bool {
		return HasZone(part) || part == coltype.TimeTZ || holdsZone(part)
	})
}

// castPartsIn is CastIn for arrays and rows whose parts depend on the time zone, or need more than a planner.Cast.
func castPartsIn(zone string, now present, e planner.Expr, dt arrow.DataType) planner.Expr {
	switch from := e.Type(); {
	case sqltype.IsText(dt):
		e = castPartsIn(zone, now, e, arrayfn.PrintedType(from))
	case sqltype.IsText(from):
		e = castPartsIn(zone, now, CastIfNeeded(e, arrayfn.PrintedType(dt)), dt)
	case from.ID() != dt.ID() || arrow.TypeEqual(from, dt):
	case dt.ID() == arrow.LIST:
		e = mapElements(e, castIn(zone, now, elementOf(e), coltype.Parts(dt)[0]))
	default:
		value, row := planner.LetValue(0, e), &planner.Call{Func: "row", DataType: dt}
		partners, _ := coltype.PairParts(from, dt)
		parts := coltype.Parts(dt)
		row.Args = make([]planner.Expr, len(parts))
		for i, at := range partners {
			row.Args[at] = castIn(zone, now, Field(value, i), parts[at])
		}
		e = planner.Let([]planner.Expr{e}, NullWith(row, value))
	}
	return CastIfNeeded(e, dt)
}
