package reuse

import (
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/internal/exec/monotonic"
	"skein/planner"
)

// A dashboard's period moves, so the constant in "ts >= constant" differs in each run. Two rules keep it out of most keys.
//
// If a segment's zone map shows that no value fails the comparison, the constant is left out of that segment's key.
//
// Otherwise the segment is at an edge of the period. In a table that is sorted by another column, that holds for all
// segments of a sorted run. The constant is then rounded towards the inside of the period, to a multiple of a step. The
// rows within the rounded bound have a key that lasts until the period has moved by one step. The few rows between the
// two bounds, the margin, have a key with the exact constant.

// stepsPerSegment is about into how many steps the range of a segment's values is divided.
const stepsPerSegment = 64

// bound is a conjunct of a scan's filter that compares a column, or a monotonic function of it, with a time or an integer.
type bound struct {
	operand  planner.Expr
	op       string
	value    int64
	dataType arrow.DataType // of the value
	column   int            // ordinal in the table
	// violation tests the opposite comparison. It is nil if the operand is the column itself.
	violation *planner.RangeTest
	rounds    bool // the values are fine enough for steps
}

// boundOf returns nil if a conjunct is not a bound.
func boundOf(scan *planner.TabletScan, conjunct planner.Expr) *bound {
	call, isCall := conjunct.(*planner.Call)
	if !isCall || !cmpop.IsOrdering(call.Func) || len(call.Args) != 2 {
		return nil
	}
	op, operand, constant := call.Func, call.Args[0], call.Args[1]
	if _, mirrored := operand.(*planner.Literal); mirrored {
		op, operand, constant = cmpop.Mirror(op), constant, operand
	}
	literal, isLiteral := constant.(*planner.Literal)
	if !isLiteral || !isCounted(literal.DataType) || !arrow.TypeEqual(literal.DataType, operand.Type()) {
		return nil
	}
	value, notNull := literal.Value.(int64)
	if !notNull {
		return nil
	}
	b := &bound{operand: operand, op: op, value: value, dataType: literal.DataType}
	if column, isColumn := operand.(*planner.Column); isColumn {
		b.column = scan.Projection[column.Index]
	} else {
		b.violation = monotonic.RangeTest(b.comparison(cmpop.Negate(op), value))
		if b.violation == nil || b.violation.Nulls {
			return nil
		}
		b.column = scan.Projection[b.violation.Column]
	}
	stored := scan.Table.Columns[b.column].Type
	if !isCounted(stored) {
		return nil
	}
	b.rounds = stored.ID() == b.dataType.ID() && (stored.ID() == arrow.TIMESTAMP || stored.ID() == arrow.INT64)
	return b
}

// isCounted reports whether a type's constants and zone maps are integers in the order of its values.
func isCounted(dt arrow.DataType) bool {
	switch dt.ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.DATE32, arrow.TIMESTAMP:
		return true
	}
	return false
}

func (b *bound) isLower() bool { return b.op == ">" || b.op == ">=" }

func (b *bound) comparison(op string, value int64) planner.Expr {
	args := []planner.Expr{b.operand, &planner.Literal{Value: value, DataType: b.dataType}}
	return &planner.Call{Func: op, Args: args, DataType: catalog.Boolean, Null: b.operand.Nullable()}
}

// covers reports whether the comparison is false for no value of a range. Whether it is NULL does not depend on the constant.
func (b *bound) covers(low, high int64) bool {
	if b.violation != nil {
		some, _ := b.violation.Holds(low, high)
		return !some
	}
	switch b.op {
	case ">=":
		return low >= b.value
	case ">":
		return low > b.value
	case "<=":
		return high <= b.value
	}
	return high < b.value
}

// rounded returns the constant for a segment with a range of values. It is at least as strict as the exact one.
func (b *bound) rounded(low, high int64) int64 {
	const largest = math.MaxInt64 / 4 // Nothing below overflows, and infinite times lie above.
	if !b.rounds || max(high, b.value) > largest || min(low, b.value) < -largest {
		return b.value
	}
	step := int64(1) << bits.Len64(uint64(high-low)/(2*stepsPerSegment))
	if b.isLower() {
		return (b.value + step - 1) &^ (step - 1)
	}
	return b.value &^ (step - 1)
}

// limit is what a bound means for one segment.
type limit struct {
	covered bool
	value   int64 // the rounded constant, unless covered
}

func (b *bound) limitFor(s Segment) limit {
	low, high, known := s.IntegerRange(b.column)
	switch {
	case !known:
		return limit{value: b.value}
	case b.covers(low, high):
		return limit{covered: true}
	}
	return limit{value: b.rounded(low, high)}
}
