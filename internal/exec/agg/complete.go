package agg

import (
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/planner"
)

// NewComplete returns an operator that computes results from rows in one step. depth is
// the number of times that the input was partitioned by spilling.
func NewComplete(input operator.Operator, op *planner.CompleteAggregate, env *operator.Env, depth int) (operator.Operator, error) {
	a, err := newAggregate(input, op.GroupBy, op.Schema, aggAccount(env, depth))
	if err != nil {
		return nil, err
	}
	a.final = true
	if operator.CanSpill(env) && len(op.GroupBy) > 0 && depth < spill.MaxDepth {
		a.rest = &aggRest{op: op, env: env, depth: depth}
	}
	// What groups keep of their rows overflows, as a group may have any number.
	a.kept = operator.OverflowAccount(env, "aggregation")
	if len(op.GroupBy)+len(op.Calls) != a.schema.NumFields() {
		return nil, a.check("complete", len(op.GroupBy)+len(op.Calls))
	}
	for i, call := range op.Calls {
		first := len(op.GroupBy) + i
		state, err := NewAccumulator(call, input.Schema(), a.schema.Field(first).Type, a.acct, a.kept)
		if err != nil {
			return nil, err
		}
		a.states = append(a.states, state)
		a.calls = append(a.calls, aggOutput{state: state, first: first, width: 1})
	}
	return a, a.check("complete", len(op.GroupBy)+len(op.Calls))
}
