package planner

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// groupLimit says that a limit reads only some groups of an aggregate without calls.
type groupLimit struct {
	aggregate *logical.Aggregate
	groups    int64
}

// groupLimitOf returns the zero value unless the input of a limit may end early in that way.
func (p *distributor) groupLimitOf(n *logical.Limit) groupLimit {
	a, groups := aggregateBelow(n.Input), logical.AddLimit(n.Limit, n.Offset)
	isDistinct := a != nil && len(a.Calls) == 0 && len(a.GroupBy) > 0 && !a.Partial
	isSmall := groups > 0 && groups <= int64(threshold.LimitedGroups.Int())
	if !isDistinct || !isSmall || !p.on(rules.LimitGroups) || logical.HasEffectNode(n.Input) {
		return groupLimit{}
	}
	return groupLimit{a, groups}
}

// paysFor reports whether the limit belongs to an aggregate, and is far below the rows of its input.
func (l groupLimit) paysFor(n *logical.Aggregate, input *stage) bool {
	return l.aggregate == n && cost.SaturatingMul(uint64(l.groups), threshold.LimitReduction.Uint()) <= input.est.Rows
}

// planFirstGroups plans any of the groups of an aggregate without calls. Each fragment finds that many on its own, and
// stops reading then. The coordinator removes those that several have found.
func (p *distributor) planFirstGroups(s *stage, groupBy []int, groups int64, schema *arrow.Schema, all cost.Estimate) *stage {
	first := func(keys []int) []physical.Operator {
		return []physical.Operator{&physical.CompleteAggregate{GroupBy: keys, Schema: schema}, &physical.LimitOp{Limit: groups}}
	}
	est := all.Limit(groups, 0)
	if len(s.producers) == 1 {
		return s.inPlace(first(groupBy), schema, est, nil)
	}
	s = s.inPlace(first(groupBy), schema, all.Limit(groups*int64(len(s.producers)), 0), nil)
	b := p.graph.toCoordinator(s, s.est, physical.MergeExchange, nil)
	b.push(first(ordinals(len(groupBy)))...)
	b.setOutputRows(est.Rows)
	return s.moved(schema, est, b)
}
