package planner

import (
	"fmt"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// The branches of a union on one worker share fragments. In a plan without a Cluster, they do so only
// if thousands of branches would exceed the fragments that a query may have. Such a union is packed:
// each branch then stays in one fragment, if a worker hosts all its tablets.

// needsPacking reports whether the unions planned so far have too many fragments.
func (p *distributor) needsPacking() bool {
	fragments := 0
	for _, b := range p.graph.fragments {
		if !b.fused && !b.onCoordinator() {
			fragments++
		}
	}
	return p.on(rules.PackUnions) && p.branches >= threshold.PackedBranches.Int() && fragments > threshold.UnpackedFragments.Int()
}

// planBranch lowers a branch of a union.
func (p *distributor) planBranch(n logical.Node) (*stage, error) {
	defer func(outer bool) { p.inPacked = outer }(p.inPacked)
	p.branches++
	p.inPacked = p.packs
	return p.plan(n)
}

// finishesInPlace reports whether an operator that needs all rows runs in the stage's only fragment.
func (p *distributor) finishesInPlace(s *stage) bool {
	return s.coordinator() != nil || (p.inPacked || p.inLastStep) && len(s.producers) == 1
}

// moveBeside moves one input of a join in a packed branch from the coordinator to the other input's worker.
func (p *distributor) moveBeside(s, other *stage) {
	if c := s.coordinator(); p.inPacked && c != nil && other.coordinator() == nil && len(other.producers) == 1 && c.movable() {
		s.move(other.producers[0].Assignment)
	}
}

// pack replaces the branches on workers by one stage of few fragments.
func (p *distributor) pack(branches []*stage) (out []*stage) {
	var groups [][]*fragmentBuilder
	var estimates []cost.Estimate
	var firsts []int // the first group of each place
	type filling struct{ group, operators int }
	open := make(map[string]*filling)
	for _, s := range branches {
		if s.coordinator() != nil {
			out = append(out, s)
			continue
		}
		estimates = append(estimates, s.est)
		for _, b := range s.producers {
			place := fmt.Sprint(b.nodes)
			if b.Assignment.Node != 0 {
				place = fmt.Sprint(b.Assignment.Node)
			} else if b.nodes == nil {
				place = fmt.Sprint(b.Assignment, b.tablets)
			}
			f := open[place]
			if f == nil {
				firsts = append(firsts, len(groups))
			}
			if f == nil || f.operators >= threshold.PackedOperators.Int() {
				f = &filling{group: len(groups)}
				open[place], groups = f, append(groups, nil)
			}
			groups[f.group], f.operators = append(groups[f.group], b), f.operators+len(b.Operators)
		}
	}
	if groups == nil {
		return out
	}
	packed := &stage{schema: branches[0].schema, est: cost.Union(estimates)}
	for i, group := range groups {
		first := group[0]
		for _, b := range group[1:] {
			first.fuse(b)
		}
		if len(group) > 1 {
			first.push(&physical.UnionAll{Inputs: len(group), Schema: packed.schema})
		}
		if len(first.tablets) > 0 && first.Assignment.Node == 0 { // The leaders of different tablets share the work.
			first.Assignment.Tablet = first.tablets[i%len(first.tablets)]
		}
		packed.producers, packed.places = append(packed.producers, first), append(packed.places, first.Assignment)
	}
	packed.sites = pick(packed.places, firsts)
	if p.cluster == nil {
		packed.sites = packed.places[:min(len(groups), maxUnited)]
	}
	packed.share()
	return append(out, packed)
}
