package eval

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner"
)

// narrowComparison rewrites "CAST(x AS wider) op constant" to "x op' constant", so that scans can filter and prune by
// the stored values. It covers dates compared as timestamps, and exact numbers compared as wider ones. It leaves a
// comparison unchanged if no equivalent constant exists.
func narrowComparison(c *planner.Call) (planner.Expr, bool) {
	op, ok := kernel.ComparisonOf(c.Func)
	if !ok || len(c.Args) != 2 {
		return nil, false
	}
	cast, isCast := c.Args[0].(*planner.Cast)
	lit, isLit := c.Args[1].(*planner.Literal)
	if !isCast || !isLit {
		if cast, isCast = c.Args[1].(*planner.Cast); !isCast {
			return nil, false
		}
		if lit, isLit = c.Args[0].(*planner.Literal); !isLit {
			return nil, false
		}
		op = op.Flip()
	}
	if p, ok := lit.Value.([]byte); ok && arrow.TypeEqual(cast.DataType, coltype.Numeric) {
		narrow := exactLiteral(numeric.Decode(p), cast.Arg.Type())
		return &planner.Call{Func: comparisonName(op), Args: []planner.Expr{cast.Arg, narrow}, DataType: c.DataType, Null: c.Null}, narrow != nil
	}
	value, isInt := lit.Value.(int64)
	if !isInt {
		return nil, false
	}
	from, to := scalar.KindOf(cast.Arg.Type()), scalar.KindOf(cast.DataType)
	exact := true
	switch {
	case from == scalar.Date && coltype.InfinitySign(cast.DataType, value) != 0:
		value = int64(calendar.InfiniteDate(value))
	case from == scalar.Date && (to == scalar.Timestamp || to == scalar.TimestampTZ) && !overflowsUnit(cast.DataType):
		days, rest := calendar.SplitDay(value, calendar.UnitsPerSecond(cast.DataType)*calendar.SecondsPerDay)
		value, exact = days, rest == 0
	case from.IsInteger() && to.IsInteger() && from < to:
	default:
		return nil, false
	}
	if !exact {
		switch op {
		case kernel.EQ, kernel.NE:
			return nil, false
		case kernel.LT: // before noon of a day is on that day or earlier
			op = kernel.LE
		case kernel.GE:
			op = kernel.GT
		}
	}
	if !fitsKind(value, from) {
		return nil, false
	}
	return &planner.Call{
		Func:     comparisonName(op),
		Args:     []planner.Expr{cast.Arg, &planner.Literal{Value: value, DataType: catalog.PublicType(cast.Arg.Type())}},
		DataType: c.DataType, Null: c.Null,
	}, true
}

// narrowIn is narrowComparison for an integer or a decimal that is cast to be looked up among numerics. It drops the
// values that the operand cannot equal, and returns any other list unchanged.
func narrowIn(in *planner.InList) *planner.InList {
	cast, ok := in.Arg.(*planner.Cast)
	if !ok || !arrow.TypeEqual(cast.DataType, coltype.Numeric) {
		return in
	}
	narrow, dt := &planner.InList{Arg: cast.Arg, Negate: in.Negate}, catalog.PublicType(cast.Arg.Type())
	for _, l := range in.List {
		p, ok := l.Value.([]byte)
		if !ok {
			return in
		}
		if same := exactLiteral(numeric.Decode(p), dt); same != nil && arrow.TypeEqual(same.DataType, dt) {
			narrow.List = append(narrow.List, same)
		}
	}
	if narrow.List == nil {
		return in
	}
	return narrow
}

// exactLiteral returns v as a literal that an integer or a decimal of type dt can be compared with, or nil.
func exactLiteral(v numeric.Value, dt arrow.DataType) *planner.Literal {
	p, s, decimal := kernel.DecimalParts(dt)
	x, exact := v.Exactly(s)
	if !decimal {
		if n, short := x.Int64(); exact && short && scalar.KindOf(dt).IsInteger() && fitsKind(n, scalar.KindOf(dt)) {
			return &planner.Literal{Value: n, DataType: dt}
		}
		return nil
	}
	if !exact || !kernel.InPrecision(x, p) { // Decimals of different types can be compared too.
		p, s = catalog.MaxDecimalPrecision, min(v.Scale(), catalog.MaxDecimalPrecision)
		if x, exact = v.Exactly(s); !exact {
			return nil
		}
	}
	return &planner.Literal{Value: x.Num(), DataType: catalog.Decimal(p, s)}
}

// overflowsUnit reports a resolution in which some dates have no timestamp, so
// that dropping the cast would drop its error.
func overflowsUnit(dt arrow.DataType) bool { return calendar.UnitsPerSecond(dt) > 1_000_000 }

func fitsKind(x int64, k scalar.Kind) bool {
	switch k {
	case scalar.Int2:
		return x == int64(int16(x))
	case scalar.Int4, scalar.Date:
		return x >= math.MinInt32 && x <= math.MaxInt32
	}
	return true
}

func comparisonName(op kernel.Comparison) string {
	return [...]string{kernel.EQ: "=", kernel.NE: "<>", kernel.LT: "<", kernel.LE: "<=", kernel.GT: ">", kernel.GE: ">="}[op]
}
