package planner

import (
	"math"

	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

func (p *distributor) planValues(n *logical.Values) *stage {
	est := cost.Values(n)
	b := p.graph.newFragment(physical.Coordinator, est.Rows, est.Bytes, &physical.ValuesSource{Schema: n.Fields, Rows: n.Rows})
	b.pinned = NeedsSession(n)
	return &stage{producers: []*fragmentBuilder{b}, schema: n.Fields, est: est}
}

func (p *distributor) planFilter(n *logical.Filter) (s *stage, err error) {
	if window, ok := n.Input.(*logical.Window); ok {
		s, err = p.planWindow(window, n.Predicate)
	} else {
		s, err = p.plan(n.Input)
	}
	if err != nil {
		return nil, err
	}
	s = p.pinFor(s, n.Predicate)
	before := s.est
	s.est = s.est.Filter(n.Predicate)
	s.push(&physical.FilterOp{Predicate: n.Predicate})
	s.rescale(before)
	return s, nil
}

func (p *distributor) planProject(n *logical.Project) (*stage, error) {
	s, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	s = p.pinFor(s, n.Exprs...)
	before := s.est
	s.est = s.est.Project(n.Exprs)
	s.schema = n.Schema()
	s.push(&physical.ProjectOp{Exprs: n.Exprs, Schema: s.schema})
	s.rescale(before)
	origin := make([]int, len(n.Exprs))
	for i, e := range n.Exprs {
		origin[i] = -1
		if c, ok := e.(*logical.Column); ok {
			origin[i] = c.Index
		}
	}
	s.placement = s.placement.remapped(origin)
	return s, nil
}

// rescale scales each producer's estimate as a new operator has changed the stage's.
func (s *stage) rescale(before cost.Estimate) {
	for _, b := range s.producers {
		b.EstimatedRows = rescaled(b.EstimatedRows, before.Rows, s.est.Rows)
		b.EstimatedBytes = rescaled(b.EstimatedBytes, before.Bytes, s.est.Bytes)
	}
}

// rescaled returns n * to / from, rounded up.
func rescaled(n, from, to uint64) uint64 {
	if from == to || from == 0 {
		return n
	}
	return cost.ToCount(math.Ceil(float64(n) * (float64(to) / float64(from))))
}

// share spreads the stage's estimate evenly over its producers.
func (s *stage) share() {
	count := uint64(len(s.producers))
	for _, b := range s.producers {
		b.EstimatedRows, b.EstimatedBytes = cost.CeilDiv(s.est.Rows, count), cost.CeilDiv(s.est.Bytes, count)
	}
}

func (p *distributor) planSort(n *logical.Sort) (*stage, error) {
	if n.Limit >= 0 {
		return p.planTopK(n)
	}
	s, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	s = p.offload(s)
	// Each producer sorts its own rows, even those that it reads from exchanges.
	local := &physical.MergeSort{Keys: n.Keys, Limit: n.Limit}
	final := &physical.MergeSort{Keys: n.Keys, Limit: n.Limit, Sorted: !p.finishesInPlace(s)}
	return p.inTwoPhases(s, s.est.Limit(n.Limit, 0), local, final), nil
}

func (p *distributor) planLimit(n *logical.Limit) (*stage, error) {
	p.groupLimit = p.groupLimitOf(n)
	s, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	est := s.est.Limit(n.Limit, n.Offset)
	// Any producer may hold all the skipped rows, so only the coordinator skips.
	var local physical.Operator
	if reach := logical.AddLimit(n.Limit, n.Offset); reach >= 0 {
		local = &physical.LimitOp{Limit: reach}
	}
	return p.inTwoPhases(s, est, local, &physical.LimitOp{Limit: n.Limit, Offset: n.Offset}), nil
}

// inTwoPhases runs local on every producer and final over their merged
// outputs; a stage on the coordinator only needs final.
func (p *distributor) inTwoPhases(s *stage, est cost.Estimate, local, final physical.Operator) *stage {
	if b := s.coordinator(); b != nil {
		b.push(final)
		b.setOutputRows(est.Rows)
		return s.moved(s.schema, est, b)
	}
	if p.finishesInPlace(s) {
		return s.inPlace([]physical.Operator{final}, s.schema, est, nil)
	}
	if local != nil {
		s.push(local)
		for _, b := range s.producers {
			b.setOutputRows(min(b.EstimatedRows, est.Rows))
		}
	}
	b := p.graph.newFragment(physical.Coordinator, est.Rows, est.Bytes)
	if _, limits := final.(*physical.LimitOp); limits {
		p.graph.collect(s, b)
	} else {
		p.graph.wire(s, []*fragmentBuilder{b}, physical.MergeExchange, nil, false)
	}
	b.push(final)
	return s.moved(s.schema, est, b)
}
