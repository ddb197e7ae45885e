package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// planAggregate lowers an aggregate. If the group keys include the partition columns, each fragment finishes its own
// groups. Otherwise the fragments compute partial states, which the coordinator combines, or repartitioned fragments if
// there are many groups. A call without a partial state needs all rows of a group in one fragment.
func (p *distributor) planAggregate(n *logical.Aggregate) (*stage, error) {
	isLower, limit := p.lowerLevel == n, p.groupLimit
	p.groupLimit = groupLimit{}
	p.lowerLevel = aggregateBelow(n.Input)
	s, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	if s.ordered() && slices.ContainsFunc(n.Calls, logical.ShowsRowOrder) {
		s = p.offload(p.graph.gather(s))
	}
	est := s.est.Aggregate(n.GroupBy, n.Calls)
	schema := arrow.NewSchema(logical.AggregateFields(s.schema.Fields(), n.GroupBy, n.Calls), nil)
	if limit.paysFor(n, s) {
		return p.planFirstGroups(s, n.GroupBy, limit.groups, schema, est), nil
	}
	if p.selectsQuantiles(n, s) {
		return p.planQuantiles(n, s, schema, est), nil
	}
	origin := groupOrigin(n)
	complete := slices.ContainsFunc(n.Calls, func(c logical.AggCall) bool { return !c.Decomposable() })
	if complete || !n.Partial && !p.on(rules.PartialAggregation) {
		n = dropUnreadColumns(n, s)
		op := &physical.CompleteAggregate{GroupBy: n.GroupBy, Calls: n.Calls, Schema: schema}
		return p.gathered(s, n.GroupBy, []physical.Operator{op}, schema, est, groupOrigin(n)), nil
	}
	groups := ordinals(len(n.GroupBy))
	partial := &physical.PartialAggregate{GroupBy: n.GroupBy, Calls: n.Calls, Schema: logical.PartialSchema(s.schema, n.GroupBy, n.Calls)}
	final := &physical.FinalAggregate{GroupBy: groups, Calls: n.Calls, Schema: schema}
	if n.Partial {
		return s.inPlace([]physical.Operator{partial}, schema, est, origin), nil
	}
	many := len(groups) > 0 && p.manyGroups(s, n.GroupBy)
	if isLower && p.spreads(s, rules.SpreadDistinct) && !s.est.FewGroups(n.GroupBy, len(s.producers)) {
		// Distinct values without statistics may be many, and the coordinator needs none of them.
		if _, known := s.est.Groups(n.GroupBy); many || !known {
			many = true
			p.keepWorkers(s)
		}
	}
	if many {
		p.scans.partitionAtScan(s, n.GroupBy, partialStatesCost(s, n.GroupBy))
	}
	if (many || !s.placement.tentative()) && p.partitionedBy(s, n.GroupBy) || p.finishesInPlace(s) {
		ops := []physical.Operator{partial, final}
		large := func(c logical.AggCall) bool { return aggregate.Get(c.Func).LargeState }
		if slices.ContainsFunc(n.Calls, large) && s.est.KnownGroups(n.GroupBy) > p.options.GatheredRows && p.on(rules.SkipLargeStates) {
			ops = []physical.Operator{&physical.CompleteAggregate{GroupBy: n.GroupBy, Calls: n.Calls, Schema: schema}}
		}
		return s.inPlace(ops, schema, est, origin), nil
	}
	by := p.repartitionKeys(s, n.GroupBy)
	if dense := p.indexByKey(partial, s); many && !dense && s.est.LowReduction(n.GroupBy, len(s.producers)) {
		n = dropUnreadColumns(n, s)
		op := &physical.CompleteAggregate{GroupBy: n.GroupBy, Calls: n.Calls, Schema: schema}
		return p.scans.repartitioned(s, pick(n.GroupBy, by), 0).inPlace([]physical.Operator{op}, schema, est, groupOrigin(n)), nil
	}
	s.push(partial)
	for _, b := range s.producers {
		b.setOutputRows(min(b.EstimatedRows, est.Rows))
	}
	s.schema = partial.Schema
	if many {
		s.est, final.DenseLow, final.DenseCount = est, partial.DenseLow, partial.DenseCount
		var grain uint // A grain keeps runs of adjacent keys together, which the final aggregate finds without hashing.
		if len(groups) == 1 && p.on(rules.NeighbouringKeys) && arrow.IsInteger(schema.Field(0).Type.ID()) {
			grain = est.Grain(0, max(len(s.repartitionSites()), 1))
		}
		return p.scans.repartitioned(s, by, grain).inPlace([]physical.Operator{final}, schema, est, groups), nil
	}
	kind, keys := physical.MergeExchange, []int(nil)
	if len(groups) > 0 {
		kind, keys = physical.HashRepartitionExchange, groups
	}
	b := p.graph.toCoordinator(s, est, kind, keys)
	b.push(final)
	s = s.moved(schema, est, b)
	s.fewGroups = true
	return s, nil
}

// groupOrigin returns the input column that each output of an aggregate copies, or -1.
func groupOrigin(n *logical.Aggregate) []int {
	return slices.Concat(n.GroupBy, slices.Repeat([]int{-1}, len(n.Calls)))
}

// dropUnreadColumns keeps the columns that only a filter or a join has needed out of the exchange below an aggregate. It
// returns the keys and the calls over the remaining columns.
func dropUnreadColumns(n *logical.Aggregate, s *stage) *logical.Aggregate {
	read := slices.Clone(n.GroupBy)
	for i := range n.Calls {
		read = append(read, logical.CallColumns(&n.Calls[i])...)
	}
	if len(read) == 0 || len(s.producers) < 2 || s.ordered() {
		return n
	}
	slices.Sort(read)
	read = slices.Compact(read)
	mapping := make([]int, s.schema.NumFields())
	for to, from := range read {
		mapping[from] = to
	}
	s.onlyColumns(read)
	out := &logical.Aggregate{GroupBy: logical.RemapColumns(n.GroupBy, mapping)}
	for _, c := range n.Calls {
		out.Calls = append(out.Calls, logical.RemapCall(c, mapping))
	}
	return out
}

// aggregateBelow returns the aggregate that n is or projects, or nil.
func aggregateBelow(n logical.Node) *logical.Aggregate {
	if project, ok := n.(*logical.Project); ok {
		return aggregateBelow(project.Input)
	}
	a, _ := n.(*logical.Aggregate)
	return a
}

// manyGroups reports whether a stage has too many groups for the coordinator to finish. With several
// workers, the coordinator would get each group from each of them, and combine them in one thread.
func (p *distributor) manyGroups(s *stage, groupBy []int) bool {
	groups := s.est.KnownGroups(groupBy)
	if p.cluster != nil && len(s.producers) > 1 {
		groups = min(groups, s.est.MostGroups(groupBy))
	}
	states := min(cost.SaturatingMul(groups, uint64(len(s.producers))), s.est.Rows)
	return groups > p.options.GatheredRows || p.cluster != nil && len(s.producers) > 1 && states > p.options.GatheredRows/2
}

// repartitionKeys are the positions of the group keys by which to repartition. One integer key with
// many values is cheaper to hash than all keys. It also leaves the groups in place for more of the
// joins, windows and aggregates above.
func (p *distributor) repartitionKeys(s *stage, groupBy []int) []int {
	var all, integers []int
	for i, c := range groupBy {
		if all = append(all, i); arrow.IsInteger(s.schema.Field(c).Type.ID()) {
			integers = append(integers, i)
		}
	}
	if at, ok := s.est.SpreadingColumn(pick(groupBy, integers), max(len(s.repartitionSites()), 1)); ok && p.on(rules.RepartitionByOneKey) {
		return integers[at : at+1]
	}
	return all
}

// pick returns the items at some positions.
func pick[T any](items []T, positions []int) []T {
	picked := make([]T, len(positions))
	for i, at := range positions {
		picked[i] = items[at]
	}
	return picked
}

// gathered runs operators that need all rows with equal keys in one fragment. It adds an exchange if necessary.
func (p *distributor) gathered(s *stage, keys []int, ops []physical.Operator, schema *arrow.Schema, est cost.Estimate, origin []int) *stage {
	p.scans.partitionAtScan(s, keys, shuffleCost(s.est))
	if p.partitionedBy(s, keys) || p.finishesInPlace(s) {
		return s.inPlace(ops, schema, est, origin)
	}
	if len(keys) == 0 {
		b := p.graph.toCoordinator(s, s.est, physical.MergeExchange, nil)
		b.push(ops...)
		b.EstimatedRows, b.EstimatedBytes = est.Rows, est.Bytes
		return s.moved(schema, est, b)
	}
	return p.scans.repartitioned(s, keys, 0).inPlace(ops, schema, est, origin)
}

// partitionedBy reports whether all rows with equal keys are in one fragment. If the answer depends on the stage's
// placement, it marks that placement as used.
func (p *distributor) partitionedBy(s *stage, keys []int) bool {
	if len(s.producers) == 1 {
		return len(keys) > 0 || s.coordinator() != nil
	}
	if !s.placement.within(keys) || !p.on(rules.GroupInPlace) {
		return false
	}
	s.placement.markUsed()
	return true
}

// inPlace runs operators in every fragment. origin says which input columns
// the outputs copy.
func (s *stage) inPlace(ops []physical.Operator, schema *arrow.Schema, est cost.Estimate, origin []int) *stage {
	for _, op := range ops {
		s.push(op)
	}
	out := &stage{producers: s.producers, schema: schema, est: est, places: s.places, placement: s.placement.remapped(origin)}
	out.share()
	return out
}

// repartitioned sends a stage's rows to new fragments on the same workers,
// by the hash of keys.
func (p *scanPlanner) repartitioned(s *stage, keys []int, grain uint) *stage {
	out := p.repartitionStage(s.repartitionSites(), s.est.Rows)
	out.schema, out.est = s.schema, s.est
	out.placement = exchanged(s.schema, keys, len(out.producers), grain)
	out.share()
	p.graph.wireByHash(s, out.producers, keys, grain, false)
	return out
}

// repartitionSites returns where the consumers of a repartition of the stage run.
func (s *stage) repartitionSites() []physical.Assignment {
	if s.sites != nil {
		return s.sites
	}
	return s.places
}

// repartitionStage returns a stage of new fragments at the sites, or at fewer if there are few rows. It uses the
// workers of the plan's widest scan instead, if they are more.
func (p *scanPlanner) repartitionStage(sites []physical.Assignment, rows uint64) *stage {
	if p.cluster != nil && rows > 0 && p.on(rules.FewWorkers) {
		if len(p.widest) > len(sites) {
			sites = p.widest
		}
		sites = sites[:min(uint64(len(sites)), cost.CeilDiv(rows, threshold.PartitionRows.Uint()))]
	}
	out := &stage{places: sites}
	for _, at := range sites {
		out.producers = append(out.producers, p.graph.newFragment(at, 0, 0))
	}
	return out
}
