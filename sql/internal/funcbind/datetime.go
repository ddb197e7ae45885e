package funcbind

import (
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// datetimeCall binds the date and time functions that need more than an entry in the
// registry. It returns nil for other calls.
func (b *Binder) datetimeCall(name string, args []planner.Expr, location int32) (planner.Expr, error) {
	text := func(s string) planner.Expr { return &planner.Literal{Value: s, DataType: catalog.Text} }
	err := b.postgresArguments(name, args, location)
	if err != nil {
		return nil, err
	}
	switch n := len(args); {
	case name == "extract" && n == 2:
		return b.extract(args, location)
	case name == "today" && n == 0:
		return b.types.Cast(b.operands.Now(location), catalog.Date, location), nil
	case name == "date" && n == 1:
		return b.types.ExplicitCast(args[0], sqltype.Type{DataType: catalog.Date}, location)
	case name == "julian" && n == 1:
		name, args = "date_part", []planner.Expr{text(name), args[0]}
	case name == "timeofday" && n == 0:
		name, args = "to_char", []planner.Expr{nil, text("Dy Mon DD HH24:MI:SS.US YYYY TZ")}
		args[0], err = b.types.Call("clock_timestamp", nil, location)
	case name == "timezone" && n == 1: // AT LOCAL
		return b.atTimeZone(b.types.Zone(), args[0], location)
	case name == "timezone" && n == 2:
		return b.atTimeZone(args[0], args[1], location)
	case name == "age" && n == 1: // until the start of today
		today := b.types.Cast(b.operands.Now(location), catalog.Date, location)
		args = []planner.Expr{b.types.Cast(today, catalog.Timestamp, location), args[0]}
		args[1], err = b.types.Convert(args[1], catalog.Timestamp)
	case name == "to_char" && n == 2 && args[0].Type().ID() == arrow.DATE32: // so that TZ and OF print the session's zone
		args[0], err = b.types.Convert(args[0], catalog.TimestampTZ)
	case name == "overlaps" && n == 4:
		return b.overlaps(args, location)
	case (name == "strptime" || name == "try_strptime") && n == 2:
		args[1], err = b.types.DefaultToText(args[1])
		if err == nil && readsZone(args[1]) {
			args[1], err = b.types.Call(name, args, location)
			name, args[0] = "timezone", text("UTC")
		}
	default:
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return b.types.Call(name, args, location)
}

// atTimeZone binds e AT TIME ZONE zone.
func (b *Binder) atTimeZone(zone, e planner.Expr, location int32) (planner.Expr, error) {
	zone, err := b.types.DefaultToText(zone)
	if err != nil {
		return nil, err
	}
	isZone := sqltype.IsText(zone.Type()) || zone.Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO
	if isZone && coltype.IsTimeOfDay(e.Type()) {
		return b.types.TimeAtZone(e, zone, location)
	}
	return b.types.Call("timezone", []planner.Expr{zone, e}, location)
}

// lowerConstant returns the value of a text literal in lower case, else "".
func lowerConstant(e planner.Expr) string {
	l, ok := e.(*planner.Literal)
	if !ok {
		return ""
	}
	text, _ := l.Value.(string)
	return strings.ToLower(text)
}

// readsZone reports whether a format of strptime is a constant with %z or %Z.
func readsZone(format planner.Expr) bool {
	return strings.Contains(strings.ReplaceAll(lowerConstant(format), "%%", ""), "%z")
}

// extract binds EXTRACT. Under PostgreSQL's rules, every field is a decimal or a numeric. Under fixed scales, the epoch of a
// constant gets a wider type if it needs one, and an infinite field of a constant is a double.
func (b *Binder) extract(args []planner.Expr, location int32) (planner.Expr, error) {
	name, err := b.types.ExtractFunction(args[0])
	if err != nil {
		return nil, err
	}
	args[0], err = b.types.DefaultToText(args[0])
	if err != nil {
		return nil, err
	}
	if lowerConstant(args[0]) == "julian" && args[1].Type().ID() == arrow.TIMESTAMP && b.Follows(semantics.FractionalJulianDays) {
		if b.types.Decimals.OwnScales() {
			return b.types.Call(name, args, location)
		}
		if infinite := b.infiniteField(args, location); infinite != nil {
			return infinite, nil
		}
		return b.julianWithFraction(args[1], location)
	}
	if _, constant := args[1].(*planner.Literal); constant && lowerConstant(args[0]) == "epoch" && !b.types.Decimals.OwnScales() {
		wide, _ := b.types.Call("extract_epoch", args[1:], location) // The call below reports errors.
		if l, ok := wide.(*planner.Literal); ok && l.Value != nil && !l.Value.(decimal128.Num).FitsInPrecision(18) {
			return l, nil
		}
	}
	e, err := b.types.Call(name, args, location)
	if call, open := e.(*planner.Call); err == nil && open && eval.ExtractsGrowingField(call) {
		if infinite := b.infiniteField(args, location); infinite != nil {
			return infinite, nil
		}
	}
	if err != nil || !sqltype.IsInteger(e.Type()) || !b.types.UsesDecimal(e.Type()) {
		return e, err
	}
	return b.types.Convert(e, sqltype.IntegerDecimal(catalog.Integer)) // every whole field fits
}

// infiniteField returns the result of EXTRACT as a double if it is an infinite constant, and otherwise nil.
func (b *Binder) infiniteField(args []planner.Expr, location int32) planner.Expr {
	if _, constant := args[1].(*planner.Literal); !constant {
		return nil
	}
	inFloats, _ := b.types.Call("date_part", args, location) // date_part accepts the same arguments as extract.
	if l, ok := inFloats.(*planner.Literal); ok && l.Value != nil && math.IsInf(l.Value.(float64), 0) {
		return l
	}
	return nil
}

// overlaps binds OVERLAPS as a call with four bounds of one type.
func (b *Binder) overlaps(args []planner.Expr, location int32) (_ planner.Expr, err error) {
	shared := b.types.Let()
	for _, end := range []int{1, 3} {
		if typecheck.IsUntyped(args[end-1]) && (typecheck.IsUntyped(args[3-end]) || args[end].Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO) {
			args[end-1], err = b.types.Convert(args[end-1], catalog.TimestampTZ)
			if err != nil {
				return nil, err
			}
		}
		if args[end].Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO {
			args[end-1] = shared.Share(args[end-1], 2)
			args[end], err = b.types.Operators.Arithmetic("+", args[end-1], args[end], location)
			if err != nil {
				return nil, err
			}
		}
	}
	if args, _, err = b.types.Unify("OVERLAPS", args); err != nil {
		return nil, err
	}
	e, err := b.types.Call("overlaps", args, location)
	if err != nil {
		return nil, err
	}
	return shared.Around(e), nil
}
