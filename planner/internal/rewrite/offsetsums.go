package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
)

// deriveSums computes sum(x + c) of integers as sum(x) + c * count(x), where an aggregate has several
// such sums of one x.
func deriveSums(root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		if a, ok := n.(*logical.Aggregate); ok && len(a.Calls) >= threshold.OffsetSums.Int() {
			return withDerivedSums(a)
		}
		return n
	})
}

// offsetSum is the argument of a sum: a value plus or minus a constant.
type offsetSum struct {
	function string
	value    logical.Expr
	constant *logical.Literal
}

// offsetOf takes the argument of a call apart. It returns nil unless the call is such a sum.
func offsetOf(call logical.AggCall, inputs []logical.Expr) *offsetSum {
	if call.Func != logical.Sum || call.Distinct || len(call.OrderBy) > 0 || len(call.Args) > 0 {
		return nil
	}
	c, ok := inputs[call.Arg].(*logical.Call)
	if !ok || c.Func != "+" && c.Func != "-" || len(c.Args) != 2 || !arrow.IsInteger(c.DataType.ID()) || logical.IsVolatile(c) {
		return nil
	}
	value, other := c.Args[0], c.Args[1]
	if _, first := value.(*logical.Literal); first && c.Func == "+" {
		value, other = other, value
	}
	constant, ok := other.(*logical.Literal)
	if !ok || constant.Value == nil || !arrow.TypeEqual(value.Type(), c.DataType) || !arrow.TypeEqual(constant.DataType, c.DataType) {
		return nil
	}
	return &offsetSum{c.Func, value, constant}
}

var (
	wholeDecimal  = &arrow.Decimal128Type{Precision: catalog.MaxDecimalPrecision}
	bigintDecimal = &arrow.Decimal128Type{Precision: 19}
)

func withDerivedSums(a *logical.Aggregate) logical.Node {
	below, inputs := underProjection(a.Input)
	sums := make([]*offsetSum, len(a.Calls))
	var values []logical.Expr
	var uses []int // by value
	for i, call := range a.Calls {
		sums[i] = offsetOf(call, inputs)
		if sums[i] == nil {
			continue
		}
		at := indexOf(values, sums[i].value)
		if at < 0 && len(values) < maxCompared {
			at, values, uses = len(values), append(values, sums[i].value), append(uses, 0)
		}
		if at >= 0 {
			uses[at]++
		}
	}
	exprs, names := slices.Clone(inputs), fieldNames(logical.OutputFields(a.Input))
	out := &logical.Aggregate{GroupBy: a.GroupBy}
	totals := make([]int, len(values)) // by value: the first of its four results, or -1
	for at, value := range values {
		totals[at] = -1
		if uses[at] < threshold.OffsetSums.Int() {
			continue
		}
		arg, exact := len(exprs), arrow.DataType(catalog.BigInt)
		if value.Type().ID() == arrow.INT64 {
			exact = wholeDecimal
		}
		totals[at], exprs, names = len(a.GroupBy)+len(out.Calls), append(exprs, value), append(names, "value")
		out.Calls = append(out.Calls,
			logical.AggCall{Func: logical.Sum, Arg: arg, DataType: exact, Name: "sum"},
			logical.AggCall{Func: logical.Count, Arg: arg, DataType: catalog.BigInt, Name: "count"},
			logical.AggCall{Func: logical.Min, Arg: arg, DataType: value.Type(), Name: "min"},
			logical.AggCall{Func: logical.Max, Arg: arg, DataType: value.Type(), Name: "max"})
	}
	if len(out.Calls) == 0 {
		return a
	}
	first := make([]int, len(a.Calls)) // of the results that a call needs
	for i, call := range a.Calls {
		if sums[i] != nil {
			if at := indexOf(values, sums[i].value); at >= 0 && totals[at] >= 0 {
				first[i] = totals[at]
				continue
			}
		}
		sums[i], first[i], out.Calls = nil, len(a.GroupBy)+len(out.Calls), append(out.Calls, call)
	}
	out.Input = &logical.Project{Input: below, Exprs: exprs, Names: names}
	grouped := columnExprs(logical.OutputFields(out))
	results := slices.Clone(grouped[:len(a.GroupBy)])
	for i, s := range sums {
		if s == nil {
			results = append(results, grouped[first[i]])
		} else {
			results = append(results, s.result(grouped[first[i]:], a.Calls[i].DataType))
		}
	}
	return projectedAs(out, results, logical.OutputFields(a))
}

// result computes the sum from the sum, the count, the minimum and the maximum of its value. It
// adds the constant to one extreme, which overflows if that happens in any row.
func (s *offsetSum) result(totals []logical.Expr, dt arrow.DataType) logical.Expr {
	call := func(function string, dt arrow.DataType, args ...logical.Expr) logical.Expr {
		return &logical.Call{Func: function, Args: args, DataType: dt, Null: true}
	}
	constant, extreme := s.constant.Value.(int64), totals[2]
	if constant > 0 == (s.function == "+") {
		extreme = totals[3]
	}
	added := call("*", wholeDecimal, &logical.Cast{Arg: totals[1], DataType: bigintDecimal}, &logical.Literal{Value: decimal128.FromI64(constant), DataType: bigintDecimal})
	sum := call(s.function, wholeDecimal, castTo(totals[0], wholeDecimal), added)
	return onlyWhen(predicate("is not null", call(s.function, extreme.Type(), extreme, s.constant)), castTo(sum, dt))
}

func castTo(e logical.Expr, dt arrow.DataType) logical.Expr {
	if arrow.TypeEqual(e.Type(), dt) {
		return e
	}
	return &logical.Cast{Arg: e, DataType: dt}
}
