package agg

import "skein/internal/exec/operator"

// InputOf returns the input of an aggregate operator.
func InputOf(op operator.Operator) operator.Operator { return op.(*aggregateOp).input }

// HasSpilled reports whether a final aggregate has written states to disk.
func HasSpilled(op operator.Operator) bool { return op.(*aggregateOp).spill.set != nil }
