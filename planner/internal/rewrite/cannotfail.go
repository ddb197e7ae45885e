package rewrite

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/planner/internal/logical"
)

// cannotFail reports whether an expression is known to raise no error for any row.
func cannotFail(e logical.Expr) bool {
	safe := true
	logical.Walk(e, func(x logical.Expr) {
		switch x := x.(type) {
		case *logical.Cast:
			from, exact := integerDigits(x.Arg)
			safe = safe && exact && (x.DataType.ID() == arrow.FLOAT64 || holdsDigits(x.DataType, from))
		case *logical.Call:
			safe = safe && callCannotFail(x)
		}
	})
	return safe
}

func callCannotFail(c *logical.Call) bool {
	switch c.Func {
	case "and", "or", "not", "is null", "is not null", "coalesce", "=", "<>", "<", "<=", ">", ">=":
		return true
	case "+", "-", "*", "/":
		digits, ok := integerDigits(c)
		return ok && holdsDigits(c.DataType, digits)
	}
	return false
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
func integerDigits(e logical.Expr) (digits int32, ok bool) {
	switch e := e.(type) {
	case *logical.Literal:
		if n, ok := e.Value.(int64); ok && arrow.IsInteger(e.DataType.ID()) {
			return int32(len(strconv.FormatInt(n, 10))), true
		}
	case *logical.Cast:
		if from, ok := integerDigits(e.Arg); ok && arrow.IsInteger(e.Arg.Type().ID()) && holdsDigits(e.DataType, from) {
			return from, true
		}
	case *logical.Call:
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

func arithmeticDigits(c *logical.Call) (int32, bool) {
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
func atLeastOne(e logical.Expr) bool {
	l, ok := e.(*logical.Literal)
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
