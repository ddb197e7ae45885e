package rewrite

import (
	"math/bits"
	"slices"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// leafSet is a set of the leaves of a joinSearch, one bit per position.
type leafSet uint64

func (s leafSet) single() bool            { return bits.OnesCount64(uint64(s)) == 1 }
func (s leafSet) first() int              { return bits.TrailingZeros64(uint64(s)) }
func (s leafSet) overlaps(t leafSet) bool { return s&t != 0 }

// joinSearch finds the cheapest join tree, which may be bushy, by dynamic programming over the connected sets of
// leaves. It is DPsub of Moerkotte and Neumann, "Analysis of Two Existing and One New Dynamic Programming Algorithm for
// the Generation of Optimal Bushy Join Trees without Cross Products" (VLDB 2006).
type joinSearch struct {
	region *joinRegion
	conds  []logical.Expr
	leaves []*component // leaf i is bit i of a leafSet
	links  []leafSet    // positions that have members of one class, for each class
	best   []*memoEntry // by set; nil if the set is not connected
	// movement is nil if no rows move between workers. Each set then keeps one tree.
	movement *movement
}

// memoEntry holds the best plans for a set of leaves.
type memoEntry struct {
	component *component // has no node, and only the columns that affect estimates
	weight    uint64     // as a build side
	traits
	// trees has the cheapest first. A costlier tree may be partitioned as a later join needs.
	trees []joinTree
}

// joinTree is one tree of joins over a set.
type joinTree struct {
	cost   float64
	at     distribution
	input  uint64  // bytes that the last join reads
	left   leafSet // 0 for a single leaf
	inputs [2]int  // indexes into the trees of left and of the other leaves
}

// search joins those of the parts that keys connect, and returns what remains to
// be joined and to be checked. Groups that are too large remain as they are.
func (r *joinRegion) search(parts []*component, conds []logical.Expr) ([]*component, []logical.Expr) {
	var out []*component
	for _, group := range r.connected(parts) {
		if len(group) < 3 || len(group) > threshold.SearchedJoinInputs.Int() || !r.switches.On(rules.JoinOrder) || !r.switches.On(rules.JoinSearch) {
			out = append(out, group...)
			continue
		}
		s := &joinSearch{region: r, conds: conds, leaves: group}
		s.run()
		joined := s.build(leafSet(1)<<len(group)-1, 0)
		_, conds = partition(conds, func(e logical.Expr) bool { return r.decided(e, joined.leaves) })
		out = append(out, joined)
	}
	return out, conds
}

// decided reports whether joins within a set of leaves have checked a condition.
func (r *joinRegion) decided(e logical.Expr, within []int) bool {
	set := r.leavesOf(e)
	outside := func(leaf int) bool { return !slices.Contains(within, leaf) }
	return len(set) > 0 && !slices.ContainsFunc(set, outside) && !logical.IsVolatile(e)
}

// connected groups components that keys connect, each group and all groups in
// the order of their leaves. Part i must be leaf i.
func (r *joinRegion) connected(parts []*component) [][]*component {
	group := make([]int, len(parts))
	for i := range group {
		group[i] = i
	}
	for _, members := range r.classes.all() {
		for _, m := range members {
			from, to := group[r.columns[m].leaf], group[r.columns[members[0]].leaf]
			for i, g := range group {
				if g == max(from, to) {
					group[i] = min(from, to)
				}
			}
		}
	}
	out := make([][]*component, len(parts))
	for i, g := range group {
		out[g] = append(out[g], parts[i])
	}
	return nonEmpty(out)
}

func nonEmpty(groups [][]*component) [][]*component {
	var out [][]*component
	for _, g := range groups {
		if len(g) > 0 {
			out = append(out, g)
		}
	}
	return out
}

// links are, for each class of equal columns, the positions of the parts that
// have a member.
func (r *joinRegion) links(parts []*component) []leafSet {
	var out []leafSet
	for _, members := range r.classes.all() {
		var set leafSet
		for i, part := range parts {
			for _, g := range members {
				if slices.Contains(part.leaves, r.columns[g].leaf) {
					set |= 1 << i
				}
			}
		}
		if set != 0 {
			out = append(out, set)
		}
	}
	return out
}

// run fills best, smaller sets before those that contain them.
func (s *joinSearch) run() {
	s.links = s.region.links(s.leaves)
	s.best = make([]*memoEntry, 1<<len(s.leaves))
	s.movement = newMovement(s)
	sizeColumns := s.sizeColumns()
	for set := leafSet(1); int(set) < len(s.best); set++ {
		if set.single() {
			leaf := s.newSearched(set, s.leaves[set.first()].only(sizeColumns))
			leaf.trees = make([]joinTree, 1)
			if s.movement != nil {
				leaf.trees[0].at = s.movement.leaves[set.first()]
			}
			s.best[set] = leaf
			continue
		}
		s.best[set] = s.cheapest(set)
	}
}

// sizeColumns marks the global columns that the estimates of joins depend on.
func (s *joinSearch) sizeColumns() []bool {
	out := make([]bool, len(s.region.columns))
	for _, members := range s.region.classes.all() {
		for _, g := range members {
			out[g] = true
		}
	}
	for _, cond := range s.conds {
		logical.Walk(cond, func(e logical.Expr) {
			if c, ok := e.(*logical.Column); ok {
				out[c.Index] = true
			}
		})
	}
	return out
}

// only returns a copy of the component without its node, and with only the kept columns.
func (c *component) only(keep []bool) *component {
	out := &component{leaves: c.leaves, est: c.est}
	out.est.Columns = nil
	for i, g := range c.columns {
		if keep[g] {
			out.columns = append(out.columns, g)
			out.est.Columns = append(out.est.Columns, c.est.Columns[i])
		}
	}
	return out
}

// cheapest finds the best trees for a set, or nil if it is not connected. All trees of a set have the same row count.
func (s *joinSearch) cheapest(set leafSet) *memoEntry {
	var out *memoEntry
	lowest := set & -set // stays on the left, so each pair comes once
	rest := set &^ lowest
	for part := leafSet(0); part != rest; part = (part - rest) & rest {
		left, right := part|lowest, rest&^part
		a, b := s.best[left], s.best[right]
		if a == nil || b == nil || !s.linked(left, right) {
			continue
		}
		if out == nil {
			out = s.newSearched(set, s.joined(a.component, b.component))
		}
		s.join(out, left, a, b)
	}
	return out
}

func (s *joinSearch) newSearched(set leafSet, c *component) *memoEntry {
	out := &memoEntry{component: c, weight: cost.HashWeight(c.est.Rows, c.est.Bytes)}
	if s.movement != nil {
		out.traits = s.movement.traitsOf(set)
		out.weight = cost.HashWeight(c.est.Rows, cost.ToCount(float64(c.est.Rows)*out.width))
	}
	return out
}

// join offers to out each tree that joins a, whose leaves are left, with b.
func (s *joinSearch) join(out *memoEntry, left leafSet, a, b *memoEntry) {
	build, probe := a, b
	if b.weight <= a.weight {
		build, probe = b, a
	}
	work := joinCost(build.component.est.Rows, probe.component.est.Rows, out.component.est.Rows)
	input := cost.SaturatingAdd(a.component.est.Bytes, b.component.est.Bytes)
	for i := range a.trees {
		for j := range b.trees {
			w := joinTree{cost: a.trees[i].cost + b.trees[j].cost + work, input: input, left: left, inputs: [2]int{i, j}}
			if s.movement == nil {
				out.offer(w)
				continue
			}
			built, probed := a.trees[i].at, b.trees[j].at
			if build == b {
				built, probed = probed, built
			}
			var room [4]exchange
			for _, x := range s.movement.exchanges(room[:0], build, probe, built, probed, out.component.est.Rows) {
				moved := w
				moved.cost, moved.at = w.cost+x.cost, x.out.usefulFor(out.open)
				out.offer(moved)
			}
		}
	}
}

// maxTreesPerSet bounds the trees of a memoEntry.
const maxTreesPerSet = 3

// offer keeps a tree if it is among the cheapest, and the cheapest for its distribution. At equal cost it prefers to
// join large inputs last, because the earlier joins may drop more rows than estimated.
func (s *memoEntry) offer(w joinTree) {
	before := func(other joinTree) bool { return w.cost < other.cost || w.cost == other.cost && w.input > other.input }
	if same := slices.IndexFunc(s.trees, func(other joinTree) bool { return other.at == w.at }); same >= 0 {
		if !before(s.trees[same]) {
			return
		}
		s.trees = slices.Delete(s.trees, same, same+1)
	}
	at := slices.IndexFunc(s.trees, before)
	if at < 0 {
		at = len(s.trees)
	}
	s.trees = slices.Insert(s.trees, at, w)
	s.trees = s.trees[:min(len(s.trees), maxTreesPerSet)]
}

func (s *joinSearch) linked(left, right leafSet) bool {
	for _, l := range s.links {
		if l.overlaps(left) && l.overlaps(right) {
			return true
		}
	}
	return false
}

// joined is the join of two components, without a node.
func (s *joinSearch) joined(a, b *component) *component {
	next := s.region.candidate(a, b, s.conds)
	return &component{
		leaves: slices.Concat(a.leaves, b.leaves), est: next.est,
		columns: append(append(make([]int, 0, len(a.columns)+len(b.columns)), a.columns...), b.columns...),
	}
}

// build constructs the nth tree of a set. Inputs stay in the order of their first leaves.
func (s *joinSearch) build(set leafSet, nth int) *component {
	if set.single() {
		return s.leaves[set.first()]
	}
	w := &s.best[set].trees[nth]
	a, b := s.build(w.left, w.inputs[0]), s.build(set&^w.left, w.inputs[1])
	return s.region.join(a, b, s.region.candidate(a, b, s.conds))
}

// Work per row of a hash join, relative to producing one.
const (
	probeRowCost = 0.5
	buildRowCost = 2
)

// joinCost is the work of one hash join: building on the smaller input, probing with the other, and producing the
// output. Probing is cheap, because runtime filters drop most rows without a match early.
func joinCost(built, probed, joined uint64) float64 {
	return buildRowCost*float64(built) + probeRowCost*float64(probed) + float64(joined)
}
