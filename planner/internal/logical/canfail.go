package logical

import (
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
)

// CanFail reports whether some row may make an expression raise a data error. A part that
// is the same for all rows does not count: PostgreSQL evaluates it while it plans.
func CanFail(e Expr) bool {
	fails, _ := failure(e)
	return fails
}

// Fragile reports whether e can fail on ordinary values: it parses text or JSON, or divides. Overflow does not count,
// because it is too rare to justify restricting the join order.
func Fragile(e Expr) bool {
	if !CanFail(e) {
		return false
	}
	found := false
	Walk(e, func(x Expr) {
		switch x := x.(type) {
		case *Cast:
			_, fixed := x.Arg.Type().(arrow.FixedWidthDataType)
			found = found || !fixed && !coltype.IsNumeric(x.Arg.Type()) && CanFail(x)
		case *Call:
			found = found || propertiesOf(x.Func).Has(scalar.OftenFails) && CanFail(x)
		}
	})
	return found
}

// failure also reports whether e depends on the row.
func failure(e Expr) (fails, varies bool) {
	for _, c := range children(e) {
		f, v := failure(c)
		fails, varies = fails || f, varies || v
	}
	switch e := e.(type) {
	case *Literal, *Param, *Case, *InList:
	case *Cast:
		fails = fails || varies && !safeCast(e)
	case *Call:
		switch e.Func {
		case TolerateFunc, SubqueryBoundFunc, OrNullFunc, ErrorOfFunc, SpeculateFunc:
			return false, varies
		case LetValueFunc, ElementFunc, OperandFunc:
			return false, true
		}
		fails = fails || varies && !safeCall(e)
	default:
		varies = true
	}
	return fails, varies
}

func safeCast(c *Cast) bool {
	from, to := c.Arg.Type(), c.DataType
	switch {
	case arrow.TypeEqual(from, to), to.ID() == arrow.STRING, isWrappedQuery(c), coltype.IsNetwork(from):
		return true
	case to.ID() == arrow.DATE32:
		return arrow.TypeEqual(from, catalog.Timestamp)
	case to.ID() == arrow.FLOAT64, arrow.TypeEqual(to, coltype.Numeric):
		return arrow.IsInteger(from.ID()) || arrow.IsFloating(from.ID()) || arrow.IsDecimal(from.ID())
	case arrow.IsInteger(from.ID()) && arrow.IsInteger(to.ID()) &&
		from.(arrow.FixedWidthDataType).BitWidth() <= to.(arrow.FixedWidthDataType).BitWidth():
		return true
	}
	digits, exact := integerDigits(c.Arg)
	if scaleOf(to) < scaleOf(from) { // rounding may carry
		digits++
	}
	return exact && holdsDigits(to, digits)
}

func scaleOf(dt arrow.DataType) int32 {
	if t, ok := dt.(*arrow.Decimal128Type); ok {
		return t.Scale
	}
	return 0
}

// safeCall reports whether a call raises no data error itself. The declared properties decide, except for the functions
// that are safe only for some values or types of their arguments.
func safeCall(c *Call) bool {
	if coltype.IsNumeric(c.DataType) && slices.Contains([]string{"+", "-", "*", "/"}, c.Func) {
		return c.Func != "/" || atLeastOne(c.Args[1]) // No ordinary value comes near the 131,072 digits of an overflow.
	}
	switch c.Func {
	case "+", "-", "*", "/":
		digits, ok := integerDigits(c)
		return ok && holdsDigits(c.DataType, digits) || c.Func == "/" && arrow.IsInteger(c.DataType.ID()) && atLeastOne(c.Args[1])
	case "<<", ">>":
		return coltype.IsNetwork(c.Args[0].Type())
	case "set_masklen":
		length, ok := c.Args[1].(*Literal)
		return ok && length.Value == int64(-1)
	case "%":
		return atLeastOne(c.Args[1])
	case "extract", "date_part":
		return len(c.Args) == 2 && hasField(c.Args[1].Type(), c.Args[0], c.Func == "extract")
	case PivotCellFunc, PivotReadFunc:
		return true
	case jsonQueryFunc:
		return isSilentQuery(c)
	case "jsonb_array_elements":
		return isWrappedQuery(c.Args[0])
	case "array_cat": // only subarrays can differ in shape
		_, dimensions := coltype.Leaf(c.DataType)
		return dimensions == 1
	}
	properties := propertiesOf(c.Func)
	switch {
	case properties.Has(scalar.FirstArgumentNeverFails):
		return !slices.ContainsFunc(c.Args[1:], dependsOnRow)
	case properties.Has(scalar.UnaryNeverFails):
		return len(c.Args) == 1
	case properties.Has(scalar.FloatNeverFails):
		return len(c.Args) == 1 && arrow.IsFloating(c.Args[0].Type().ID())
	}
	if text := LazyArgument(c); text != nil {
		return text.Total()
	}
	return properties.Has(scalar.NeverFails) || IsJSONRead(c)
}

// hasField reports whether field names a part that every value of a type has. A worker of release 0.6
// fails for the year of infinity as an exact number.
func hasField(dt arrow.DataType, field Expr, exact bool) bool {
	l, ok := field.(*Literal)
	if !ok {
		return false
	}
	switch name, _ := l.Value.(string); strings.ToLower(name) {
	case "year":
		return !exact && (dt.ID() == arrow.DATE32 || dt.ID() == arrow.TIMESTAMP)
	case "quarter", "month", "week", "day", "dow", "isodow", "doy":
		return dt.ID() == arrow.DATE32 || dt.ID() == arrow.TIMESTAMP
	case "hour", "minute":
		return dt.ID() == arrow.TIMESTAMP
	}
	return false
}

func dependsOnRow(e Expr) bool {
	_, varies := failure(e)
	return varies
}

// holdsDigits reports whether a type holds every number with so many digits before the
// decimal point.
func holdsDigits(dt arrow.DataType, digits int32) bool {
	if t, ok := dt.(*arrow.Decimal128Type); ok {
		return digits <= t.Precision-t.Scale
	}
	return dt.ID() == arrow.INT64 && digits <= 18
}

// integerDigits bounds the digits before the decimal point of an exact number.
func integerDigits(e Expr) (digits int32, ok bool) {
	switch e := e.(type) {
	case *Literal:
		if n, ok := e.Value.(int64); ok && arrow.IsInteger(e.DataType.ID()) {
			return int32(len(strconv.FormatInt(n, 10))), true
		}
	case *Cast:
		if from, ok := integerDigits(e.Arg); ok && arrow.IsInteger(e.Arg.Type().ID()) && holdsDigits(e.DataType, from) {
			return from, true
		}
	case *Call:
		if len(e.Args) == 2 && slices.Contains([]string{"+", "-", "*", "/"}, e.Func) {
			return arithmeticDigits(e)
		}
		return 0, false
	}
	if t, ok := e.Type().(*arrow.Decimal128Type); ok {
		return t.Precision - t.Scale, true
	}
	digits, ok = map[arrow.Type]int32{arrow.INT16: 5, arrow.INT32: 10, arrow.INT64: 19}[e.Type().ID()]
	return digits, ok
}

func arithmeticDigits(c *Call) (int32, bool) {
	a, exact := integerDigits(c.Args[0])
	b, also := integerDigits(c.Args[1])
	switch c.Func {
	case "*":
		return a + b, exact && also
	case "/":
		return a, exact && atLeastOne(c.Args[1])
	}
	return max(a, b) + 1, exact && also
}

// atLeastOne reports whether e is an exact constant that is 1 or more.
func atLeastOne(e Expr) bool {
	l, ok := e.(*Literal)
	if !ok {
		return false
	}
	if t, ok := l.DataType.(*arrow.Decimal128Type); ok {
		n, known := l.Value.(decimal128.Num)
		return known && !n.Less(decimal128.GetScaleMultiplier(int(t.Scale)))
	}
	n, ok := l.Value.(int64)
	return ok && n >= 1
}
