package viewdelta

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/planner"
)

// stage is an aggregate or a window whose output the state table stores. Old output is always read from there, because a
// second computation may round floats or break ties differently.
type stage struct {
	number int          // from 1
	node   planner.Node // in the query
	stored planner.Node // node, with any hidden columns after its own
	first  int          // of its columns among the StateColumns
	// keys and inputKeys are the columns of a group or a partition, in the output and in the input.
	keys, inputKeys []int
	sums            *sums // nil if touched groups are computed again
	inner           bool  // a join or another stage reads it
}

// stageChange is what a refresh does to the stored rows of a stage. Its nodes are shared.
type stageChange struct {
	touched restriction  // of the stored rows; it has no matches if all are replaced
	removed planner.Node // with their tablets and row ids; nil in a full refresh
	added   planner.Node
}

func (s *stage) input() planner.Node { return s.node.Inputs()[0] }

// compute returns the rows to store for whole groups of input rows.
func (s *stage) compute(input planner.Node) planner.Node { return over(s.stored, input) }

// visible drops the hidden columns of stored rows.
func (s *stage) visible(rows planner.Node) planner.Node { return firstColumns(rows, width(s.node)) }

func (v *View) addStage(s *stage) *stage {
	s.number, s.first = len(v.stages)+1, len(v.state)
	for i, f := range planner.OutputFields(s.stored) {
		v.state = append(v.state, catalog.Column{Name: fmt.Sprintf("s%d_%d", s.number, i+1), Type: f.Type, Nullable: true})
	}
	v.stages, v.stageOf[s.node] = append(v.stages, s), s
	return s
}

// addAggregate returns the stage that has the output of n.
func (v *View) addAggregate(n *planner.Aggregate) *stage {
	add := func(n *planner.Aggregate, sums *sums) *stage {
		s := &stage{node: n, stored: n, keys: span(0, len(n.GroupBy)), inputKeys: n.GroupBy, sums: sums}
		if sums != nil {
			s.stored = sums.stored
		}
		return v.addStage(s)
	}
	in, sums := columns(n.Input), sumsOf(n)
	if sums == nil {
		return add(n, nil)
	}
	further := append(variants(pick(in, n.GroupBy)), sums.classes(in)...)
	if further == nil {
		return add(n, sums)
	}
	// A group must not keep the key 1.0 when only rows with 1.00 are left. So each variant and class is counted apart first.
	finer := &planner.Aggregate{
		Input: project(n.Input, in, further), GroupBy: slices.Concat(n.GroupBy, span(len(in), len(in)+len(further))), Calls: n.Calls,
	}
	lower, merges := finer.InPhases()
	add(lower, sumsOf(lower)).inner = true
	return add(&planner.Aggregate{Input: lower, GroupBy: span(0, len(n.GroupBy)), Calls: merges}, nil)
}

// storedRows reads the rows of a stage before the refresh, with their tablets and row ids.
func (p *plan) storedRows(s *stage) planner.Node {
	first := len(p.in.State.Columns) - len(p.view.state) + s.first
	scan := scanWithIDs(p.in.State, append([]int{0}, span(first, first+width(s.stored))...))
	all := columns(scan)
	return project(filter(scan, compare("=", all[0], integer(s.number))), all[1:])
}

// updateStage replaces the groups that the delta of the stage's input touches. It returns nil if there is no delta.
func (p *plan) updateStage(s *stage) *stageChange {
	delta := p.delta(s.input())
	if delta == nil {
		return nil
	}
	var groups planner.Node
	if s.sums != nil {
		groups = p.share(s.sums.ofDelta(delta))
	} else if len(s.keys) > 0 {
		groups = p.share(&planner.Aggregate{Input: delta, GroupBy: pick(span(1, width(delta)), s.inputKeys)})
	}
	c := &stageChange{touched: byGroups(groups, pick(columns(s.node), s.keys))}
	c.removed = p.share(c.touched.lookUp(func(r restriction) planner.Node { return r.apply(p.storedRows(s)) }))
	if s.sums != nil {
		c.added = p.once(s.sums.add(c.removed, groups))
		return c
	}
	touched := byGroups(groups, pick(columns(s.input()), s.inputKeys))
	c.added = p.once(s.compute(touched.lookUp(func(r restriction) planner.Node { return p.rows(s.input(), after, r) })))
	return c
}

func (p *plan) stageDelta(s *stage) planner.Node {
	c := p.changed[s]
	if c == nil {
		return nil
	}
	delta := difference(s.visible(c.added), s.visible(c.removed))
	if s.inner { // A touched group often keeps its result, and must then cause no more work.
		return net(delta)
	}
	return delta
}

// stageRows is rows for a stage.
func (p *plan) stageRows(s *stage, at moment, r restriction) planner.Node {
	c, stored := p.changed[s], r.apply(s.visible(p.storedRows(s)))
	if c == nil || at == before {
		return stored
	}
	added := r.apply(s.visible(c.added))
	if len(c.touched.matches) == 0 {
		return added
	}
	return union(c.touched.join(planner.AntiJoin, stored), added)
}
