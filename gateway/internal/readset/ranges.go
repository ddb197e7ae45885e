package readset

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// valueRange says that an operand lies between two constants, which it may equal. A nil end is unbounded.
type valueRange struct {
	operand   planner.Expr
	low, high *planner.Literal
}

// enclosingRanges returns a condition that each of some conditions implies. It has a range for each operand that all
// of them bound, and is nil if there is none.
func enclosingRanges(conditions []planner.Expr) planner.Expr {
	compare := func(op string, operand planner.Expr, end *planner.Literal) planner.Expr {
		if end == nil {
			return nil
		}
		return &planner.Call{Func: op, Args: []planner.Expr{operand, end}, DataType: catalog.Boolean, Null: true}
	}
	var parts []planner.Expr
	for _, r := range rangesOfAny(conditions) {
		parts = append(parts, compare(">=", r.operand, r.low), compare("<=", r.operand, r.high))
	}
	return planner.And(parts...)
}

// rangesOf returns ranges that hold where a condition is true, at most one for each operand.
func rangesOf(condition planner.Expr) []valueRange {
	switch c := condition.(type) {
	case *planner.InList:
		return rangesOfList(c)
	case *planner.Call:
		switch c.Func {
		case "and":
			return rangesOfAll(c.Args)
		case "or":
			return rangesOfAny(c.Args)
		case "=", "<", "<=", ">", ">=":
			return rangesOfComparison(c)
		}
	}
	return nil
}

// rangesOfAll is rangesOf for a conjunction. Any of the ends that its parts give is correct.
func rangesOfAll(conditions []planner.Expr) (all []valueRange) {
	for _, condition := range conditions {
		for _, r := range rangesOf(condition) {
			if at := indexOf(all, r.operand); at >= 0 {
				all[at].low, all[at].high = cmp.Or(all[at].low, r.low), cmp.Or(all[at].high, r.high)
			} else {
				all = append(all, r)
			}
		}
	}
	return all
}

// rangesOfAny is rangesOf for a disjunction, which must not be empty.
func rangesOfAny(conditions []planner.Expr) []valueRange {
	common := rangesOf(conditions[0])
	for _, condition := range conditions[1:] {
		var shared []valueRange
		for _, r := range rangesOf(condition) {
			if at := indexOf(common, r.operand); at >= 0 {
				shared = append(shared, common[at].enclosing(r))
			}
		}
		common = shared
	}
	return common
}

func rangesOfList(list *planner.InList) []valueRange {
	values := slices.DeleteFunc(slices.Clone(list.List), func(l *planner.Literal) bool { return l.Value == nil })
	if list.Negate || len(values) == 0 || !isOrdered(list.Arg.Type()) {
		return nil
	}
	return []valueRange{{list.Arg, slices.MinFunc(values, compareValues), slices.MaxFunc(values, compareValues)}}
}

func rangesOfComparison(c *planner.Call) []valueRange {
	operand, other := c.Args[0], c.Args[1]
	boundsBelow, boundsAbove := c.Func[0] != '<', c.Func[0] != '>'
	if _, constantFirst := operand.(*planner.Literal); constantFirst {
		operand, other, boundsBelow, boundsAbove = other, operand, boundsAbove, boundsBelow
	}
	end, ok := other.(*planner.Literal)
	if !ok || end.Value == nil || !isOrdered(end.Type()) || !arrow.TypeEqual(operand.Type(), end.Type()) {
		return nil
	}
	r := valueRange{operand: operand}
	if boundsBelow {
		r.low = end
	}
	if boundsAbove {
		r.high = end
	}
	return []valueRange{r}
}

// enclosing returns the smallest range that contains two ranges of one operand.
func (r valueRange) enclosing(other valueRange) valueRange {
	if r.low != nil && (other.low == nil || compareValues(other.low, r.low) < 0) {
		r.low = other.low
	}
	if r.high != nil && (other.high == nil || compareValues(other.high, r.high) > 0) {
		r.high = other.high
	}
	return r
}

func indexOf(ranges []valueRange, operand planner.Expr) int {
	return slices.IndexFunc(ranges, func(r valueRange) bool { return planner.EqualExpr(r.operand, operand) })
}

// isOrdered reports whether compareValues orders the values of a type as SQL does.
func isOrdered(dt arrow.DataType) bool {
	switch dt.(type) {
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type, *arrow.Date32Type, *arrow.TimestampType, *arrow.StringType:
		return true
	}
	return false
}

// compareValues orders two values of one type for which isOrdered holds. Neither is NULL.
func compareValues(a, b *planner.Literal) int {
	if text, ok := a.Value.(string); ok {
		return cmp.Compare(text, b.Value.(string))
	}
	return cmp.Compare(a.Value.(int64), b.Value.(int64))
}
