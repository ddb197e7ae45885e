package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/cmpop"
	"skein/internal/exec/calendar"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
)

// Timestamps in nanoseconds span the years 1677 to 2262. The other units have a wider range and fewer digits. This file
// converts between units without overflow or loss of digits.

func withUnit(t *arrow.TimestampType, unit arrow.TimeUnit) arrow.DataType {
	return &arrow.TimestampType{Unit: unit, TimeZone: t.TimeZone}
}

func isNanoseconds(dt arrow.DataType) bool {
	t, ok := dt.(*arrow.TimestampType)
	return ok && t.Unit == arrow.Nanosecond
}

// outrangesNanoseconds reports whether dt is a date, or a timestamp of a coarser unit.
func outrangesNanoseconds(dt arrow.DataType) bool {
	return dt.ID() == arrow.DATE32 || dt.ID() == arrow.TIMESTAMP && !isNanoseconds(dt)
}

// finerThan reports whether e is a constant timestamp or interval with digits that a unit
// lacks.
func finerThan(e planner.Expr, unit arrow.TimeUnit) bool {
	l, ok := e.(*planner.Literal)
	if !ok {
		return false
	}
	switch v := l.Value.(type) {
	case arrow.MonthDayNanoInterval:
		return calendar.IntervalSign(v) == 0 && v.Nanoseconds%int64(unit.Multiplier()) != 0
	case int64:
		t, ok := l.DataType.(*arrow.TimestampType)
		return ok && t.Unit > unit && coltype.InfinitySign(t, v) == 0 && v%int64(unit.Multiplier()/t.Unit.Multiplier()) != 0
	}
	return false
}

// exceedsNanoseconds reports whether e is a constant date or timestamp that the type dt,
// which counts nanoseconds, cannot hold.
func (c *Checker) exceedsNanoseconds(e planner.Expr, dt arrow.DataType) bool {
	if _, constant := e.(*planner.Literal); !constant || !outrangesNanoseconds(e.Type()) {
		return false
	}
	converted, err := c.Convert(e, dt)
	_, folded := converted.(*planner.Literal)
	return err != nil || !folded
}

// withMicroseconds converts the timestamps among the arguments of a call to microseconds,
// if its result would drop digits of a constant argument. Under PostgreSQL's value rules, it
// also does so for an interval that is not constant. It returns nil otherwise.
func (c *Checker) withMicroseconds(result arrow.DataType, args []planner.Expr) (widened []planner.Expr, err error) {
	out, ok := result.(*arrow.TimestampType)
	if !ok || out.Unit >= arrow.Microsecond {
		return nil, nil
	}
	computedInterval := func(e planner.Expr) bool {
		_, constant := e.(*planner.Literal)
		return !constant && e.Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO
	}
	if !slices.ContainsFunc(args, func(e planner.Expr) bool { return finerThan(e, out.Unit) }) &&
		!(slices.ContainsFunc(args, computedInterval) && c.report.Follows(semantics.ExactTimePrecision)) {
		return nil, nil
	}
	for i, e := range args {
		if t, ok := e.Type().(*arrow.TimestampType); ok && t.Unit < arrow.Microsecond {
			if widened == nil {
				widened = slices.Clone(args)
			}
			widened[i], err = c.Convert(e, withUnit(t, arrow.Microsecond))
			if err != nil {
				return nil, err
			}
		}
	}
	return widened, nil
}

// nanosecondOperands converts the operands of a comparison to their common type, which
// counts nanoseconds. An operand beyond its range becomes a bound with the same effect.
// That may need another operator.
func (o *Operators) nanosecondOperands(op string, left, right planner.Expr, common arrow.DataType, location int32) (_ string, l, r planner.Expr, err error) {
	if outrangesNanoseconds(left.Type()) {
		op, r, l, err = o.nanosecondOperands(cmpop.Mirror(op), right, left, common, location)
		return cmpop.Mirror(op), l, r, err
	}
	if l, err = o.types.Convert(left, common); err != nil {
		return "", nil, nil, err
	}
	_, constant := right.(*planner.Literal)
	if !outrangesNanoseconds(right.Type()) || constant && !o.types.exceedsNanoseconds(right, common) {
		r, err = o.types.Convert(right, common)
		return op, l, r, err
	}
	unit := arrow.Second
	if t, ok := right.Type().(*arrow.TimestampType); ok {
		unit = t.Unit
	}
	if r, err = o.types.Convert(right, withUnit(common.(*arrow.TimestampType), unit)); err != nil {
		return "", nil, nil, err
	}
	bound := "nanoseconds_equal"
	switch op {
	case "<=", ">":
		bound = "nanoseconds_until"
	case "<":
		op, bound = "<=", "nanoseconds_before"
	case ">=":
		op, bound = ">", "nanoseconds_before"
	}
	r, err = o.types.CallInternal(bound, []planner.Expr{r}, location)
	return op, l, r, err
}

// commonBeyondNanoseconds returns a common type in microseconds instead of nanoseconds, if
// a constant among exprs needs that range.
func (c *Checker) commonBeyondNanoseconds(common arrow.DataType, exprs []planner.Expr) arrow.DataType {
	if isNanoseconds(common) && slices.ContainsFunc(exprs, func(e planner.Expr) bool { return c.exceedsNanoseconds(e, common) }) {
		return withUnit(common.(*arrow.TimestampType), arrow.Microsecond)
	}
	return common
}

// convertExactly is Convert for a common type. It fails at run time for a timestamp that
// would lose nanoseconds.
func (c *Checker) convertExactly(e planner.Expr, common arrow.DataType) (_ planner.Expr, err error) {
	if isNanoseconds(e.Type()) && outrangesNanoseconds(common) {
		if e, err = c.CallInternal("whole_microseconds", []planner.Expr{e}, c.report.LocationOf(e)); err != nil {
			return nil, err
		}
	}
	return c.Convert(e, common)
}
