package agg

import (
	"skein/internal/exec/aggregate"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/planner"
)

// NewIntermediate returns an operator that combines the states of a partial aggregate into fewer states. It emits a group
// more than once only if memory runs out.
func NewIntermediate(input operator.Operator, op *planner.PartialAggregate, budget *mem.Budget) (operator.Operator, error) {
	keys := make([]int, len(op.GroupBy))
	for i := range keys {
		keys[i] = i
	}
	a, err := newAggregate(input, keys, op.Schema, mem.NewSpillingAccount(budget, "partial aggregation", 0))
	if err != nil {
		return nil, err
	}
	a.keepsGroups = true
	column := len(keys)
	for _, call := range op.Calls {
		state, err := NewMerger(call, input.Schema(), column, a.acct)
		if err != nil {
			return nil, err
		}
		width := len(aggregate.Get(call.Func).State)
		a.states = append(a.states, state)
		a.calls = append(a.calls, aggOutput{state: state, first: column, width: width})
		column += width
	}
	return a, a.check("intermediate", column)
}

// KeepGroups makes a partial aggregate emit a group more than once only if memory runs out.
func KeepGroups(partial operator.Operator) { partial.(*aggregateOp).keepsGroups = true }
