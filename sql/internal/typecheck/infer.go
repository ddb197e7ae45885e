package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// Infer gives an untyped expression the type dt of the other operand. The precision of a decimal or timestamp limits
// what a column stores, not what it can be compared or computed with. So a string that dt would round, or cannot hold,
// keeps its own digits.
func (c *Checker) Infer(e planner.Expr, dt arrow.DataType) (planner.Expr, error) {
	u, ok := e.(*untyped)
	switch {
	case !ok || u.null:
	case coltype.IsNetwork(dt):
		dt = operandType(dt)
	case coltype.HasNumeric(dt):
		dt = sqltype.WithoutPrecision(dt)
	case u.param == 0 && sqltype.IsDecimal(dt) && c.Decimals.OwnScales():
		return c.Decimals.Constant(u.text, c.report.LocationOf(e))
	}
	converted, err := c.Convert(e, dt)
	if !ok || u.Nullable() {
		return converted, err
	}
	leaf, dims := coltype.Leaf(dt)
	var own planner.Expr
	switch t := leaf.(type) {
	case *arrow.Decimal128Type:
		if dims > 0 {
			own, _ = c.castToArray(u, sqltype.Type{DataType: dt, Unbounded: true}, c.report.LocationOf(e))
		} else if l, ok := sqltype.ExactDecimal(u.text); ok {
			own = l
		}
	case *arrow.TimestampType:
		if t.Unit < arrow.Microsecond || t.Unit == arrow.Nanosecond && err != nil {
			own, _ = c.settle(u, coltype.ArrayOf(withUnit(t, arrow.Microsecond), dims))
		}
	}
	l, ok := own.(*planner.Literal)
	if !ok || err == nil && !rounds(l, leaf) {
		return converted, err
	}
	return c.report.At(l, c.report.LocationOf(e)), nil
}

// rounds reports whether a decimal or timestamp type changes l, or one of its elements.
func rounds(l *planner.Literal, dt arrow.DataType) bool {
	if l.DataType.ID() == arrow.LIST {
		return slices.ContainsFunc(l.Parts(), func(part *planner.Literal) bool { return rounds(part, dt) })
	}
	if t, ok := dt.(*arrow.TimestampType); ok {
		return finerThan(l, t.Unit)
	}
	_, exact := sqltype.ConvertExact(l, dt)
	return !exact
}

// withOwnDigits gives the strings among the arguments of a call their own types, where the
// types of a signature would round them. It returns nil if there is no such string.
func (c *Checker) withOwnDigits(args []planner.Expr, types []arrow.DataType) (typed []planner.Expr) {
	for i, e := range args {
		leaf, _ := coltype.Leaf(types[i])
		if !IsUntyped(e) || e.Nullable() || !sqltype.IsDecimal(leaf) && leaf.ID() != arrow.TIMESTAMP {
			continue
		}
		if own, err := c.Infer(e, types[i]); err == nil && !arrow.TypeEqual(own.Type(), types[i]) {
			if typed == nil {
				typed = slices.Clone(args)
			}
			typed[i] = own
		}
	}
	return typed
}

// commonWithStrings widens the common type of the typed expressions until it holds the
// string constants among exprs.
func (c *Checker) commonWithStrings(common arrow.DataType, exprs []planner.Expr) arrow.DataType {
	if common == nil {
		return catalog.Text
	}
	if leaf, _ := coltype.Leaf(common); !sqltype.IsDecimal(leaf) && leaf.ID() != arrow.TIMESTAMP {
		return common
	}
	for _, e := range exprs {
		if u, ok := e.(*untyped); !ok || u.Nullable() {
			continue
		}
		own, err := c.Infer(e, common)
		if err != nil {
			continue // The conversion reports the error.
		}
		if isNanoseconds(common) {
			common = own.Type()
		} else if wider, ok := sqltype.Common(common, own.Type()); ok {
			common = wider
		}
	}
	return common
}
