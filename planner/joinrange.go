package planner

import "skein/planner/internal/physical"

// The inequalities of a join that an index of its build side answers.
type (
	JoinRange  = physical.JoinRange
	RangeBound = physical.RangeBound
)

// RangesOf returns the ranges of a join. See [physical.RangesOf].
func RangesOf(op *HashJoin, leftWidth, rightWidth int) []JoinRange {
	return physical.RangesOf(op, leftWidth, rightWidth)
}
