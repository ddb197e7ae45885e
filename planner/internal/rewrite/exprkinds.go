package rewrite

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/cmpop"
	"skein/internal/base/threshold"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
)

// This file classifies expressions for computeEarly.

// The work of one operation for one row.
const (
	simpleWork = 1 // one instruction
	costlyWork = 8
)

// isCostly reports whether computing e takes longer than copying a further column through a join.
func isCostly(e logical.Expr) bool {
	work := 0
	logical.Walk(e, func(x logical.Expr) { work += workOf(x) })
	return work >= threshold.EarlyWork.Int()
}

// workOf rates one operation, without its operands.
func workOf(e logical.Expr) int {
	switch e := e.(type) {
	case *logical.Case:
		return 2 * simpleWork * len(e.Whens)
	case *logical.InList:
		return workOn(e.Arg)
	case *logical.Cast:
		if isSimple(e.Type()) && e.Type().ID() != arrow.TIMESTAMP && e.Type().ID() != arrow.DATE32 {
			return workOn(e.Arg)
		}
		return costlyWork
	case *logical.Call:
		switch e.Func {
		case "and", "or", "not", "is null", "is not null", "is true", "is false", "coalesce", "=", "<>":
			return simpleWork // Equal texts are usually found by their dictionary codes.
		case "+", "-", "*":
			return max(workOn(e), workOn(e.Args[0]), workOn(e.Args[len(e.Args)-1]))
		}
		if cmpop.Is(e.Func) {
			return workOn(e.Args[0])
		}
		return costlyWork
	}
	return 0
}

// workOn rates a comparison or a sum of values like those of e.
func workOn(e logical.Expr) int {
	if isSimple(e.Type()) {
		return simpleWork
	}
	return costlyWork
}

// isSimple reports whether the processor computes with the values of a type directly.
func isSimple(dt arrow.DataType) bool {
	_, fixed := dt.(arrow.FixedWidthDataType)
	return fixed && dt.ID() != arrow.INTERVAL_MONTH_DAY_NANO
}

// hasPlainOperands reports whether the operands of e are expressions of the row alone, unlike the body of a let.
func hasPlainOperands(e logical.Expr) bool {
	c, ok := e.(*logical.Call)
	if !ok {
		return true
	}
	switch c.Func {
	case "and", "or", "coalesce", "nullif", logical.TolerateFunc, logical.RecheckFunc:
		return true
	case logical.LetFunc, logical.MapFunc, logical.AnyFunc, logical.AllFunc:
		return false
	}
	return scalar.Lookup(c.Func) != nil
}

// isDeferral reports whether a call keeps, tolerates or raises the error of an expression that has already been moved.
func isDeferral(c *logical.Call) bool {
	switch c.Func {
	case logical.TolerateFunc, logical.SubqueryBoundFunc, logical.RecheckFunc, logical.OrNullFunc, logical.ErrorOfFunc,
		logical.UnlessErrorFunc, logical.SpeculateFunc:
		return true
	}
	return false
}

func isJSON(e logical.Expr) bool { return coltype.IsJSON(e.Type()) }

// documentRead reports whether e only reads a jsonb column. readJSONEarly moves it.
func documentRead(e logical.Expr) bool { return documentOf(e) != nil }

func isExactNumber(dt arrow.DataType) bool {
	return dt.ID() == arrow.INT64 || arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt)
}

func isExtract(e logical.Expr) bool {
	c, ok := e.(*logical.Call)
	return ok && (c.Func == "extract" || c.Func == "extract_fraction")
}
