package cost

import (
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/internal/base/cmpop"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner/internal/logical"
)

// Default selectivities, for columns without statistics.
const (
	defaultEqual   = 0.05
	defaultRange   = 1.0 / 3
	defaultBetween = 0.15
	defaultPrefix  = 0.05
	defaultLike    = 0.1
	defaultNulls   = 0.05
	defaultOther   = 1.0 / 3
)

// selectivity is the share of rows, in [0, 1], for which the condition is
// true. Columns describe the condition's input.
func selectivity(e logical.Expr, columns []Column) float64 {
	if original := originalOf(e, columns); original != nil {
		e = original
	}
	switch e := e.(type) {
	case *logical.Literal:
		if b, ok := e.Value.(bool); ok && b {
			return 1
		}
		return 0
	case *logical.Column:
		if share, known := columns[e.Index].shareOf(true); known && hasPaths(columns[e.Index]) {
			return share
		}
		return 0.5
	case *logical.InList:
		return inListSelectivity(e, columns)
	case *logical.Call:
		return callSelectivity(e, columns)
	}
	return defaultOther
}

func callSelectivity(e *logical.Call, columns []Column) float64 {
	switch e.Func {
	case "and":
		return andSelectivity(logical.Conjuncts(e), columns)
	case "or":
		miss := 1.0
		for _, d := range logical.Disjuncts(e) {
			miss *= 1 - selectivity(d, columns)
		}
		return 1 - miss
	case logical.TolerateFunc, logical.UnlessErrorFunc:
		return selectivity(e.Args[0], columns)
	case logical.RecheckFunc, logical.SubqueryBoundFunc: // Another copy of the condition is counted.
		return 1
	case "not":
		return clampShare(1 - selectivity(e.Args[0], columns))
	case "is null":
		return nullShare(e.Args[0], columns)
	case "is not null":
		return 1 - nullShare(e.Args[0], columns)
	case "like", "ilike":
		return likeSelectivity(e)
	case "not like", "not ilike":
		return 1 - likeSelectivity(e)
	}
	if len(e.Args) != 2 {
		return defaultOther
	}
	switch e.Func {
	case "=", "is not distinct from":
		return equalSelectivity(e.Args[0], e.Args[1], columns)
	case "<>", "!=", "is distinct from":
		return 1 - equalSelectivity(e.Args[0], e.Args[1], columns)
	case "<", "<=", ">", ">=":
		if _, upper, share, ok := rangeBound(e, columns); ok {
			if upper {
				return share
			}
			return 1 - share
		}
		return defaultRange
	}
	return defaultOther
}

// andSelectivity multiplies independent conditions, but takes a lower and an
// upper bound of one column together.
func andSelectivity(conds []logical.Expr, columns []Column) float64 {
	type bounds struct {
		low, high float64 // shares placed by statistics
		unplaced  int     // conditions without statistics
	}
	ranges := make(map[int]*bounds)
	listed := make(map[int]float64) // by column: the share of its narrowest list
	var order []int                 // keeps the product, and with it plans, reproducible
	s := 1.0
	for _, c := range conds {
		column, upper, share, known := rangeColumn(c, columns)
		if column < 0 {
			share = selectivity(c, columns)
			// Lists of values for one column tend to repeat each other.
			if column := listedColumn(c); column >= 0 {
				before, again := listed[column]
				if !again {
					before = 1
				}
				listed[column] = min(before, share)
				share = listed[column] / max(before, math.SmallestNonzeroFloat64)
			}
			s *= share
			continue
		}
		b := ranges[column]
		if b == nil {
			b = &bounds{high: 1}
			ranges[column] = b
			order = append(order, column)
		}
		switch {
		case !known:
			b.unplaced++
		case upper:
			b.high = min(b.high, share)
		default:
			b.low = max(b.low, share)
		}
	}
	for _, column := range order {
		b := ranges[column]
		s *= max(b.high-b.low, 0.0001)
		switch b.unplaced {
		case 0:
		case 1:
			s *= defaultRange
		default:
			s *= defaultBetween
		}
	}
	return clampShare(s)
}

// listedColumn returns the column that a condition restricts to listed values, or -1.
func listedColumn(e logical.Expr) int {
	column := -1
	for _, d := range logical.Disjuncts(e) {
		var c *logical.Column
		if in, ok := d.(*logical.InList); ok && !in.Negate {
			c, _ = in.Arg.(*logical.Column)
		} else if call, ok := d.(*logical.Call); ok && call.Func == "=" && len(call.Args) == 2 {
			c, _ = columnAndLiteral(call.Args[0], call.Args[1])
		}
		if c == nil || column >= 0 && column != c.Index {
			return -1
		}
		column = c.Index
	}
	return column
}

// rangeColumn finds the column that a condition bounds, -1 for other
// conditions, and whether statistics place the bound.
func rangeColumn(e logical.Expr, columns []Column) (column int, upper bool, share float64, known bool) {
	c, ok := e.(*logical.Call)
	if !ok || len(c.Args) != 2 {
		return -1, false, 0, false
	}
	switch c.Func {
	case "<", "<=", ">", ">=":
		return rangeBound(c, columns)
	}
	return -1, false, 0, false
}

// rangeBound estimates the share of a column's values that lie below the constant in "column < constant".
func rangeBound(e *logical.Call, columns []Column) (column int, upper bool, share float64, known bool) {
	col, lit, op := e.Args[0], e.Args[1], e.Func
	if _, ok := col.(*logical.Literal); ok {
		col, lit, op = lit, col, cmpop.Mirror(op)
	}
	c, ok := col.(*logical.Column)
	constant, isLiteral := lit.(*logical.Literal)
	if !ok || !isLiteral {
		return -1, false, 0, false
	}
	upper = op == "<" || op == "<="
	stats := columns[c.Index]
	low, okLow := number(stats.min, c.DataType)
	high, okHigh := number(stats.max, c.DataType)
	at, okAt := number(constant.Value, constant.DataType)
	if !okLow || !okHigh || !okAt || high <= low {
		return c.Index, upper, 0, false
	}
	share = clampShare((at - low) / (high - low))
	return c.Index, upper, stats.below(at, op == "<=" || op == ">", c.DataType, share), true
}

func equalSelectivity(a, b logical.Expr, columns []Column) float64 {
	if column, constant := columnAndLiteral(a, b); column != nil {
		if share, known := columns[column.Index].shareOf(constant.Value); known {
			return share
		}
	}
	d := max(distinctOf(a, columns), distinctOf(b, columns))
	if d == 0 {
		return defaultEqual
	}
	return clampShare(1 / float64(d))
}

func distinctOf(e logical.Expr, columns []Column) uint64 {
	if c, ok := e.(*logical.Column); ok {
		return columns[c.Index].values()
	}
	return 0
}

func inListSelectivity(e *logical.InList, columns []Column) float64 {
	var s float64
	if c, ok := e.Arg.(*logical.Column); ok && len(columns[c.Index].frequent) > 0 {
		for _, constant := range e.List {
			share, _ := columns[c.Index].shareOf(constant.Value)
			s += share
		}
	} else if d := distinctOf(e.Arg, columns); d > 0 {
		s = float64(len(e.List)) / float64(d)
	} else {
		s = float64(len(e.List)) * defaultEqual
	}
	if s = clampShare(s); e.Negate {
		return 1 - s
	}
	return s
}

func likeSelectivity(e *logical.Call) float64 {
	if len(e.Args) < 2 {
		return defaultLike
	}
	lit, ok := e.Args[1].(*logical.Literal)
	if !ok {
		return defaultLike
	}
	pattern, ok := lit.Value.(string)
	if ok && pattern != "" && !strings.ContainsAny(pattern[:1], "%_") {
		return defaultPrefix
	}
	return defaultLike
}

func nullShare(e logical.Expr, columns []Column) float64 {
	if !e.Nullable() {
		return 0
	}
	if c, ok := e.(*logical.Column); ok && columns[c.Index].NullFraction >= 0 {
		return clampShare(columns[c.Index].NullFraction)
	}
	return defaultNulls
}

// number maps a literal value onto the real line, where values of one type
// compare as their numbers do.
func number(v any, dt arrow.DataType) (float64, bool) {
	switch v := v.(type) {
	case int64:
		return float64(v), coltype.InfinitySign(dt, v) == 0
	case float64:
		return v, !math.IsNaN(v) && !math.IsInf(v, 0)
	case decimal128.Num:
		if d, ok := dt.(*arrow.Decimal128Type); ok {
			return v.ToFloat64(d.Scale), true
		}
	case []byte:
		if coltype.IsNumeric(dt) {
			x := numeric.Decode(v)
			f, ok := x.Float(64)
			return f, ok && x.IsFinite()
		}
	case string:
		// The first bytes order most strings.
		var f float64
		for i := range 6 {
			f *= 256
			if i < len(v) {
				f += float64(v[i])
			}
		}
		return f, true
	}
	return 0, false
}

func clampShare(s float64) float64 { return min(max(s, 0), 1) }
