package planner

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// A row with a NULL key has no match, unless the key is null-safe. Hashing would send all such rows to one fragment,
// which skews a join on a column with many NULLs. So the producer drops them if the join would, and spreads them over
// all fragments if the join preserves them.

// spreadShare is the smallest share of NULL keys that is spread. The join's output is then not partitioned by its keys,
// which may cost a later exchange.
const spreadShare = 0.25

// nullsMatch reports whether a row may have a match although one of its keys is NULL.
func nullsMatch(n *logical.Join) bool {
	return slices.ContainsFunc(n.On, func(k logical.JoinKey) bool { return k.NullSafe })
}

// keys are the join's key columns on one side.
func (j *joinPlan) keys(side logical.BuildSide) []int {
	keys := make([]int, len(j.node.On))
	for i, k := range j.node.On {
		keys[i] = k.Left
		if side == logical.BuildRight {
			keys[i] = k.Right
		}
	}
	return keys
}

// dropNullKeys filters out a side's rows with NULL keys before an exchange, if the join would drop them.
func (j *joinPlan) dropNullKeys(side logical.BuildSide) {
	if !j.switches.On(rules.SpreadNullKeys) || nullsMatch(j.node) || !j.node.Kind.DropsUnmatched(otherSide(side)) {
		return
	}
	s := j.side(side)
	for _, c := range j.keys(side) {
		if s.est.Columns[c].NullFraction == 0 || !s.schema.Field(c).Nullable {
			continue
		}
		before := s.est
		present := &logical.Call{Func: "is not null", Args: []logical.Expr{logical.ColumnAt(s.schema.Fields(), c)}, DataType: catalog.Boolean}
		s.est = s.est.Filter(present)
		s.push(&physical.FilterOp{Predicate: present})
		s.rescale(before)
	}
}

// spreadNullKeys spreads rows with NULL keys over all consumers, if the join preserves them and they are many. keys are
// the columns that the side's exchanges hash.
func (p *joinPlanner) spreadNullKeys(j *joinPlan, side logical.BuildSide, keys []int, from int) {
	s := j.side(side)
	many := slices.ContainsFunc(keys, func(c int) bool { return s.est.Columns[c].NullFraction >= spreadShare })
	if !many || !p.on(rules.SpreadNullKeys) || nullsMatch(j.node) || j.node.Kind.DropsUnmatched(otherSide(side)) {
		return
	}
	for _, e := range p.graph.edges[from:] {
		e.SpreadsNulls = true
	}
	s.placement = nil
}
