package exec

import (
	"skein/internal/base/threshold"
	"skein/internal/exec/operator"
	"skein/planner"
)

// stopAtLimit ends the input of an aggregate without calls once it has enough keys for the limit that follows it.
func (b *builder) stopAtLimit(op *planner.CompleteAggregate) error {
	limit, limited := b.neighbour(1).(*planner.LimitOp)
	if !limited || len(op.Calls) > 0 || len(op.GroupBy) == 0 {
		return nil
	}
	most := int64(threshold.LimitedGroups.Int())
	if limit.Limit < 0 || limit.Offset < 0 || limit.Limit > most-limit.Offset {
		return nil
	}
	firstKeys := func(enough int64) func(operator.Operator) (operator.Operator, error) {
		return func(in operator.Operator) (operator.Operator, error) {
			return operator.NewFirstKeys(in, op.GroupBy, enough, b.env.Budget)
		}
	}
	b.uniteBranches(b.top())
	if len(b.top().parts) > 1 {
		// No part may stop on its own, because the parts of a join wait for each other.
		if err := b.each(firstKeys(-1)); err != nil {
			return err
		}
	}
	return b.single(firstKeys(limit.Limit + limit.Offset))
}
