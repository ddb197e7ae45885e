package viewdelta

import (
	"fmt"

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
	// With neither grouping nor top, the touched groups are computed again.
	grouping *grouping
	top      *topK
	inner    bool // a join or another stage reads it
}

// stageChange is what a refresh does to the stored rows of a stage. Its nodes are shared.
type stageChange struct {
	touched restriction  // of the stored rows; it has no matches if all are replaced
	removed planner.Node // with their tablets and row ids; nil in a full refresh
	added   planner.Node
	grows   bool // The input only gains rows.
	// rescanned starts with the keys of the groups that have lost an extreme or their first rows. It is nil if there can be none.
	rescanned planner.Node
}

func (s *stage) input() planner.Node { return s.node.Inputs()[0] }

// compute returns the rows to store for whole groups of input rows.
func (s *stage) compute(input planner.Node) planner.Node {
	if s.top != nil {
		return s.top.compute(input)
	}
	if s.grouping != nil {
		return over(withBareKeys(s.grouping.stored), input)
	}
	return over(s.stored, input)
}

// choosesRows reports whether the stage maintains a top k or extremes.
func (s *stage) choosesRows() bool {
	return s.top != nil || s.grouping != nil && s.grouping.extremes != nil
}

// takesGrossDelta reports whether the rows of a delta cancel each other in the stage's own counts.
func (s *stage) takesGrossDelta() bool {
	g := s.grouping
	return s.top != nil || g != nil && (g.extremes == nil || g.extremes.uncounted == nil)
}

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

func (v *View) addWindow(n *planner.Window, top *topK) *stage {
	return v.addStage(&stage{node: n, stored: n, keys: n.PartitionBy, inputKeys: n.PartitionBy, top: top})
}

// storedRows reads the rows of a stage before the refresh, with their tablets and row ids.
func (p *plan) storedRows(s *stage) planner.Node {
	first := len(p.in.State.Columns) - len(p.view.state) + s.first
	scan := scanWithIDs(p.in.State, append([]int{0}, span(first, first+width(s.stored))...))
	all := columns(scan)
	return project(filter(scan, compare("=", all[0], integer(s.number))), all[1:])
}

func (p *plan) updateStages() {
	for _, s := range p.view.stages {
		p.changed[s] = p.updateStage(s)
	}
}

// updateStage replaces the groups that the delta of the stage's input touches. It returns nil if there is no delta.
func (p *plan) updateStage(s *stage) *stageChange {
	delta := p.delta(s.input())
	if delta == nil {
		return nil
	}
	if s.takesGrossDelta() {
		delta = p.share(p.grossDelta(s.input()))
	}
	// groups starts with the keys of the touched groups. It stays nil for a stage that has neither keys nor totals.
	var groups planner.Node
	switch {
	case s.grouping != nil:
		groups = p.share(s.grouping.differences(delta))
	case len(s.keys) > 0:
		groups = p.share(&planner.Aggregate{Input: delta, GroupBy: pick(span(1, width(delta)), s.inputKeys)})
	}
	c := &stageChange{touched: byGroups(groups, pick(columns(s.node), s.keys)), grows: p.onlyInserts(s.input())}
	c.removed = p.share(c.touched.lookUp(func(r restriction) planner.Node { return r.apply(p.storedRows(s)) }))
	switch {
	case s.grouping != nil:
		c.added = p.once(p.updateGroups(s, c, delta, groups))
	case s.top != nil:
		c.added = p.once(p.updateTopK(s, c, delta))
	default:
		c.added = p.once(s.compute(p.rescan(s, groups)))
	}
	return c
}

// rescan returns the new input rows of some groups, or all rows if groups is nil.
func (p *plan) rescan(s *stage, groups planner.Node) planner.Node {
	r := byGroups(groups, pick(columns(s.input()), s.inputKeys))
	if len(s.keys) == 0 && groups != nil {
		r = byGroups(project(groups, list(integer(1))), list(integer(1)))
	}
	return r.lookUp(func(r restriction) planner.Node {
		r.rare = s.choosesRows()
		return p.rows(s.input(), after, r)
	})
}

// stageDelta returns the delta of a stage that updateStages has planned, or nil if its input has none.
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

// stageRows returns the output of a stage at a moment that passes a restriction. The old output is in the state table. The new
// output is the stored rows of the untouched groups, and the added rows of the touched ones.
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
