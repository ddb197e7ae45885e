// Package monotonic decides from the bounds of a column whether a condition on a function of that column can be true.
//
// Each function declares how it is monotonic, in its scalar.Properties.
//
// The function is a chain of steps, each with one varying argument. A step takes a range to the range of its results.
// It runs the engine's own kernel on both ends, and on the points between them at which it may turn back, such as a
// change of the clocks. An error, a NULL or a NaN on the way leaves the range undecided, so its rows are read.
package monotonic

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/planner"
)

// condition is "f(column) op constant", or "f(column) IN (constants)".
type condition struct {
	column    *planner.Column
	steps     []*step // of f, from the column outwards
	op        string  // = for a list
	constants []any   // ascending, and not NULL
	// below and above compare a result of f with a constant.
	below, above formula

	mu sync.Mutex // guards the scratch memory of the formulas
}

// RangeTest implements planner.RangeTester. It compiles nothing until the test is used.
func RangeTest(cond planner.Expr) *planner.RangeTest {
	op, operand, list := partsOf(cond)
	if len(list) == 0 {
		return nil
	}
	c := &condition{op: op}
	c.column, c.steps = chainOf(operand)
	if c.column == nil || !c.setConstants(list) {
		return nil
	}
	operands := []planner.Expr{variable(0, operand.Type()), variable(1, list[0].DataType)}
	c.below = newFormula(call("<", catalog.Boolean, operands...), operands...)
	c.above = newFormula(call(">", catalog.Boolean, operands...), operands...)
	return &planner.RangeTest{Column: c.column.Index, Nulls: planner.ContainsExpr(operand, isCoalesce), Holds: c.holds}
}

// partsOf takes a comparison or an IN apart. It returns no constants for another condition.
func partsOf(cond planner.Expr) (op string, operand planner.Expr, constants []*planner.Literal) {
	if in, ok := cond.(*planner.InList); ok && !in.Negate {
		return "=", in.Arg, in.List
	}
	if c, ok := cond.(*planner.Call); ok && cmpop.Is(c.Func) {
		if l, ok := c.Args[1].(*planner.Literal); ok {
			return c.Func, c.Args[0], []*planner.Literal{l}
		}
	}
	return "", nil, nil
}

// setConstants reports false unless the literals have one type, and one of them is not NULL.
func (c *condition) setConstants(list []*planner.Literal) bool {
	dt := list[0].DataType
	for _, l := range list {
		if !arrow.TypeEqual(l.DataType, dt) {
			return false
		}
		if l.Value != nil {
			c.constants = append(c.constants, l.Value)
		}
	}
	slices.SortFunc(c.constants, func(a, b any) int { return compare(dt, a, b) })
	return len(c.constants) > 0
}

// holds implements planner.RangeTest.Holds.
func (c *condition) holds(low, high any) (some, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	values := span{c.literalValue(low), c.literalValue(high)}
	for _, s := range c.steps {
		var known bool
		if values, known = s.apply(values); !known {
			return true, false
		}
	}
	return c.decide(values)
}

// literalValue converts a decoded key, in which a short decimal is an integer. A historical scan may meet a bound from
// after a widening, which its type cannot hold. That becomes an open end, because a kernel would overflow unnoticed.
func (c *condition) literalValue(v any) any {
	n, isWord := v.(int64)
	switch dt := c.column.DataType.(type) {
	case *arrow.Int16Type:
		if n != int64(int16(n)) {
			return nil
		}
	case *arrow.Int32Type:
		if n != int64(int32(n)) {
			return nil
		}
	case arrow.DecimalType:
		if isWord {
			v = decimal128.FromI64(n)
		}
		if d, ok := v.(decimal128.Num); ok && !d.FitsInPrecision(dt.GetPrecision()) {
			return nil
		}
	}
	return v
}

// decide compares the range of the function's results with the constants.
func (c *condition) decide(results span) (some, all bool) {
	// is reports whether a comparison certainly has a value.
	is := func(f *formula, end, constant any, value bool) bool {
		return end != nil && f.of(end, constant) == value
	}
	low, high, first := results.low, results.high, c.constants[0]
	only := func(constant any) bool {
		return is(&c.below, low, constant, false) && is(&c.above, high, constant, false)
	}
	switch c.op {
	case "<":
		return !is(&c.below, low, first, false), is(&c.below, high, first, true)
	case "<=":
		return !is(&c.above, low, first, true), is(&c.above, high, first, false)
	case ">":
		return !is(&c.above, high, first, false), is(&c.above, low, first, true)
	case ">=":
		return !is(&c.below, high, first, true), is(&c.below, low, first, false)
	case "<>":
		return !only(first), is(&c.above, low, first, true) || is(&c.below, high, first, true)
	}
	at := sort.Search(len(c.constants), func(i int) bool { return !is(&c.above, low, c.constants[i], true) })
	some = at < len(c.constants) && !is(&c.below, high, c.constants[at], true)
	return some, some && only(c.constants[at])
}

// compare orders two values of one type.
func compare(dt arrow.DataType, a, b any) int {
	if x, ok := a.(int64); ok {
		return cmp.Compare(x, b.(int64))
	}
	x, _ := catalog.AppendKeyValue(nil, dt, a) // All types of steps have keys.
	y, _ := catalog.AppendKeyValue(nil, dt, b)
	return bytes.Compare(x, y)
}
