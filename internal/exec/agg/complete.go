package agg

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/aggregate"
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
		a.rowSpill = &rowSpill{op: op, env: env, depth: depth}
	}
	// One group may have any number of rows, so the collected rows can overflow to mapped files.
	a.kept = operator.OverflowAccount(env, "aggregation")
	if len(op.GroupBy)+len(op.Calls) != a.schema.NumFields() {
		return nil, a.check("complete", len(op.GroupBy)+len(op.Calls))
	}
	quantiles := map[int]*quantileSet{} // by column
	for i, call := range op.Calls {
		first := len(op.GroupBy) + i
		state, err := a.completeState(call, a.schema.Field(first).Type, quantiles)
		if err != nil {
			return nil, err
		}
		if call.Func == planner.Count {
			a.counts[first] = -1
		}
		a.states = append(a.states, state)
		a.calls = append(a.calls, aggOutput{state: state, first: first, width: 1})
	}
	return a, a.check("complete", len(op.GroupBy)+len(op.Calls))
}

// completeState is NewAccumulator, except for the calls that need only a list of words for each group.
func (a *aggregateOp) completeState(call planner.AggCall, out arrow.DataType, quantiles map[int]*quantileSet) (aggregate.Accumulator, error) {
	schema := a.input.Schema()
	state, err := NewAccumulator(call, schema, out, a.acct, a.kept) // NewAccumulator also validates the call.
	switch {
	case err != nil:
		return nil, err
	case call.Func == planner.Count && call.Distinct && call.Arg >= 0:
		return newDistinctCount(call.Arg, schema, a.kept)
	case !listsQuantiles(call, schema):
		return state, nil
	case quantiles[call.Arg] == nil:
		quantiles[call.Arg], err = newQuantileSet(call.Arg, schema, a.kept)
		if err != nil {
			return nil, err
		}
	}
	return quantiles[call.Arg].add(call, schema, out)
}
