package planner

import "skein/planner/internal/physical"

// The inequalities of a join that an index of its build side answers.
type (
	JoinRange  = physical.JoinRange
	RangeBound = physical.RangeBound
)

// RangeOf returns the range of a join, or nil. See [physical.RangeOf].
func RangeOf(op *HashJoin, leftWidth, rightWidth int) *JoinRange {
	return physical.RangeOf(op, leftWidth, rightWidth)
}
