package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// rowOrder decides which scans and unions must keep the order of their rows. The demand starts at the result, at a
// limit, or at a window without keys, and passes down through the operators that stream. With one worker each stage is
// one fragment, so exchanges keep the order by themselves.
type rowOrder struct {
	enabled bool
	wanted  bool                      // of the inputs of the node that is being planned
	commons map[logical.CommonID]bool // those whose order some scan wants
	scalars map[logical.CommonID]bool // those with at most one row
}

// newRowOrder prepares the planning of a tree. wanted says whether the order of its result matters.
func newRowOrder(env *environment, root logical.Node, wanted bool) rowOrder {
	o := rowOrder{enabled: env.options.KeepOrder && env.on(rules.KeepOrder)}
	o.wanted = o.enabled && wanted
	if with, ok := root.(*logical.With); ok && o.enabled {
		o.commons, o.scalars = map[logical.CommonID]bool{}, map[logical.CommonID]bool{}
		for _, c := range with.Commons {
			o.scalars[c.ID] = o.isScalar(c.Input)
		}
		o.markCommons(with.Main, wanted)
		for _, c := range slices.Backward(with.Commons) {
			o.markCommons(c.Input, o.commons[c.ID])
		}
	}
	return o
}

func (o *rowOrder) markCommons(n logical.Node, wanted bool) {
	switch n := n.(type) {
	case *logical.CommonScan:
		o.commons[n.ID] = o.commons[n.ID] || wanted
	case *logical.Join:
		streamed, _ := o.streamedSide(n, wanted)
		o.markCommons(n.Left, streamed == logical.BuildLeft)
		o.markCommons(n.Right, streamed == logical.BuildRight)
	default:
		for _, in := range n.Inputs() {
			o.markCommons(in, o.below(n, wanted))
		}
	}
}

// below reports whether the order of what n reads matters. wanted says whether that of its output does.
func (o *rowOrder) below(n logical.Node, wanted bool) bool {
	switch n := n.(type) {
	case *logical.Scan, *logical.Filter, *logical.Project, *logical.Unnest, *logical.Union, *logical.With, *logical.Join:
		return wanted
	case *logical.CommonScan:
		return o.commons[n.ID]
	case *logical.Limit:
		return o.enabled
	case *logical.Window:
		return o.enabled && len(n.PartitionBy)+len(n.OrderBy) == 0
	}
	return false
}

// streamedSide returns the side whose order a join keeps, or "". Such a join stands for a subquery in an expression.
// If the subquery is not scalar, the order holds only if the join builds on it, and does not spill.
func (o *rowOrder) streamedSide(n *logical.Join, wanted bool) (side logical.BuildSide, scalar bool) {
	if !wanted || n.Nearest != nil {
		return "", false
	}
	switch n.Kind {
	case logical.SemiJoin, logical.AntiJoin, logical.MarkJoin:
		return logical.BuildLeft, o.isScalar(n.Right)
	case logical.SingleJoin, logical.LeftJoin:
		if len(n.On) == 0 && n.Residual == nil && (n.Kind == logical.SingleJoin || o.isScalar(n.Right)) {
			return logical.BuildLeft, true
		}
	case logical.InnerJoin, logical.CrossJoin:
		switch left, right := o.isScalar(n.Left), o.isScalar(n.Right); {
		case right && !left:
			return logical.BuildLeft, true
		case left && !right:
			return logical.BuildRight, true
		}
	}
	return "", false
}

// isScalar reports whether n is sure to have at most one row.
func (o *rowOrder) isScalar(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Aggregate:
		return len(n.GroupBy) == 0
	case *logical.Values:
		return len(n.Rows) <= 1
	case *logical.Limit:
		return n.Limit == 1 || o.isScalar(n.Input)
	case *logical.Sort:
		return n.Limit == 1 || o.isScalar(n.Input)
	case *logical.Filter:
		return o.isScalar(n.Input)
	case *logical.Project:
		return o.isScalar(n.Input)
	case *logical.CommonScan:
		return o.scalars[n.ID]
	case *logical.Join:
		return n.Kind != logical.FullJoin && (n.Kind == logical.SingleJoin || o.isScalar(n.Right)) && o.isScalar(n.Left)
	}
	return false
}

// hasOrder reports whether a scan reads rows that are stored in the order of their insertion.
func hasOrder(n *logical.Scan) bool {
	return n.Table.Keyless() && (n.Table.ChangesAfter == 0 || n.Table.ChangesInOrder)
}

// oneGroup joins the groups of groupByNode. The only worker has all tablets, also those that it has not reported yet.
func oneGroup(groups [][]int) [][]int {
	return [][]int{slices.Sorted(slices.Values(slices.Concat(groups...)))}
}

// concatenate lowers a union that returns one branch after the other. Adjacent branches on the worker share fragments.
func (p *distributor) concatenate(branches []*stage, schema *arrow.Schema) *stage {
	if at := slices.IndexFunc(branches, func(s *stage) bool { return s.coordinator() == nil }); at >= 0 && p.packs {
		for _, s := range branches {
			if c := s.coordinator(); c != nil && c.movable() {
				s.move(branches[at].producers[0].Assignment)
			}
		}
	}
	onWorker := func(s *stage) bool { return len(s.producers) == 1 && s.coordinator() == nil }
	var runs []*stage
	for len(branches) > 0 {
		n, operators := 0, 0
		for ; n < len(branches) && onWorker(branches[n]) && operators < threshold.PackedOperators.Int(); n++ {
			operators += len(branches[n].producers[0].Operators)
		}
		n = max(n, 1)
		runs, branches = append(runs, fuseInOrder(branches[:n], schema)), branches[n:]
	}
	for i := 0; len(runs) > 1 && i < len(runs); i++ {
		runs[i] = p.graph.gather(runs[i])
	}
	return fuseInOrder(runs, schema)
}

// fuseInOrder unites stages of one fragment each, which are all on the worker or all on the coordinator.
func fuseInOrder(stages []*stage, schema *arrow.Schema) *stage {
	if len(stages) == 1 {
		return stages[0]
	}
	b, estimates := stages[0].producers[0], []cost.Estimate{stages[0].est}
	for _, s := range stages[1:] {
		b.fuse(s.producers[0])
		estimates = append(estimates, s.est)
	}
	b.push(&physical.UnionAll{Inputs: len(stages), Schema: schema, InOrder: true})
	out := &stage{producers: []*fragmentBuilder{b}, schema: schema, est: cost.Union(estimates)}
	if !b.onCoordinator() {
		out.places = []physical.Assignment{b.Assignment}
	}
	out.share()
	return out
}

// affectsOthers reports whether a tree has a call that must not run ahead of its consumer.
func affectsOthers(n logical.Node) bool {
	return NodeAffectsOthers(n) || slices.ContainsFunc(n.Inputs(), affectsOthers)
}
